// The deadline (absolute expiry time) of a key. It is an attribute of the key, not of its value
// (R4.4).
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/dotted_cell.h"
#include "crdt/varint.h"

namespace starling {

// Milliseconds since 1970. PERSIST writes this value as a deadline, so that it wins over a
// concurrent EXPIRE.
inline constexpr std::int64_t never_expires = std::numeric_limits<std::int64_t>::max();

[[nodiscard]] inline std::string encode_deadline(std::int64_t unix_ms) {
  std::string out;
  put_be(out, static_cast<std::uint64_t>(unix_ms));
  return out;
}

// Returns `never_expires` for bytes that are not a deadline.
[[nodiscard]] inline std::int64_t decode_deadline(std::string_view bytes) {
  ByteReader in(bytes);
  const auto at = static_cast<std::int64_t>(in.be<std::uint64_t>());
  return in.complete() ? at : never_expires;
}

// The latest live deadline applies. nullopt if there is none, or if the key is persistent.
[[nodiscard]] std::optional<std::int64_t> deadline_of(const DottedCell& cell);

}  // namespace starling
