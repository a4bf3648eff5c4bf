// The format of a log segment: a head, then records one after the other
// (docs/internals/storage-format.md). The bytes on disk are treated as untrusted input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace starling {

// The salt is random and part of every checksum in the segment. A segment file is used again, so it
// may contain old records, and a client may store bytes that look like a record. Because of the
// salt, neither is read as a record of this segment.
struct SegmentHead {
  std::uint64_t first = 0;  // position of the first record
  std::uint64_t salt = 0;

  friend bool operator==(const SegmentHead&, const SegmentHead&) = default;
};
inline constexpr std::size_t segment_head_size = 40;

[[nodiscard]] std::string encode_segment_head(const SegmentHead& head);
[[nodiscard]] std::optional<SegmentHead> decode_segment_head(std::string_view bytes);

// The header in front of the bytes of a record.
struct RecordHead {
  std::uint32_t size = 0;
  std::uint64_t position = 0;
  // The log was durable up to this position when the record was written. If the record exists, no
  // record up to this position may be missing.
  std::uint64_t durable = 0;
  std::uint64_t checksum = 0;  // of the record's bytes
};
inline constexpr std::size_t record_head_size = 32;

// Writes `record_head_size` bytes.
void encode_record_head(char* to, const SegmentHead& segment, std::uint64_t position,
                        std::uint64_t durable, std::string_view record);
[[nodiscard]] std::optional<RecordHead> decode_record_head(std::string_view bytes,
                                                           const SegmentHead& segment);
// True if `bytes` have the size and checksum in `head`.
[[nodiscard]] bool fits(const RecordHead& head, std::string_view bytes, const SegmentHead& segment);

// Every record begins at a multiple of 8, so the next record after a corrupt one can be found.
inline constexpr std::size_t record_alignment = 8;
// The space that a record of this size takes, with its header and the zeros after it.
[[nodiscard]] constexpr std::uint64_t stored_size(std::uint64_t record_bytes) {
  return (record_head_size + record_bytes + record_alignment - 1) / record_alignment *
         record_alignment;
}

struct LogRecord {
  std::uint64_t position = 0;
  std::uint64_t durable = 0;
  std::uint64_t offset = 0;  // in the segment
  std::string_view bytes;

  [[nodiscard]] std::uint64_t end() const { return offset + stored_size(bytes.size()); }
};
// Finds the first intact record at or after `offset` whose position is above `after`. Damaged bytes
// are skipped.
[[nodiscard]] std::optional<LogRecord> next_record(std::string_view segment,
                                                   const SegmentHead& head, std::uint64_t offset,
                                                   std::uint64_t after);

}  // namespace starling
