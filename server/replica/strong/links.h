// Carries the messages of strong keys between the parts of this node and its peers.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/raft/messages.h"
#include "server/replica/replication/peer_effects.h"

namespace starling::replica {

class Replicator;
struct Link;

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
  // Passes on a message that a batch has published to the nodes that do not get it from the mark.
  void publish(wire::Message message, bool is_in_mark);
  void received(const Link& from, wire::Strong message);
  // The messages since the last call, without malformed ones.
  [[nodiscard]] std::vector<Received> take();
  [[nodiscard]] bool is_open(ConnectionId connection) const;
  [[nodiscard]] bool has_peer_messages() const { return !from_peers_.empty(); }
  [[nodiscard]] bool has_own_messages() const { return !own_.empty(); }

 private:
  struct Encoded {
    ConnectionId connection = 0;
    Origin sender;
    std::string bytes;
  };

  // The members that know the options of calls, and deliver the messages in marks.
  [[nodiscard]] std::vector<ConnectionId> current_members() const;

  Replicator& replicator_;
  Origin self_;
  std::vector<Received> own_;
  std::vector<Encoded> from_peers_;
};

}  // namespace starling::replica
