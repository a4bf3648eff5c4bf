#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "crdt/version_vector.h"
#include "server/replica/replication/peer_breaker.h"
#include "wire/messages.h"
#include "wire/shard/fitness.h"

namespace starling::replica {

// Another member, as health, status and metrics show it.
struct PeerView {
  struct Heard {
    std::uint64_t ms_ago = 0;
    std::int64_t clock_skew_ms = 0;  // at that time
  };
  // The time for which one side has lacked writes of the other without applying any of them.
  struct Stall {
    std::uint64_t inbound_ms = 0;   // this node lacks them
    std::uint64_t outbound_ms = 0;  // the member lacks them
    [[nodiscard]] std::uint64_t longest_ms() const { return std::max(inbound_ms, outbound_ms); }
  };
  std::uint64_t node = 0;
  std::string name;
  std::string address;
  std::string zone;          // empty: it has none, or has not been connected since the start
  std::string resp_address;  // for Redis clients; empty: there is none, or the member is away
  bool ready = false;        // serves clients
  Fitness fitness = Fitness::not_serving;
  bool connected = false;
  bool is_voter = false;              // of strong keys
  bool cut = false;                   // disconnected by `kvctl partition`
  Breaker breaker = Breaker::closed;  // open: it answers too late, and other members are asked
  std::string dial_problem;           // if not connected: why the last attempt failed
  std::string sign_of_life;           // if not connected: why it may run all the same
  std::uint64_t behind_ops = 0;       // ops that this node has and the member lacks
  std::uint64_t ahead_ops = 0;        // ops that the member has and this node lacks
  VersionVector applied;              // if connected: its V, as last reported
  // The nodes to which it is connected. Empty: unknown, because it is away or older than 0.3.0.
  std::vector<std::uint64_t> linked;
  Stall stall;
  std::optional<wire::Resources> resources;  // empty: it is away, or older than 0.4.0
  // If not connected: the min time until --away-limit removes it. Empty: this node would not do so.
  std::optional<std::uint64_t> removal_in_ms;
  std::optional<Heard> heard;                  // the last message; empty: none since the start
  std::optional<std::uint64_t> round_trip_us;  // empty: no echo came on this connection
  // Entries in Push messages, including answers to pulls, since this process started.
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
  std::uint64_t bytes_under_way = 0;  // sent and not acknowledged yet
  bool is_compressed = false;         // its present link
  // All messages to it over compressed links, since this process started.
  std::uint64_t bytes_before_compression = 0;
  std::uint64_t bytes_after_compression = 0;
  // Bytes of log after the entries that the member has on its disk. They are kept while it is away.
  std::uint64_t log_bytes = 0;
  bool below_log = false;  // the log lacks entries for it: it gets a state transfer
  // Bytes of counter tombstones that are kept because the member is away, as of the latest digest
  // (`kvctl status`).
  std::uint64_t tombstone_bytes = 0;
};

// A node that misses most members cannot know whether they still hear each other.
[[nodiscard]] inline bool may_forget(const PeerView& peer, const std::vector<PeerView>& peers) {
  const auto missed = std::ranges::count(peers, false, &PeerView::connected);
  const bool misses_most = missed > 1 && 2 * missed > std::ssize(peers);
  return !peer.connected && !peer.cut && peer.sign_of_life.empty() && !misses_most &&
         !peer.is_voter;
}

}  // namespace starling::replica
