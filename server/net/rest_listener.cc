#include "server/net/rest_listener.h"

#include <algorithm>
#include <utility>

#include "server/net/rest_connection.h"

namespace starling::net {

void RestListener::accept(std::unique_ptr<Connection> socket) {
  redis_.accept_translated(std::make_unique<RestConnection>(*this, std::move(socket)));
}

void RestListener::resume() {
  std::ranges::sort(to_resume_);
  to_resume_.erase(std::ranges::unique(to_resume_).begin(), to_resume_.end());
  for (const std::uint64_t id : std::exchange(to_resume_, {})) {
    if (const auto found = connections_.find(id); found != connections_.end()) {
      found->second->advance();
    }
  }
}

// The Redis listener destroys closed connections only later, so the map does not change meanwhile.
void RestListener::sweep() {
  for (const auto& [id, connection] : connections_) {
    connection->sweep();
  }
}

}  // namespace starling::net
