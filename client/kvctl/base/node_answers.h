// Questions to a node that it answers with JSON.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "wire/overview.h"

namespace starling::cli {

inline Result<std::string> ask(Session& session, Command command, const CallOptions& options = {}) {
  command.db = session.globals().db;
  return session.client().call<std::string>(std::move(command), options);
}

// The answer is for `parse_status`. A node before 0.4.0 sends its whole status, or refuses a user
// who may not see that.
inline Command overview_command() {
  return {.code = CommandCode::status, .args = {std::string(wire::overview_argument)}};
}

// A node cannot replace or keep a value that it has lost, and its repair brings that value back.
inline Failure corrupt_target(std::string_view command, const std::string& node) {
  return {.exit = exit_refused,
          .code = "refused",
          .what = fmt::format("{}: the node {} has found corrupt data", command, node),
          .where = {},
          .cause = "counters and lists that it has lost would be doubled after its repair",
          .advice =
              "name another member with -n ADDR, or wait for the repair; replace a sole "
              "member by a new node"};
}

inline Failure malformed_reply(std::string_view command, std::string why,
                               const std::string& where) {
  return {.exit = exit_failed,
          .code = "protocol",
          .what = fmt::format("{}: {}", command, why),
          .where = where,
          .cause = "kvctl and kvd are of different versions",
          .advice = "use the same version of both"};
}

}  // namespace starling::cli
