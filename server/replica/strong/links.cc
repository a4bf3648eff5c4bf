#include "server/replica/strong/links.h"

#include <algorithm>

#include "server/raft/codec.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {

void StrongLinks::send(ConnectionId to, strong::Message message) {
  if (to == own_connection) {
    own_.push_back({to, self_, std::move(message)});
    return;
  }
  if (auto* call = std::get_if<strong::Call>(&message);
      call != nullptr && call->options != strong::CallOptions{} &&
      std::ranges::count(current_members(), to) == 0) {
    call->options = {};
  }
  replicator_.send(to, wire::Strong{strong::encode(message)});
}

std::vector<ConnectionId> StrongLinks::current_members() const {
  std::vector<ConnectionId> current;
  for (const Link* link : replicator_.links()) {
    if (link->features.level >= wire::call_options_feature) {
      current.push_back(link->connection);
    }
  }
  return current;
}

// Members of this version deliver the messages in a mark themselves (R10.11).
void StrongLinks::publish(wire::Message message, bool is_in_mark) {
  Channels& channels = replicator_.channels();
  channels.publish(message.channel, message.text, message.to_shard,
                   is_in_mark ? current_members() : std::vector<ConnectionId>());
  if (!is_in_mark) {
    channels.heard({{std::move(message)}});
  }
}

void StrongLinks::send_to_all(const strong::Message& message) {
  for (const Link* link : replicator_.links()) {
    send(link->connection, message);
  }
  send(own_connection, message);
}

void StrongLinks::received(const Link& from, wire::Strong message) {
  from_peers_.push_back({from.connection, from.origin, std::move(message.bytes)});
}

std::vector<StrongLinks::Received> StrongLinks::take() {
  std::vector<Received> all = std::exchange(own_, {});
  for (const auto& [connection, sender, bytes] : std::exchange(from_peers_, {})) {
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
