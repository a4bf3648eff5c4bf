// Checks a command against the permissions of its user, and writes denials to ACL LOG. Each check
// returns the error that Redis has for its context, or an empty text if the command may run.
#pragma once

#include <string>
#include <string_view>

#include "server/resp/call.h"

namespace starling::resp {

// For a request of the client. Also checks that the client has logged in.
[[nodiscard]] std::string request_denial(Session& session, const CommandInfo& info, Args args);
// For a command of EXEC, whose user may have lost permissions since it was queued.
[[nodiscard]] std::string exec_denial(Session& session, const CommandInfo& info, Args args);
[[nodiscard]] std::string_view script_denial(Session& session, const CommandInfo& info, Args args);

void log_failed_login(Session& session, std::string_view command, std::string_view user);

}  // namespace starling::resp
