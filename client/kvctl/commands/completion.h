#pragma once

#include <span>
#include <string>
#include <string_view>

#include "client/kvctl/base/command.h"

namespace starling::cli {

inline constexpr std::string_view shells = "bash zsh fish";

// The completion script of kvctl. Empty for a shell that is not in `shells`.
[[nodiscard]] std::string completion_for(std::string_view shell);
// That of a program without commands, such as kvd.
[[nodiscard]] std::string completion_for(std::string_view shell, std::string_view program,
                                         std::span<const OptionSpec> options);

}  // namespace starling::cli
