// The connections to peers, and the state of each.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "crdt/version_vector.h"
#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/replication/catch_up.h"
#include "server/replica/replication/channels.h"
#include "server/replica/replication/peer_breaker.h"
#include "server/replica/replication/peer_clock.h"
#include "server/replica/replication/peer_effects.h"
#include "server/replica/replication/push_pace.h"
#include "server/replica/replication/round_trip.h"
#include "server/replica/replication/stall_timer.h"

namespace starling::replica {

// One connection to a peer. Nothing in it survives the connection: the next one begins with a new
// Hello.
struct Link {
  // The state of this node in its latest messages on this link. A change is sent at once.
  struct Announced {
    std::uint64_t heartbeat_us = 0;  // when the last Heartbeat was sent
    std::uint64_t members_us = 0;    // when the last MemberFacts were sent
    wire::KeyRows key_rows = wire::KeyRows::off;
    wire::ShardTag shard;
    wire::Standing standing;
    std::optional<wire::Resources> resources;  // a change waits for the next heartbeat
    std::size_t linked = 0;                    // the number of our links
    std::uint64_t clocks = 0;                  // the revision of our deadline clocks
    wire::Usage::Bound bound;
  };
  // Entries to the peer (Pusher).
  struct Outflow {
    std::uint64_t cursor = 0;     // all own ops up to here were sent
    std::uint64_t confirmed = 0;  // the last own op that the peer has applied
    std::uint64_t cursor_moved_us = 0;
    PushPace pace;
    std::uint64_t sent_bytes = 0;
    std::uint64_t acknowledged_bytes = 0;
    std::uint64_t plain_bytes = 0;  // of all messages that the shell has compressed
    std::uint64_t compressed_bytes = 0;
    std::uint64_t credit = 0;
    std::uint64_t next_bytes = 0;  // size of the next run, if the credit was too small for it
    // The cursor behind which the log no longer has entries. The peer pulls them and gets a
    // PullNack.
    std::optional<std::uint64_t> below_floor;
    // Since when entries wait for credit without an acknowledgement. 0: none wait.
    std::uint64_t blocked_since_us = 0;
    StallTimer stall;
  };
  // Entries and published messages from the peer (Puller).
  struct Inflow {
    std::uint64_t received_bytes = 0;
    std::uint64_t granted = 0;  // the credit that the peer has last been given
    bool ack_due = false;
    std::optional<std::uint64_t> late_ack_us;  // when to acknowledge pushes whose Ack may wait
    bool may_offer = true;                     // `applied` may cover ops that this node lacks
    VersionVector floor;  // ops up to here were not in the log of the peer when it connected
    PeerBreaker breaker;  // for pulls
    StallTimer stall;
    MessageReceiver messages;
  };
  struct Timing {
    std::uint64_t opened_us = 0;
    std::uint64_t last_heard_us = 0;
    std::int64_t clock_skew_ms = 0;
    PeerClock wall_clock;
    PeerClock deadline_clock;
    RoundTrip round_trip;
    SendTimes send_times;
  };
  // Key eviction (UsageExchange). The numbers are bytes of reports.
  struct Usage {
    wire::Usage::Bound bound;  // of the peer, which sends it before its first heartbeat
    std::uint64_t sent = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t received = 0;
    std::uint64_t confirmed = 0;  // `received` in our last message
  };
  // A report of the peer on the ended origins of one node (Sealer).
  struct SealReport {
    std::uint64_t asked_us = 0;
    std::uint64_t heard_us = 0;
    wire::Closed report;
  };
  // The features of the program of the peer, and the format of its disk (MemberFeatures).
  struct Features {
    std::uint32_t level = 0;
    bool has_strong_keys = false;
    wire::KeyRows key_rows = wire::KeyRows::off;
  };

  ConnectionId connection = 0;
  bool outbound = false;
  std::string dialed;  // the address, if outbound
  // The Hello of a stranger that has dialled, until its next message shows that it accepts this
  // node. So a node never becomes a member of a cluster that it refuses (R8.4).
  std::optional<wire::Hello> offer;
  bool greeted = false;  // the Hello of the peer was accepted
  bool has_heartbeat = false;
  bool is_in_own_zone = false;  // false, too, if a side has no zone
  bool is_compressed = false;

  // The peer, as it has last reported.
  std::uint64_t node = 0;
  std::string name;
  Origin origin;
  std::string resp_address;
  std::string zone;
  bool ready = false;
  Features features;
  wire::ShardTag shard;
  std::optional<wire::Standing> standing;  // empty before its first heartbeat, and before 0.4.0
  std::vector<std::uint64_t> linked;       // the nodes to which it is connected
  std::optional<wire::Resources> resources;
  std::uint64_t members_hash = 0;
  VersionVector applied;  // V
  VersionVector durable;  // D

  Announced announced;
  Outflow outflow;
  Inflow inflow;
  Timing timing;
  Usage usage;
  std::map<std::uint64_t, SealReport> seal_reports;  // by node id

  // Bytes of entries in flight: sent and not acknowledged yet.
  [[nodiscard]] std::uint64_t in_flight() const {
    return outflow.sent_bytes - std::min(outflow.sent_bytes, outflow.acknowledged_bytes);
  }
};

// The links of this node, by connection. A peer can have two for a moment. Only Connections adds
// and removes links.
// Runs on: main thread.
class LinkTable {
 public:
  using Iterator = std::map<ConnectionId, Link>::iterator;

  Link& add(ConnectionId connection) {
    Link& link = links_[connection];
    link.connection = connection;
    return link;
  }
  Iterator erase(Iterator it) { return links_.erase(it); }

  [[nodiscard]] Iterator begin() { return links_.begin(); }
  [[nodiscard]] Iterator end() { return links_.end(); }
  [[nodiscard]] auto begin() const { return links_.begin(); }
  [[nodiscard]] auto end() const { return links_.end(); }
  [[nodiscard]] Iterator find(ConnectionId connection) { return links_.find(connection); }
  [[nodiscard]] Link& at(ConnectionId connection) { return links_.at(connection); }
  [[nodiscard]] bool contains(ConnectionId connection) const { return links_.contains(connection); }
  [[nodiscard]] std::size_t size() const { return links_.size(); }
  [[nodiscard]] bool empty() const { return links_.empty(); }

  // The links whose Hello was accepted.
  [[nodiscard]] std::vector<const Link*> greeted() const {
    std::vector<const Link*> links;
    for (const auto& [connection, link] : links_) {
      if (link.greeted) {
        links.push_back(&link);
      }
    }
    return links;
  }
  // A greeted link to the node; null if there is none.
  [[nodiscard]] const Link* to(std::uint64_t node) const {
    const auto found = std::ranges::find_if(
        links_, [&](const auto& link) { return link.second.greeted && link.second.node == node; });
    return found == links_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] bool has_link_to(std::uint64_t node) const { return to(node) != nullptr; }
  // The name of the peer; empty if the connection has ended.
  [[nodiscard]] std::string name_of(ConnectionId connection) const {
    const auto link = links_.find(connection);
    return link == links_.end() ? std::string() : link->second.name;
  }

 private:
  std::map<ConnectionId, Link> links_;
};

// The state of this node that all parts of replication read. Only Replicator changes it.
struct OwnStatus {
  std::uint64_t node = 0;
  std::uint64_t window = 0;  // the maximum bytes of entries in flight to or from a peer
  std::uint64_t first_tick_us = UINT64_MAX;
  bool is_ready = false;  // it serves clients
  bool is_full = false;   // memory is full or peers are paused: it accepts no entries
  bool is_stopping = false;
  std::optional<wire::Resources> resources{};  // empty until the shell has measured them
};

[[nodiscard]] inline std::uint64_t heartbeat_us(const Config& config) {
  return static_cast<std::uint64_t>(config.heartbeat_interval.count()) * 1000;
}

// The number of ops that `from` covers and `in` does not.
[[nodiscard]] inline std::uint64_t missing_ops(const VersionVector& from, const VersionVector& in) {
  std::uint64_t missing = 0;
  auto known = in.components().begin();
  for (const auto& c : from.components()) {
    while (known != in.components().end() && known->origin < c.origin) {
      ++known;
    }
    const bool both = known != in.components().end() && known->origin == c.origin;
    const std::uint64_t n = both ? known->n : 0;
    if (n < c.n && !in.sealed(c.origin)) {
      missing += c.n - n;
    }
  }
  return missing;
}

}  // namespace starling::replica
