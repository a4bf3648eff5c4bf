#include "storage/rocksdb/background_errors.h"

#include <system_error>

#include "storage/rocksdb/versions.h"

namespace starling {

namespace fs = std::filesystem;

std::string BackgroundErrors::last() const {
  const std::lock_guard lock(mutex_);
  return last_;
}

void BackgroundErrors::ingestion_begins(const std::vector<std::string>& files) {
  const std::lock_guard lock(mutex_);
  ingesting_ = files;
  links_.clear();
  old_failures_ += std::exchange(new_failures_, 0);
}

unsigned BackgroundErrors::ingestion_succeeded() {
  const std::lock_guard lock(mutex_);
  return std::exchange(old_failures_, 0);
}

void BackgroundErrors::ingestion_failed() {
  const std::lock_guard lock(mutex_);
  for (const auto& [file, link] : links_) {
    std::error_code ignored;  // the link is only a precaution
    fs::create_hard_link(file, link, ignored);
  }
}

void BackgroundErrors::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                         rocksdb::Status* error) {
  const bool manifest = reason == rocksdb::BackgroundErrorReason::kManifestWrite;
  if (!manifest && reason != rocksdb::BackgroundErrorReason::kCompaction) {
    return;
  }
  if (rocksdb::DB* const database = open_database_; manifest && database != nullptr) {
    disable_deletions_after_manifest_failure(*database);
  }
  const std::lock_guard lock(mutex_);
  if (!error->IsBusy()) {  // busy: a compaction that has waited for room (CompactionRoom)
    last_ = error->ToString();
  }
  *error = rocksdb::Status::OK();
  if (!manifest) {
    return;
  }
  ++new_failures_;
  std::error_code ignored;
  fs::directory_iterator entries(database_, ignored);
  for (; !ignored && entries != fs::directory_iterator(); entries.increment(ignored)) {
    for (const std::string& file : ingesting_) {
      if (std::error_code gone; fs::equivalent(entries->path(), file, gone)) {
        links_.emplace_back(file, entries->path());
      }
    }
  }
}

void BackgroundErrors::OnCompactionCompleted(rocksdb::DB* /*database*/,
                                             const rocksdb::CompactionJobInfo& info) {
  if (info.status.ok()) {
    const std::lock_guard lock(mutex_);
    last_.clear();
  }
}

}  // namespace starling
