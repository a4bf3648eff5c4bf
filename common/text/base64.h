// Base64 (RFC 4648, section 4).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace starling {

[[nodiscard]] std::string to_base64(std::string_view bytes);
// Padding is optional. White space and stray bits in the last digit are errors.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

}  // namespace starling
