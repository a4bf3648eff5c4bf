// The permissions that requests of the native protocol need, in the words of Redis.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/replica/objects/commands.h"
#include "server/resp/access/user.h"

namespace starling::resp {

class Server;

struct NativeRefusal {
  wire::Error error;
  // For ACL LOG.
  std::string_view reason;  // "command", "key" or "channel"
  std::string object;       // its name
};
// Refuses the request if the user may not run all of its commands. Each command needs the
// permission of the command of Redis that does the same; docs/reference/security.md lists the
// others.
[[nodiscard]] std::optional<NativeRefusal> native_refusal(const User& user,
                                                          const wire::Request& request);

// Writes a refusal by the listener for native clients or for HTTP to ACL LOG. For a refused login
// the reason is "auth" and the object is the name of the protocol.
void note_denial(Server& server, std::string_view reason, std::string object, std::string user,
                 std::string_view remote);

// The name of the command of Redis that does the same, for traces; "batch" for several commands.
[[nodiscard]] std::string_view native_name(const wire::Request& request);

// The permission to see the state of the node: `kvctl status`, /health and /metrics.
inline constexpr std::string_view status_command =
    wire::native_command(wire::CommandCode::status).permission;
[[nodiscard]] bool may_see_status(const User& user);
// True if the user may read status, conflicts and all keys.
[[nodiscard]] bool may_see_data(const User& user);

}  // namespace starling::resp
