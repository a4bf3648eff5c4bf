// A log appends records, syncs them, and drops old ones.
#include "storage/disk/segment_log.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <limits>
#include <sys/random.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "common/free_buffer.h"
#include "common/try.h"
#include "storage/disk/errors.h"
#include "storage/disk/position_file.h"

namespace starling {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_spares = 8;

std::uint64_t random_salt() {
  std::uint64_t salt = 0;
  while (::getrandom(&salt, sizeof salt, 0) != sizeof salt) {
  }
  return salt;
}

}  // namespace

SegmentLog::~SegmentLog() {
  if (writer_ && !failed_) {
    // Unsynced records stay with the operating system, as after a kill.
    (void)::ftruncate(writer_->file()->get(), static_cast<off_t>(writer_->end()));
  }
  if (new_file_) {
    (void)remove_file(new_file_->path());
  }
}

// ---------------------------------------------------------------- writing

StoreError SegmentLog::failed_before() const {
  return {StoreError::Code::io, fmt::format("log {} failed before; restart", path_.string())};
}

StoreResult<void> SegmentLog::append(std::uint64_t position, std::string_view record) {
  const std::lock_guard lock(mutex_);
  if (failed_) {
    return std::unexpected(failed_before());
  }
  if (position != last_ + 1) {
    return std::unexpected(refused(fmt::format(
        "log positions must be consecutive: expected {}, got {}", last_ + 1, position)));
  }
  if (record.size() > std::numeric_limits<std::uint32_t>::max()) {
    return std::unexpected(refused(fmt::format("a record of {} bytes is too long", record.size())));
  }
  const std::uint64_t size = stored_size(record.size());
  if (!writer_ || writer_->end() + size > writer_->size()) {
    TRY(begin_segment(position, size));
  }
  Segment& segment = segments_.back();
  const std::uint64_t offset = writer_->end();
  char head[record_head_size];
  encode_record_head(head, segment.head, position, synced_, record);
  constexpr char zeros[record_alignment] = {};
  StoreResult<void> written = writer_->put({head, sizeof head});
  if (written) {
    written = writer_->put(record);
  }
  if (written) {
    written = writer_->put({zeros, size - record_head_size - record.size()});
  }
  if (written) {
    written = writer_->flush(syncs_);
  }
  if (!written) {
    failed_ = true;
    return written;
  }
  segment.mark(position, offset);
  segment.end = offset + size;
  bytes_ += size;
  last_ = position;
  if (const std::uint64_t early = options_.segment_bytes / 8;
      offset < early && segment.end >= early) {
    requests_file_ = !has_next_file();
  }
  hit(options_.failpoint, "log appended");
  return {};
}

bool SegmentLog::wants_space(std::size_t record_bytes) const {
  const std::lock_guard lock(mutex_);
  const std::uint64_t size = stored_size(record_bytes);
  const bool fits = writer_ && writer_->end() + size <= writer_->size();
  return !fits && (!has_next_file() || segment_head_size + size > options_.segment_bytes);
}

StoreResult<void> SegmentLog::begin_segment(std::uint64_t first, std::uint64_t bytes) {
  auto writer = TRY(take_file(segment_head_size + bytes));
  const SegmentHead head{first, random_salt()};
  if (auto put = writer.put(encode_segment_head(head)); !put) {  // flushed with the first record
    return put;
  }
  unsynced_.push_back(writer.file());
  segments_.push_back({writer.path(), head, segment_head_size, bytes_, {}});
  bytes_ += segment_head_size;
  writer_ = std::move(writer);
  return {};
}

StoreResult<PageWriter> SegmentLog::take_file(std::uint64_t bytes) {
  if (!has_next_file() || bytes > options_.segment_bytes) {
    directory_changed_ = true;
    return make_file(std::max(bytes, options_.segment_bytes));
  }
  if (new_file_) {
    directory_changed_ = true;
    return *std::exchange(new_file_, std::nullopt);
  }
  const fs::path path = std::move(spares_.back());
  spares_.pop_back();
  auto file = TRY(open_file(path, O_RDWR));
  hit(options_.failpoint, "segment used again");
  return PageWriter(std::make_shared<const FileDescriptor>(std::move(file)), path,
                    options_.segment_bytes, /*written=*/true);
}

// To find room for a file, ext4 may read its bitmaps, behind all writes that wait for the disk. So
// the mutex is free meanwhile. After a crash the file has no head, and the start takes it as a
// spare.
void SegmentLog::prepare_file() {
  std::unique_lock lock(mutex_);
  if (has_next_file()) {
    return;
  }
  lock.unlock();
  if (auto file = make_file(options_.segment_bytes)) {
    lock.lock();
    new_file_ = std::move(*file);
  }
}

StoreResult<PageWriter> SegmentLog::make_file(std::uint64_t bytes) {
  const fs::path path = path_ / fmt::format("{:08}{}", next_number_++, segment_extension);
  auto file = TRY(open_file(path, O_RDWR | O_CREAT | O_EXCL));
  const std::uint64_t size = whole_pages(bytes);
  if (::fallocate(file.get(), 0, 0, static_cast<off_t>(size)) != 0 && errno != EOPNOTSUPP) {
    auto error = error_from_errno("making room for", path);
    ::unlink(path.c_str());
    return std::unexpected(std::move(error));
  }
  hit(options_.failpoint, "segment made");
  return PageWriter(std::make_shared<const FileDescriptor>(std::move(file)), path, size,
                    /*written=*/false);
}

StoreResult<std::uint64_t> SegmentLog::sync() {
  std::vector<std::shared_ptr<const FileDescriptor>> files;
  std::uint64_t last = 0;
  bool directory_changed = false;
  {
    const std::lock_guard lock(mutex_);
    last = last_;
    files = std::move(unsynced_);
    unsynced_.clear();
    if (writer_) {
      unsynced_.push_back(writer_->file());
    }
    directory_changed = std::exchange(directory_changed_, false);
  }
  hit(options_.failpoint, "log before sync");
  if (failed_) {
    return std::unexpected(failed_before());
  }
  // A failed fsync is final: the kernel may have dropped the pages it could not write (R2.4).
  for (const auto& file : files) {
    if (::fdatasync(file->get()) != 0) {
      failed_ = true;
      return std::unexpected(error_from_errno("syncing the log in", path_));
    }
  }
  if (directory_changed) {
    if (::fsync(directory_.get()) != 0) {
      failed_ = true;
      return std::unexpected(error_from_errno("syncing directory", path_));
    }
  }
  synced_ = last;
  ++syncs_;
  hit(options_.failpoint, "log synced");
  return last;
}

// ---------------------------------------------------------------- truncation

StoreResult<void> SegmentLog::truncate(std::uint64_t first_kept) {
  if (first_kept <= first_) {
    return {};
  }
  TRY(store_floor(first_kept));
  first_ = first_kept;
  hit(options_.failpoint, "truncate floor stored");
  for (const Segment& dead : take_dead()) {
    TRY(retire(dead.path));
    hit(options_.failpoint, "truncate segment retired");
  }
  return {};
}

StoreResult<void> SegmentLog::store_floor(std::uint64_t floor) {
  auto stored = write_small_file(path_ / "floor", encode_position(floor),
                                 [this] { hit(options_.failpoint, "truncate floor written"); });
  if (stored) {
    floor_ = floor;
  }
  return stored;
}

// Takes only segments below the durable floor. If such a segment is found after a crash, the floor
// shows that it can be deleted.
std::vector<SegmentLog::Segment> SegmentLog::take_dead() {
  const std::lock_guard lock(mutex_);
  std::vector<Segment> dead;
  while (!segments_.empty()) {
    const std::uint64_t end = segments_.size() > 1 ? segments_[1].head.first : last_ + 1;
    if (end > floor_ || (segments_.size() == 1 && writer_)) {
      break;
    }
    dead.push_back(std::move(segments_.front()));
    segments_.pop_front();
  }
  return dead;
}

// Keeps the file for reuse, or deletes it.
StoreResult<void> SegmentLog::retire(const fs::path& file) {
  std::error_code error;
  const bool whole = fs::file_size(file, error) == options_.segment_bytes && !error;
  {
    const std::lock_guard lock(mutex_);
    if (whole && spares_.size() < max_spares) {
      spares_.push_back(file);
      return {};
    }
  }
  return remove_file(file);
}

// `first_` rises only after the floor is durable, so no start will miss the segment.
bool SegmentLog::has_empty_segment() const {
  return writer_ && segments_.size() == 1 && first_ > last_ && synced_ == last_ && !failed_;
}

bool SegmentLog::has_spares() const {
  const std::lock_guard lock(mutex_);
  return has_next_file() || has_empty_segment();
}

StoreResult<void> SegmentLog::delete_spares() {
  std::unique_lock lock(mutex_);
  std::vector<fs::path> files = std::exchange(spares_, {});
  if (const auto unused = std::exchange(new_file_, std::nullopt)) {
    files.push_back(unused->path());
  }
  if (has_empty_segment()) {
    files.push_back(segments_.back().path);
    segments_.clear();
    writer_.reset();
    unsynced_.clear();
    free_buffer(reading_);  // an open file would keep its blocks
  }
  lock.unlock();
  StoreResult<void> result;
  for (const fs::path& file : files) {
    if (auto removed = remove_file(file); !removed) {
      result = std::move(removed);
    }
  }
  return result;
}

}  // namespace starling
