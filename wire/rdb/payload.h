// Reads the payloads that DUMP and FUNCTION DUMP of a Redis, Valkey or KeyDB answer.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/rdb/part.h"
#include "wire/rdb/value.h"

namespace starling::rdb {

// A payload ends with its version (u16) and a checksum (u64), both little endian. The readers below
// do not verify the checksum, because Redis writes 0 there when it moves whole slots.
[[nodiscard]] bool has_right_checksum(std::string_view payload);

// Passes the value on in parts, with the database, the key and the deadline of `head`. Returns
// false if the bytes are damaged or have an unknown type.
[[nodiscard]] bool read_payload(std::string_view payload, Part head, const TakePart& take,
                                const ValueReader::LeaveOut& leave_out);

// Returns the code of each function library; nullopt if the bytes are damaged.
[[nodiscard]] std::optional<std::vector<std::string>> read_libraries(std::string_view payload);

}  // namespace starling::rdb
