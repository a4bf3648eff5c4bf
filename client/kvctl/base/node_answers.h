// Questions to a node that it answers with JSON.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"

namespace starling::cli {

inline Result<std::string> ask(Session& session, Command command, const CallOptions& options = {}) {
  command.db = session.globals().db;
  return session.client().call<std::string>(std::move(command), options);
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
