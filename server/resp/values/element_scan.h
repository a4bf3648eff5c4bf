// Cursors and patterns of SCAN, and the pages of SSCAN, HSCAN and ZSCAN (decision 0005).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "server/resp/call.h"
#include "server/resp/values/elements.h"

namespace starling::resp {

// Reads a cursor. If it is invalid, answers the error and returns nullopt.
[[nodiscard]] std::optional<std::uint64_t> scan_cursor(const Call& call, std::size_t argument);

// Runs SSCAN, HSCAN or ZSCAN. `reply` writes the parts of one element.
void scan_elements(Call& call, ObjectType type, std::size_t parts,
                   const std::function<void(const Element&)>& reply);

}  // namespace starling::resp
