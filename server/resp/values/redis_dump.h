// Payloads that DUMP of a Redis, Valkey or KeyDB gives, for RESTORE here.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace starling::resp {

// Returns the value in the form of our own DUMP; nullopt if the bytes are corrupt, or if their type
// has no counterpart here.
[[nodiscard]] std::optional<std::string> translate_redis_dump(std::string_view bytes);

// Names a value that has no counterpart here, such as "value of the type array". Empty for all
// other bytes.
[[nodiscard]] std::string foreign_kind_of_redis_dump(std::string_view bytes);

}  // namespace starling::resp
