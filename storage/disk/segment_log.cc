#include "storage/disk/segment_log.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <fcntl.h>
#include <iterator>
#include <limits>
#include <sys/random.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "storage/disk/errors.h"
#include "storage/disk/position_file.h"

namespace starling {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view segment_extension = ".segment";
constexpr std::uint64_t between_marks = 16 << 10;
constexpr std::uint64_t read_at_once = 64 << 10;
constexpr std::size_t most_spares = 8;

std::uint64_t random_salt() {
  std::uint64_t salt = 0;
  while (::getrandom(&salt, sizeof salt, 0) != sizeof salt) {
  }
  return salt;
}

StoreResult<FileDescriptor> open_file(const fs::path& path, int flags) {
  FileDescriptor file(::open(path.c_str(), flags | O_CLOEXEC, 0644));
  if (!file.is_open()) {
    return std::unexpected(error_from_errno("opening", path));
  }
  return file;
}

StoreResult<void> remove_file(const fs::path& path) {
  if (::unlink(path.c_str()) != 0) {
    return std::unexpected(error_from_errno("removing", path));
  }
  return {};
}

}  // namespace

void SegmentLog::Segment::mark(std::uint64_t position, std::uint64_t offset) {
  if (marks.empty() ||
      (position > marks.back().position && offset >= marks.back().offset + between_marks)) {
    marks.push_back({position, offset});
  }
}

SegmentLog::Mark SegmentLog::Segment::mark_before(std::uint64_t position) const {
  const auto above = std::ranges::upper_bound(marks, position, {}, &Mark::position);
  return above == marks.begin() ? Mark{head.first, segment_head_size} : *std::prev(above);
}

// ---------------------------------------------------------------- opening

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
  if (auto found = log->find_segments(); !found) {
    return std::unexpected(found.error());
  }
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
    next_number_ = std::max(next_number_, used + 1);
    const auto bytes = read_small_file(path, segment_head_size);
    if (!bytes) {
      return std::unexpected(bytes.error());
    }
    if (const auto head = decode_segment_head(*bytes)) {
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
    const auto bytes = read_small_file(floor_file);
    if (!bytes) {
      return std::unexpected(bytes.error());
    }
    const auto floor = decode_position(*bytes);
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
    const auto file = open_file(segment.path, O_RDONLY);
    if (!file) {
      return std::unexpected(file.error());
    }
    const auto bytes = read_part(*file, segment.path, 0, segment.end);
    if (!bytes) {
      return std::unexpected(bytes.error());
    }
    std::uint64_t offset = segment_head_size;
    while (const auto record = next_record(*bytes, segment.head, offset, next - 1)) {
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
  if (auto cut = cut_behind(all          ? end_
                            : before_gap ? before_gap_
                                         : Place{},
                            kept.last, proven);
      !cut) {
    return cut;
  }
  if (floor_ > kept.first) {
    if (auto stored = store_floor(kept.first); !stored) {
      return stored;
    }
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
    if (auto retired = retire(file); !retired) {
      return retired;
    }
  }
  return sync_directory(path_);
}

// Deletes everything after `end`. An old record there could look like the successor of the next
// record.
StoreResult<void> SegmentLog::cut_behind(Place end, std::uint64_t last, std::uint64_t proven) {
  const bool in_segment = end.offset > segment_head_size;
  const std::size_t whole = end.segment;
  while (segments_.size() > whole + (in_segment ? 1 : 0)) {
    if (auto removed = remove_file(segments_.back().path); !removed) {
      return removed;
    }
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
    if (auto settled = settle(segments_[i], last_in_it, proven); !settled) {
      return settled;
    }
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
  const auto file = open_file(segment.path, O_RDWR);
  if (!file) {
    return std::unexpected(file.error());
  }
  if (last > proven) {
    const auto bytes = read_part(*file, segment.path, 0, segment.end);
    return bytes ? write_small_file(segment.path, *bytes) : std::unexpected(bytes.error());
  }
  if (::ftruncate(file->get(), static_cast<off_t>(segment.end)) != 0 || ::fsync(file->get()) != 0) {
    return std::unexpected(error_from_errno("cutting and syncing", segment.path));
  }
  return {};
}

SegmentLog::~SegmentLog() {
  if (writer_ && !failed_) {
    // Unsynced records stay with the operating system, as after a kill.
    (void)::ftruncate(writer_->file()->get(), static_cast<off_t>(writer_->end()));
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
    if (auto begun = begin_segment(position, size); !begun) {
      return begun;
    }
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
  hit(options_.failpoint, "log appended");
  return {};
}

bool SegmentLog::wants_space(std::size_t record_bytes) const {
  const std::lock_guard lock(mutex_);
  const std::uint64_t size = stored_size(record_bytes);
  const bool fits = writer_ && writer_->end() + size <= writer_->size();
  return !fits && (spares_.empty() || segment_head_size + size > options_.segment_bytes);
}

StoreResult<void> SegmentLog::begin_segment(std::uint64_t first, std::uint64_t bytes) {
  auto writer = take_file(segment_head_size + bytes);
  if (!writer) {
    return std::unexpected(writer.error());
  }
  const SegmentHead head{first, random_salt()};
  if (auto put = writer->put(encode_segment_head(head)); !put) {  // flushed with the first record
    return put;
  }
  unsynced_.push_back(writer->file());
  segments_.push_back({writer->path(), head, segment_head_size, bytes_, {}});
  bytes_ += segment_head_size;
  writer_ = std::move(*writer);
  return {};
}

StoreResult<PageWriter> SegmentLog::take_file(std::uint64_t bytes) {
  if (spares_.empty() || bytes > options_.segment_bytes) {
    return make_file(std::max(bytes, options_.segment_bytes));
  }
  const fs::path path = std::move(spares_.back());
  spares_.pop_back();
  auto file = open_file(path, O_RDWR);
  if (!file) {
    return std::unexpected(file.error());
  }
  hit(options_.failpoint, "segment used again");
  return PageWriter(std::make_shared<const FileDescriptor>(std::move(*file)), path,
                    options_.segment_bytes, /*written=*/true);
}

StoreResult<PageWriter> SegmentLog::make_file(std::uint64_t bytes) {
  const fs::path path = path_ / fmt::format("{:08}{}", next_number_++, segment_extension);
  auto file = open_file(path, O_RDWR | O_CREAT | O_EXCL);
  if (!file) {
    return std::unexpected(file.error());
  }
  const std::uint64_t size = whole_pages(bytes);
  if (::fallocate(file->get(), 0, 0, static_cast<off_t>(size)) != 0 && errno != EOPNOTSUPP) {
    auto error = error_from_errno("making room for", path);
    ::unlink(path.c_str());
    return std::unexpected(std::move(error));
  }
  directory_changed_ = true;
  hit(options_.failpoint, "segment made");
  return PageWriter(std::make_shared<const FileDescriptor>(std::move(*file)), path, size,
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

// ---------------------------------------------------------------- reading

StoreResult<std::optional<std::string>> SegmentLog::read_record(std::uint64_t position) const {
  const std::lock_guard lock(mutex_);
  if (position < first_ || position > last_) {
    return std::nullopt;
  }
  const auto behind = std::ranges::upper_bound(segments_, position, {},
                                               [](const Segment& one) { return one.head.first; });
  if (behind == segments_.begin()) {
    return std::unexpected(no_record(position));
  }
  return find_record(*std::prev(behind), position);
}

StoreError SegmentLog::no_record(std::uint64_t position) const {
  return corrupted(fmt::format("the log in {} has no sound record at position {} although it must",
                               path_.string(), position));
}

StoreResult<std::string> SegmentLog::find_record(Segment& segment, std::uint64_t position) const {
  const bool goes_on = reading_.first == segment.head.first && reading_.next.position == position;
  Mark at = goes_on ? reading_.next : segment.mark_before(position);
  for (;; ++at.position) {
    const auto start = look(segment, at.offset, record_head_size);
    if (!start) {
      return std::unexpected(start.error());
    }
    const auto head = decode_record_head(*start, segment.head);
    if (!head || head->position != at.position) {
      return search_record(segment, position);
    }
    segment.mark(at.position, at.offset);
    const std::uint64_t offset = std::exchange(at.offset, at.offset + stored_size(head->size));
    if (at.position < position) {
      continue;
    }
    const auto bytes = look(segment, offset + record_head_size, head->size);
    if (!bytes) {
      return std::unexpected(bytes.error());
    }
    const std::string_view record = bytes->substr(0, head->size);
    if (!fits(*head, record, segment.head)) {
      return std::unexpected(no_record(position));
    }
    return taken(record, {position + 1, at.offset});
  }
}

// Searches the whole segment, because a damaged record interrupts the way from one record to the
// next.
StoreResult<std::string> SegmentLog::search_record(Segment& segment, std::uint64_t position) const {
  const auto bytes = look(segment, 0, segment.end);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  const auto record = next_record(*bytes, segment.head, segment_head_size, position - 1);
  if (!record || record->position != position) {
    return std::unexpected(no_record(position));
  }
  return taken(record->bytes, {position + 1, record->end()});
}

std::string SegmentLog::taken(std::string_view record, Mark next) const {
  std::string copy(record);
  reading_.next = next;
  if (reading_.bytes.size() > read_at_once) {
    reading_.bytes = {};  // do not keep a long record in memory
  }
  return copy;
}

StoreResult<std::string_view> SegmentLog::look(const Segment& segment, std::uint64_t offset,
                                               std::uint64_t bytes) const {
  if (reading_.first != segment.head.first) {
    auto file = open_file(segment.path, O_RDONLY);
    if (!file) {
      return std::unexpected(file.error());
    }
    reading_ = {segment.head.first, std::move(*file), 0, {}, {}};
  }
  if (offset >= segment.end) {
    return std::string_view();
  }
  // Bytes in the buffer never change. Bytes after its end may have been written since.
  const std::uint64_t there = reading_.offset + reading_.bytes.size();
  if (offset < reading_.offset || std::min(segment.end, offset + bytes) > there) {
    const std::uint64_t size = std::min(std::max(bytes, read_at_once), segment.end - offset);
    auto read = read_part(reading_.file, segment.path, offset, size);
    if (!read) {
      return std::unexpected(read.error());
    }
    reading_.offset = offset;
    reading_.bytes = std::move(*read);
  }
  return std::string_view(reading_.bytes).substr(offset - reading_.offset);
}

std::uint64_t SegmentLog::bytes_behind(std::uint64_t position) const {
  const std::uint64_t behind = std::max(position, first_ - 1);
  if (behind >= last_) {
    return 0;
  }
  if (behind != measured_.behind) {
    const std::lock_guard lock(mutex_);
    const auto above = std::ranges::upper_bound(segments_, behind + 1, {},
                                                [](const Segment& one) { return one.head.first; });
    measured_ = {behind, 0};
    if (above != segments_.begin()) {
      const Segment& segment = *std::prev(above);
      measured_.before = segment.before + segment.mark_before(behind + 1).offset;
    }
  }
  return bytes_ - measured_.before;
}

// ---------------------------------------------------------------- truncation

StoreResult<void> SegmentLog::truncate(std::uint64_t first_kept) {
  if (first_kept <= first_) {
    return {};
  }
  if (auto stored = store_floor(first_kept); !stored) {
    return stored;
  }
  first_ = first_kept;
  hit(options_.failpoint, "truncate floor stored");
  for (const Segment& dead : take_dead()) {
    if (auto retired = retire(dead.path); !retired) {
      return retired;
    }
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
    if (whole && spares_.size() < most_spares) {
      spares_.push_back(file);
      return {};
    }
  }
  return remove_file(file);
}

bool SegmentLog::has_spares() const {
  const std::lock_guard lock(mutex_);
  return !spares_.empty();
}

StoreResult<void> SegmentLog::delete_spares() {
  std::unique_lock lock(mutex_);
  const std::vector<fs::path> files = std::exchange(spares_, {});
  lock.unlock();
  for (const fs::path& file : files) {
    if (auto removed = remove_file(file); !removed) {
      return removed;
    }
  }
  return {};
}

}  // namespace starling
