#pragma once

#include <string>
#include <string_view>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// The lines of the help that explain the exit codes.
inline constexpr std::string_view exit_code_lines =
    "  0 ok   1 failed   2 usage   3 not found   4 cannot connect   5 timeout\n"
    "  6 not converged or unhealthy   7 refused by policy or limit   8 wrong type\n"
    "  9 wait converged --all: a member is unreachable\n";

// "kvctl set KEY [VALUE]"
[[nodiscard]] std::string usage(const CommandSpec& command);
[[nodiscard]] std::string overview();
[[nodiscard]] std::string help_for(const CommandSpec& command);

}  // namespace starling::cli
