// A log finds its records at a start, and drops what a crash has left incomplete (R5.4).
#include <algorithm>
#include <charconv>
#include <fcntl.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "common/try.h"
#include "storage/disk/errors.h"
#include "storage/disk/position_file.h"
#include "storage/disk/segment_log.h"

namespace starling {

namespace fs = std::filesystem;

StoreResult<std::unique_ptr<SegmentLog>> SegmentLog::open(const fs::path& path, Options options) {
  std::error_code error;
  fs::create_directory(path, error);
  if (error) {
    return std::unexpected(refused(fmt::format("{} cannot be made: {}; check its permissions",
                                               path.string(), error.message())));
  }
  std::unique_ptr<SegmentLog> log(new SegmentLog(path, std::move(options)));
  log->directory_ = FileDescriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!log->directory_.is_open()) {
    return std::unexpected(error_from_errno("opening", path));
  }
  TRY(log->find_segments());
  return log;
}

StoreResult<void> SegmentLog::find_segments() {
  std::error_code error;
  fs::directory_iterator entries(path_, error);
  for (; !error && entries != fs::directory_iterator(); entries.increment(error)) {
    const fs::path& path = entries->path();
    if (path.stem().extension() == segment_extension) {
      unfinished_.push_back(path);
    }
    if (path.extension() != segment_extension) {
      continue;
    }
    const std::string number = path.stem().string();
    std::uint64_t used = 0;
    std::from_chars(number.data(), number.data() + number.size(), used);
    next_number_ = std::max(next_number_.load(), used + 1);
    const auto bytes = TRY(read_small_file(path, segment_head_size));
    if (const auto head = decode_segment_head(bytes)) {
      segments_.push_back({path, *head, entries->file_size(error), 0, {}});
    } else {
      headless_.push_back(path);
    }
  }
  if (error) {
    return std::unexpected(corrupted(fmt::format("{}: {}", path_.string(), error.message())));
  }
  std::ranges::sort(segments_, {}, [](const Segment& one) { return one.head.first; });

  const fs::path floor_file = path_ / "floor";
  if (fs::exists(floor_file, error)) {
    const auto bytes = TRY(read_small_file(floor_file));
    const auto floor = decode_position(bytes);
    if (!floor || *floor == 0) {
      return std::unexpected(corrupted(floor_file.string() + " does not hold a position"));
    }
    floor_ = *floor;
  }
  return {};
}

StoreResult<SegmentLog::Found> SegmentLog::examine(std::uint64_t w) {
  const auto behind = std::ranges::upper_bound(segments_, w + 1, {},
                                               [](const Segment& one) { return one.head.first; });
  examined_from_ =
      behind == segments_.begin() ? 0 : static_cast<std::size_t>(behind - segments_.begin()) - 1;
  Found found;
  found.floor = floor_;
  std::uint64_t next = segments_.empty() ? floor_ : segments_[examined_from_].head.first;
  end_ = {examined_from_, segment_head_size};
  for (std::size_t i = examined_from_; i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    const auto file = TRY(open_file(segment.path, O_RDONLY));
    const auto bytes = TRY(read_part(file, segment.path, 0, segment.end));
    std::uint64_t offset = segment_head_size;
    while (const auto record = next_record(bytes, segment.head, offset, next - 1)) {
      if (record->position > std::max(next, w + 1) && !gap_) {
        gap_ = std::max(next, w + 1);
        before_gap_ = end_;
      }
      segment.mark(record->position, record->offset);
      found.durable = std::max(found.durable, record->durable);
      next = record->position + 1;
      offset = record->end();
      end_ = {i, offset};
    }
    segment.end = offset;
  }
  std::uint64_t before = 0;
  for (Segment& segment : segments_) {
    segment.before = before;
    before += segment.end;
  }
  bytes_ = before;
  found.gap = gap_;
  last_ = std::max(next, floor_) - 1;
  first_ = floor_;
  if (!segments_.empty() && last_ >= floor_) {
    // The first segment may still have records from before the floor.
    first_ = std::max(floor_, segments_.front().head.first);
  }
  found.bounds = bounds();
  return found;
}

StoreResult<void> SegmentLog::begin(LogBounds kept, std::uint64_t proven) {
  const bool all = kept.last == last_;
  const bool before_gap = gap_ && kept.last + 1 == *gap_;
  TRY(cut_behind(all ? end_ : before_gap ? before_gap_ : Place{}, kept.last, proven));
  if (floor_ > kept.first) {
    TRY(store_floor(kept.first));
  }
  first_ = kept.first;
  last_ = kept.last;
  synced_ = kept.last;
  for (const Segment& dead : take_dead()) {
    headless_.push_back(dead.path);
  }
  for (const fs::path& copy : std::exchange(unfinished_, {})) {
    std::error_code ignored;  // `settle` may have renamed the copy
    fs::remove(copy, ignored);
  }
  for (const fs::path& file : std::exchange(headless_, {})) {
    TRY(retire(file));
  }
  return sync_directory(path_);
}

// Deletes everything after `end`. An old record there could look like the successor of the next
// record.
StoreResult<void> SegmentLog::cut_behind(Place end, std::uint64_t last, std::uint64_t proven) {
  const bool in_segment = end.offset > segment_head_size;
  const std::size_t whole = end.segment;
  while (segments_.size() > whole + (in_segment ? 1 : 0)) {
    TRY(remove_file(segments_.back().path));
    segments_.pop_back();
  }
  if (in_segment) {
    segments_.back().end = end.offset;
  }
  for (std::size_t i = examined_from_; i < segments_.size(); ++i) {
    const bool is_last = i + 1 == segments_.size();
    const std::uint64_t last_in_it = is_last ? last : segments_[i + 1].head.first - 1;
    if (!is_last && last_in_it <= proven) {
      continue;
    }
    TRY(settle(segments_[i], last_in_it, proven));
  }
  return {};
}

// Makes the records of a segment durable and removes everything after its end.
//
// After a failed write, Linux marks the page as clean. The next fsync has nothing to do and
// succeeds, and a power cut loses the page (Rebello et al., ATC 2020). Writing the page again does
// not help, because ext4 may have failed to record that the block was written at all [Linux 6.18].
// So a segment is copied if it has records that no successful sync covers.
StoreResult<void> SegmentLog::settle(const Segment& segment, std::uint64_t last,
                                     std::uint64_t proven) {
  const auto file = TRY(open_file(segment.path, O_RDWR));
  if (last > proven) {
    const auto bytes = TRY(read_part(file, segment.path, 0, segment.end));
    return write_small_file(segment.path, bytes);
  }
  if (::ftruncate(file.get(), static_cast<off_t>(segment.end)) != 0 || ::fsync(file.get()) != 0) {
    return std::unexpected(error_from_errno("cutting and syncing", segment.path));
  }
  return {};
}

}  // namespace starling
