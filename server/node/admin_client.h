// Asks the core on behalf of the HTTP pages, as a native client would.
#pragma once

#include <cstdint>
#include <functional>
#include <unordered_map>

#include "server/http/admin_query.h"
#include "server/net/core.h"

namespace starling {

// Runs on: main thread.
class AdminClient {
 public:
  explicit AdminClient(net::Core& core) : core_(core) {}

  void ask(const http::AdminQuery& query, std::function<void(http::CoreAnswer)> done);
  // True if the reply answers one of these queries. No client has such an id.
  [[nodiscard]] bool take(const replica::Reply& reply);

 private:
  net::Core& core_;
  std::uint32_t last_ = 0;
  std::unordered_map<replica::RequestId, std::function<void(http::CoreAnswer)>> open_;
};

}  // namespace starling
