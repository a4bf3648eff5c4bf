// Serves the HTTP thread on the main thread: it checks logins, and queries the core as a native
// client would.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <unordered_map>

#include "server/http/admin_query.h"
#include "server/http/admin_server.h"
#include "server/net/core.h"
#include "server/resp/server.h"
#include "server/runtime/loop.h"

namespace starling {

// Runs on: main thread.
class AdminClient {
 public:
  // `http` is null with --http off.
  AdminClient(http::AdminServer* http, Loop& loop, net::Core& core, resp::Server& redis);

  // Passes changed permissions of the user `default` to the HTTP thread.
  void end_tick();
  // True if the reply answers a query of a page. No client has such an id.
  [[nodiscard]] bool take(const replica::Reply& reply);

 private:
  using Done = std::function<void(http::CoreAnswer)>;

  void log_in(const std::string& remote, const std::string& user, const std::string& password,
              std::function<void(http::PageUser)> done);
  void ask(const http::AdminQuery& query, Done done);
  void request(wire::Command command, Done done);

  http::AdminServer* http_;
  net::Core& core_;
  resp::Server& redis_;
  std::optional<std::uint64_t> users_generation_;  // that the HTTP thread knows
  std::uint32_t last_ = 0;
  std::unordered_map<replica::RequestId, Done> open_;
};

}  // namespace starling
