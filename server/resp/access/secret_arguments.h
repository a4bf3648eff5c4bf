// The arguments of a request that no log may show.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "server/resp/table/command_table.h"

namespace starling::resp {

inline constexpr std::string_view redacted = "(redacted)";

// True for passwords, and for the rules of users, which may hold some.
[[nodiscard]] bool is_secret(const CommandInfo& info, std::span<const std::string_view> args,
                             std::size_t i);

}  // namespace starling::resp
