// A multi-value register. A read shows all concurrent writes, until a write that had seen them
// replaces them.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/dotted_cell.h"
#include "crdt/varint.h"

namespace starling {

// One writer leaves one sibling, so a copy packs all values into its payload: this prefix, then
// bytes(value) of each. A single value that begins with the prefix is packed, too.
inline constexpr std::string_view packed_values_prefix =
    "\xff\xfe\x8b\x1d\xc4\x7a\xe2\x59\x90\x36\xd1\x0f\xa8\x63\xb5\x01";

[[nodiscard]] inline bool needs_packing(std::span<const std::string_view> values) {
  return values.size() != 1 || values.front().starts_with(packed_values_prefix);
}

[[nodiscard]] inline std::string mv_payload(std::span<const std::string_view> values) {
  if (!needs_packing(values)) {
    return std::string(values.front());
  }
  std::string payload(packed_values_prefix);
  for (const std::string_view value : values) {
    put_bytes(payload, value);
  }
  return payload;
}

// The distinct live values, sorted by bytes, so that every replica gives the same answer.
[[nodiscard]] inline std::vector<std::string> mv_values(const DottedCell& cell) {
  std::vector<std::string> values;
  for (const Sibling& sibling : cell.siblings()) {
    const std::string_view payload = sibling.bytes.view();
    if (!payload.starts_with(packed_values_prefix) || payload == packed_values_prefix) {
      values.emplace_back(payload);
      continue;
    }
    for (ByteReader in(payload.substr(packed_values_prefix.size())); in.ok() && !in.at_end();) {
      values.emplace_back(in.bytes());
    }
  }
  std::ranges::sort(values);
  const auto repeated = std::ranges::unique(values);
  values.erase(repeated.begin(), repeated.end());
  return values;
}

}  // namespace starling
