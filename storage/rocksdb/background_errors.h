// Errors in RocksDB's own threads.
#pragma once

#include <atomic>
#include <filesystem>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/listener.h>

namespace starling {

// To RocksDB, one failed write of a compaction or of the MANIFEST is final: it accepts no more
// files until it is opened again. After `DB::Resume` an ingestion ends in an assertion (7.8).
//
// With this listener such an error stops nothing. All of the state was synced before. So the
// compaction is tried again, and the next ingestion begins a new MANIFEST. Any thread; for one
// database.
class BackgroundErrors final : public rocksdb::EventListener {
 public:
  explicit BackgroundErrors(std::filesystem::path database) : database_(std::move(database)) {}
  // After the database has opened; with null after it has closed.
  void attach(rocksdb::DB* database) { open_database_ = database; }

  // The last error, as text for people. Empty if there was none since the last successful
  // compaction.
  [[nodiscard]] std::string last() const;

  // RocksDB deletes a file if its ingestion fails at the MANIFEST. After a crash, the MANIFEST may
  // name that file nevertheless, and a database that lacks a file does not open. So the file is put
  // back. RocksDB deletes it once it may delete files again.
  void ingestion_begins(const std::vector<std::string>& files);
  void ingestion_failed();
  // Each failed write of the MANIFEST disables the deletion of files once. Returns how many of
  // these failures came before the ingestion, which has therefore written a new MANIFEST. A
  // compaction may have failed since, and the MANIFEST may name its files.
  [[nodiscard]] unsigned ingestion_succeeded();

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnCompactionCompleted(rocksdb::DB* database,
                             const rocksdb::CompactionJobInfo& info) override;

 private:
  std::filesystem::path database_;
  std::atomic<rocksdb::DB*> open_database_ = nullptr;
  mutable std::mutex mutex_;  // for the members below
  std::string last_;
  unsigned new_failures_ = 0;  // of the MANIFEST, since the latest ingestion began
  unsigned old_failures_ = 0;
  std::vector<std::string> ingesting_;
  // Such a file, and its link in the directory of the database.
  std::vector<std::pair<std::filesystem::path, std::filesystem::path>> links_;
};

}  // namespace starling
