// Patterns of keys, as SCAN and KEYS take them. An empty pattern matches every key.
#pragma once

#include <string>
#include <string_view>

namespace starling::migration {

[[nodiscard]] bool matches(const std::string& pattern, std::string_view key);
// True if some key matches both patterns, such as "user:7" for "user:*" and "*:7".
[[nodiscard]] bool have_common_key(std::string_view first, std::string_view second);

}  // namespace starling::migration
