// Carries the messages of strong keys between the parts of this node and its peers.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "server/replica/replication/peer_effects.h"
#include "server/strong/messages.h"

namespace starling::replica {

class Replicator;

// Stands for a connection of this node to itself, so that the leader's own clients are no special
// case.
inline constexpr ConnectionId own_connection = UINT64_MAX;

// Runs on: main thread.
class StrongLinks {
 public:
  struct Received {
    ConnectionId connection = 0;
    Origin sender;
    strong::Message message;
  };

  StrongLinks(Replicator& replicator, const Origin& self) : replicator_(replicator), self_(self) {}

  // Does nothing if the connection has ended.
  void send(ConnectionId to, strong::Message message);
  // To all members and this node.
  void send_to_all(const strong::Message& message);
  // The messages since the last call, without malformed ones.
  [[nodiscard]] std::vector<Received> take();
  [[nodiscard]] bool is_open(ConnectionId connection) const;
  [[nodiscard]] bool has_own_messages() const { return !own_.empty(); }

 private:
  Replicator& replicator_;
  Origin self_;
  std::vector<Received> own_;
};

}  // namespace starling::replica
