// Session tokens as text, so that a client can continue its session at another node.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "crdt/version_vector.h"

namespace starling::resp {

// The token of the native client (client/src/convert.h) in hexadecimal digits.
[[nodiscard]] std::string token_text(const VersionVector& seen);
[[nodiscard]] std::optional<VersionVector> parse_token(std::string_view text);

}  // namespace starling::resp
