// Formats values, times and names for sentences that people read.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/digest.h"

namespace starling::replica {

inline constexpr std::size_t max_text_shown = 200;

// The beginning of a text, cut between characters.
[[nodiscard]] std::string_view clipped(std::string_view text, std::size_t size = max_text_shown);
// The value in quotes or, if it is no text, its number of bytes. `whole`: the full size, if `bytes`
// is only the beginning of the value.
[[nodiscard]] std::string shown(std::string_view bytes, std::uint64_t whole = 0);
// A key, field or member in quotes. If it is no text, its bytes are escaped: "user\xff".
[[nodiscard]] std::string shown_name(std::string_view bytes);
// 2026-11-24T12:30:00.123Z
[[nodiscard]] std::string utc(std::uint64_t unix_ms);
// a, b and c
[[nodiscard]] std::string joined(const std::vector<std::string>& names);

[[nodiscard]] std::string digest_text(const Digest& digest);  // 32 hexadecimal digits

}  // namespace starling::replica
