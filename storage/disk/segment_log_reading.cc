// A log reads a record by its position.
#include <algorithm>
#include <fcntl.h>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "common/free_buffer.h"
#include "common/try.h"
#include "storage/disk/errors.h"
#include "storage/disk/segment_log.h"

namespace starling {
namespace {

constexpr std::uint64_t between_marks = 16 << 10;
constexpr std::uint64_t read_at_once = 64 << 10;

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
  return corrupted(fmt::format("the log in {} has no valid record at position {} although it must",
                               path_.string(), position));
}

StoreResult<std::string> SegmentLog::find_record(Segment& segment, std::uint64_t position) const {
  const bool goes_on = reading_.first == segment.head.first && reading_.next.position == position;
  Mark at = goes_on ? reading_.next : segment.mark_before(position);
  for (;; ++at.position) {
    const auto start = TRY(look(segment, at.offset, record_head_size));
    const auto head = decode_record_head(start, segment.head);
    if (!head || head->position != at.position) {
      return search_record(segment, position);
    }
    segment.mark(at.position, at.offset);
    const std::uint64_t offset = std::exchange(at.offset, at.offset + stored_size(head->size));
    if (at.position < position) {
      continue;
    }
    const auto bytes = TRY(look(segment, offset + record_head_size, head->size));
    const std::string_view record = bytes.substr(0, head->size);
    if (!fits(*head, record, segment.head)) {
      return std::unexpected(no_record(position));
    }
    return taken(record, {position + 1, at.offset});
  }
}

// Searches the whole segment, because a corrupt record interrupts the way from one record to the
// next.
StoreResult<std::string> SegmentLog::search_record(Segment& segment, std::uint64_t position) const {
  const auto bytes = TRY(look(segment, 0, segment.end));
  const auto record = next_record(bytes, segment.head, segment_head_size, position - 1);
  if (!record || record->position != position) {
    return std::unexpected(no_record(position));
  }
  return taken(record->bytes, {position + 1, record->end()});
}

std::string SegmentLog::taken(std::string_view record, Mark next) const {
  std::string copy(record);
  reading_.next = next;
  if (reading_.bytes.size() > read_at_once) {
    free_buffer(reading_.bytes);  // do not keep a long record in memory
  }
  return copy;
}

StoreResult<std::string_view> SegmentLog::look(const Segment& segment, std::uint64_t offset,
                                               std::uint64_t bytes) const {
  if (reading_.first != segment.head.first) {
    auto file = TRY(open_file(segment.path, O_RDONLY));
    reading_ = {segment.head.first, std::move(file), 0, {}, {}};
  }
  if (offset >= segment.end) {
    return std::string_view();
  }
  // Bytes in the buffer never change. Bytes after its end may have been written since.
  const std::uint64_t there = reading_.offset + reading_.bytes.size();
  if (offset < reading_.offset || std::min(segment.end, offset + bytes) > there) {
    const std::uint64_t size = std::min(std::max(bytes, read_at_once), segment.end - offset);
    auto read = TRY(read_part(reading_.file, segment.path, offset, size));
    reading_.offset = offset;
    reading_.bytes = std::move(read);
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

}  // namespace starling
