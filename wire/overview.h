// The part of a node's status that every user may read (docs/internals/client-protocol.md). With it
// kvctl checks a cluster before it moves data, whatever the permissions of its user.
#pragma once

#include <string_view>

#include "wire/messages.h"

namespace starling::wire {

// The only argument of a `status`. A node before 0.4.0 ignores it.
inline constexpr std::string_view overview_argument = "overview";

// With a `number`, a `status` would ask for digests.
[[nodiscard]] inline bool is_overview(const Command& command) {
  return command.code == CommandCode::status && command.number == 0 && command.args.size() == 1 &&
         command.args.front() == overview_argument;
}

}  // namespace starling::wire
