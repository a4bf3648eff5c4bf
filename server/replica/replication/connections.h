// Opens and closes the links to peers.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/base/config.h"
#include "server/replica/replication/catch_up.h"
#include "server/replica/replication/channels.h"
#include "server/replica/replication/dialer.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/partition.h"
#include "server/replica/replication/peer_outbox.h"

namespace starling::replica {

// The only part that adds links to the LinkTable or removes them. So the channels, the catch-up
// state and the dialer learn of every link that ends.
// Invariants: no greeted link goes to a node that is cut. While the members refuse this node for
// good, it has no link. Runs on: main thread.
class Connections {
 public:
  // The number of Goodbye messages that this node has sent, by reason.
  using GoodbyeCounts = std::array<std::uint64_t, wire::goodbye_reasons>;
  // Figures about a member from its closed links, for status and metrics.
  struct PastLinks {
    std::uint64_t last_heard_us = 0;
    std::int64_t clock_skew_ms = 0;
    std::uint64_t sent_bytes = 0;
    std::uint64_t received_bytes = 0;
    std::uint64_t plain_bytes = 0;
    std::uint64_t compressed_bytes = 0;
    std::string zone;
  };

  Connections(const Config& config, const OwnStatus& own, LinkTable& links, PeerOutbox& outbox,
              const Members& members, CatchUp& catch_up, Channels& channels, Dialer& dialer,
              std::string refusal);

  // Adds the link of a new connection. Returns null if the connection is closed instead.
  [[nodiscard]] Link* open(const PeerConnected& input, Now now);
  void closed(const PeerClosed& input, Now now);
  void heard(PeerHeard input, Now now);
  void compressed(const PeerCompressed& input);
  // Sends a Goodbye and closes the link.
  void end(Link& link, wire::Goodbye::Reason reason, std::string detail, Now now);
  // Closes the link without a Goodbye, and dials again after the backoff.
  void disconnect(const Link& link, Now now);
  // Closes the link without a Goodbye, and leaves the backoff of its address as it is.
  void close(const Link& link);
  // Gives up an accepted connection that has not sent a Hello. False if there is none.
  [[nodiscard]] bool release(ConnectionId connection);
  void close_silent_links(Now now);
  void close_links_to_forgotten(Now now);
  void cut(const std::vector<std::uint64_t>& nodes);  // empty: all
  void heal(const std::vector<std::uint64_t>& nodes);
  // Closes all links, and accepts no new ones. `rescue` tells how to save the writes of this node.
  void refuse_for_good(const std::string& why,
                       const std::string& rescue = "`kvctl salvage MEMBER` gives them to a member");
  // True if `refused_for_good` has changed since the last call, and must be stored.
  [[nodiscard]] bool take_refusal_changed();
  // True if the node has not been heard for --away-limit.
  [[nodiscard]] bool exceeds_away_limit(std::uint64_t node, Now now) const;
  // The time until then. Empty if the node is connected, or there is no limit.
  [[nodiscard]] std::optional<std::uint64_t> until_away_limit_us(std::uint64_t node, Now now) const;
  // Null if no link to this member has ended since the start.
  [[nodiscard]] const PastLinks* past_links(std::uint64_t node) const;
  [[nodiscard]] const Partition& partition() const { return partition_; }
  [[nodiscard]] bool is_cut(std::uint64_t node) const { return partition_.is_cut(node); }
  // The reason why the other members refuse this node for good. Empty if they do not.
  [[nodiscard]] const std::string& refused_for_good() const { return refusal_; }
  [[nodiscard]] const GoodbyeCounts& goodbyes() const { return goodbyes_; }

 private:
  // Keeps the figures of the link in `past_links_`. Returns the next link.
  LinkTable::Iterator remove_link(LinkTable::Iterator it);
  [[nodiscard]] std::string silence(const Link& link, Now now);

  const Config& config_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  CatchUp& catch_up_;
  Channels& channels_;
  Dialer& dialer_;

  std::string refusal_;
  bool refusal_changed_ = false;
  Partition partition_;
  GoodbyeCounts goodbyes_{};
  std::map<std::uint64_t, PastLinks> past_links_;  // of members
};

}  // namespace starling::replica
