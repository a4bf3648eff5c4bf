// Reads the payloads that DUMP and FUNCTION DUMP of a Redis, Valkey or KeyDB answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "wire/rdb/part.h"
#include "wire/rdb/value.h"

namespace starling::rdb {

// A payload ends with its version (u16) and a checksum (u64), both little endian. The readers below
// do not verify the checksum, because Redis writes 0 there when it moves whole slots.
[[nodiscard]] bool has_valid_checksum(std::string_view payload);

// Passes the value on in parts, with the database, the key and the deadline of `head`. Returns
// false if the bytes are damaged or have an unknown type.
[[nodiscard]] bool read_payload(std::string_view payload, const Part& head, const TakePart& take,
                                const ValueReader::LeaveOut& leave_out);

enum class LibraryError : std::uint8_t { damaged, other_type, too_large };
// Compressed code can be a hundred times as long as its payload. An entry would not hold more.
inline constexpr std::size_t max_library_bytes = 64U << 20U;

// Returns the code of each function library in a payload of FUNCTION DUMP. All versions of Redis
// and Valkey have the same form, and a new one would have a new opcode, so the version is not read.
[[nodiscard]] std::expected<std::vector<std::string>, LibraryError> read_libraries(
    std::string_view payload);
// The payload of FUNCTION DUMP as Redis 7.0 writes it. Example, for the code "abc":
//   f5  03 61 62 63  0a 00  and 8 bytes of checksum
[[nodiscard]] std::string write_libraries(const std::vector<std::string_view>& codes);

}  // namespace starling::rdb
