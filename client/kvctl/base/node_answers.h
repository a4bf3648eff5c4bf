// Questions to a node that it answers with JSON.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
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

// The view is empty if an older node refuses the user.
inline Result<StatusView> ask_overview(Client& client, const CallOptions& options = {}) {
  const auto status = client.call<std::string>(overview_command(), options);
  if (!status && status.error().code != ErrorCode::refused) {
    return std::unexpected(status.error());
  }
  return parse_status(status.value_or("")).value_or(StatusView());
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
