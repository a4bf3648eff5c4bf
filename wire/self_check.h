// The request with which `kvctl` has a node look for lost rows
// (docs/internals/client-protocol.md, "Verification").
#pragma once

#include <string_view>

#include "wire/messages.h"

namespace starling::wire {

// The only argument of a `verify`. No cursor is so short, so a node before 0.4.0 refuses it.
inline constexpr std::string_view self_check_argument = "self";

[[nodiscard]] inline bool is_self_check(const Command& command) {
  return command.code == CommandCode::verify && command.args.size() == 1 &&
         command.args.front() == self_check_argument;
}

}  // namespace starling::wire
