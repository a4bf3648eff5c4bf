#include "server/replica/strong/links.h"

#include "server/replica/replication/replicator.h"
#include "server/strong/codec.h"

namespace starling::replica {

void StrongLinks::send(ConnectionId to, strong::Message message) {
  if (to == own_connection) {
    own_.push_back({to, self_, std::move(message)});
  } else {
    replicator_.send_strong(to, strong::encode(message));
  }
}

void StrongLinks::send_to_all(const strong::Message& message) {
  for (const Link* link : replicator_.links()) {
    send(link->connection, message);
  }
  send(own_connection, message);
}

std::vector<StrongLinks::Received> StrongLinks::take() {
  std::vector<Received> all = std::exchange(own_, {});
  for (const auto& [connection, sender, bytes] : replicator_.take_strong()) {
    if (auto message = strong::decode<strong::Message>(bytes)) {
      all.push_back({connection, sender, std::move(*message)});
    }
  }
  return all;
}

bool StrongLinks::is_open(ConnectionId connection) const {
  return connection == own_connection || replicator_.is_open(connection);
}

}  // namespace starling::replica
