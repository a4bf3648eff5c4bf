// The flags and the results of the command `restore` (docs/internals/client-protocol.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/varint.h"

namespace starling::wire {

// Bits of Command::number.
inline constexpr std::int64_t restore_dry_run = 1;
inline constexpr std::int64_t restore_compares = 2;  // only for nodes that know `begin_restore`
// For `begin_restore`, after a node has refused it because a member is away.
inline constexpr std::int64_t restore_forced = 4;
// For the first part of a document: it replaces the present document, as `json_set` does.
inline constexpr std::int64_t restore_replaces = 8;

// The result is the number of restored elements, or one of these.
inline constexpr std::int64_t restore_expired = -1;     // the deadline of the key has passed
inline constexpr std::int64_t restore_other_type = -2;  // the key holds another type now
inline constexpr std::int64_t restore_cut_short = -3;   // this part cannot follow the earlier ones

// The result with `restore_compares` if the key exists with the type of the record. It counts
// elements as they were before the restore. A string is one element, and so are a consumer group
// and a pending entry.
struct RecordComparison {
  std::int64_t result = 0;   // as without the flag
  std::int64_t equal = 0;    // elements of the record
  std::int64_t changed = 0;  // those that have another value, score or TTL now
  std::int64_t missing = 0;  // those that the key lacks
  std::int64_t size = 0;     // all elements of the key; only for its first record
  bool has_other_ttl = false;

  [[nodiscard]] std::string encode() const {
    std::string out;
    for (const std::int64_t number : {result, equal, changed, missing, size}) {
      put_signed(out, number);
    }
    put_u8(out, has_other_ttl ? 1 : 0);
    return out;
  }

  [[nodiscard]] static std::optional<RecordComparison> decode(std::string_view bytes) {
    ByteReader in(bytes);
    const auto next = [&] { return static_cast<std::int64_t>(in.signed_varint()); };
    const RecordComparison read{next(), next(), next(), next(), next(), in.u8() != 0};
    return in.ok() ? std::optional(read) : std::nullopt;
  }
};

}  // namespace starling::wire
