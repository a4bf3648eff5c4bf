// Incoming entries: receives pushes, and pulls entries that nobody pushes. If no log has the
// missing entries, finds peers for a state transfer (R7.1).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/replica/base/config.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/members/peer_admission.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/replication/seals/sealer.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Passes pushed runs to the group, and keeps the state of the pull of each incomplete origin.
// Invariant: an origin has one pull at a time. It is repeated only after an answer, a PullNack or
// its timeout.
// Runs on: main thread.
class Puller {
 public:
  Puller(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
         PeerOutbox& outbox, const Membership& membership, Sealer& sealer,
         PeerAdmission& admission);

  void on_push(Link& link, wire::Push& message, Now now);
  void on_pull_nack(Link& link, const wire::PullNack& message, Now now);
  void pull_missing(Now now);
  // Entries that a connected peer has and that this node does not accept, as sentences for people.
  [[nodiscard]] std::vector<std::string> stalls() const;
  // Connected nodes that have entries which this node lacks and no log can supply. Ready nodes of
  // the own zone come first, then those with the most such entries. Empty while some log may still
  // have them.
  [[nodiscard]] const std::vector<std::uint64_t>& state_sources() const { return state_sources_; }

 private:
  struct PullState {
    std::uint64_t lacking_since_us = 0;
    std::uint64_t asked_us = 0;
    std::uint64_t last_applied = 0;
    std::size_t next_peer = 0;       // counts the pulls, which go to the peers in rotation
    ConnectionId asked = 0;          // the last one, until it has answered
    bool must_retry = false;         // the last pull has brought nothing
    bool is_answered = false;        // its answer is complete
    std::set<ConnectionId> refused;  // peers whose logs begin too late
    // Peers that may be sending the entries, and since when: a pull has no answer yet, or the peer
    // pushes them.
    std::map<ConnectionId, std::uint64_t> awaited_us;
  };
  using Sources = std::map<Origin, std::vector<Link*>>;  // the peers that have more of an origin
  struct Offers {
    Sources sources;           // without the origins whose entries a promise forbids
    std::set<Origin> origins;  // with them
  };

  // The shortest time from the discovery of a missing entry to its pull, because a push may already
  // bring it.
  [[nodiscard]] std::uint64_t pull_pause_us() const { return heartbeat_us(config_) / 10; }
  [[nodiscard]] std::uint64_t pull_timeout_us() const { return 4 * heartbeat_us(config_); }
  [[nodiscard]] bool awaits_own_zone(Now now);
  [[nodiscard]] Offers find_offers(Now now);
  void skip_waiting_origins(Sources& sources);
  // Links to peers that have ops which no log can supply, because their origins were sealed before
  // this node came.
  [[nodiscard]] std::vector<Link*> beyond_logs(const std::set<Origin>& offered);
  bool pull(const Origin& origin, std::vector<Link*>& links, Now now);
  [[nodiscard]] bool pushes_next(const Link& link, const Origin& origin) const;
  PullState& note_progress(const Origin& origin, const std::vector<Link*>& links, Now now);
  [[nodiscard]] std::uint64_t pull_due_us(const Origin& origin, const PullState& pull,
                                          const std::vector<Link*>& links) const;
  [[nodiscard]] bool can_use_more(const Origin& origin, const PullState& pull) const;
  void ask(const Origin& origin, PullState& pull, const std::vector<Link*>& links, Now now);
  void has_answered(Link& link, const Origin& origin, Now now);
  void note_state_sources(const std::vector<Link*>& links);

  Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Membership& membership_;
  Sealer& sealer_;
  PeerAdmission& admission_;

  std::map<Origin, PullState> pulls_;
  std::size_t pull_round_ = 0;  // decides which origin is pulled first
  std::uint64_t next_search_us_ = 0;
  std::optional<std::uint64_t> zone_wait_end_us_;  // set when a new node first meets data
  std::vector<std::uint64_t> state_sources_;
};

}  // namespace starling::replica
