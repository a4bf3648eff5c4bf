// Finds the name that a user probably meant.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace starling {

// The candidate that is closest to a mistyped word; empty if none is close.
[[nodiscard]] std::string nearest(std::string_view word, std::span<const std::string> candidates);

}  // namespace starling
