#include "server/replica/replication/puller.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

bool is_near_source(const Link* link) {
  return link->is_in_own_zone && link->ready && !mutant("zone_ignored");
}

}  // namespace

Puller::Puller(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
               PeerOutbox& outbox, const Membership& membership, Sealer& sealer,
               PeerAdmission& admission)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      membership_(membership),
      sealer_(sealer),
      admission_(admission) {}

void Puller::on_push(Link& link, wire::Push& message, Now now) {
  link.inflow.received_bytes += message.run.entries.size() * (mutant("received_twice") ? 2 : 1);
  if (!message.ack_may_wait) {
    link.inflow.ack_due = true;
  } else if (!link.inflow.late_ack_us) {
    constexpr std::uint64_t ack_delay_us = 5000;
    link.inflow.late_ack_us = now.monotonic_us + ack_delay_us;
  }
  outbox_.want_tick();
  if (message.has_format_2) {
    group_.note_format_2();
  }
  const Origin origin = message.run.origin;
  if (message.answers_pull) {
    has_answered(link, origin, now);
  }
  if (origin == group_.self()) {
    return;  // this node has all of its own entries
  }
  if (!sealer_.promises().allows({origin, message.run.last})) {
    return;  // this node has promised to accept no more of this origin (R8.1)
  }
  if (!group_.has_room(message.run.entries.size())) {
    return;  // pulled again once the disk has space (R2.4)
  }
  if (awaits_own_zone(now)) {
    return;  // a node with entries could no longer copy a whole state
  }
  const Admitted admitted = group_.admit(std::move(message.run), group_.stamp_ms(now));
  if (admitted.admission == Admission::stalled) {
    outbox_.report(Severity::error,
                   "entries from " + link.name + " are not accepted: " + admitted.problem);
    if (admitted.breaks_rule && origin.node == link.node) {
      admission_.expel(link.node, admitted.problem, now);
    }
    return;
  }
  // If the peer has more of a pulled origin, pull it at once. But wait if nothing in this answer
  // could be applied. Otherwise the same pull and the same answer would repeat for ever (scenario
  // pull_storm).
  const bool useful = admitted.admission == Admission::applied || mutant("pull_storm");
  if (message.answers_pull && useful && group_.applied().at(origin) < link.applied.at(origin)) {
    PullState& pull = pulls_[origin];
    pull.asked_us = 0;
    pull.lacking_since_us = 0;
    pull.is_answered = true;
    pull.last_applied = group_.applied().at(origin);
    next_search_us_ = 0;
  } else if (const auto pull = pulls_.find(origin); message.answers_pull && pull != pulls_.end()) {
    // The answer waits for entries of other origins. The peer may have ignored the pulls of those
    // origins while this answer was in flight. Restart the timeout of this pull, so that those
    // pulls are repeated first (seed 1121).
    pull->second.asked_us = now.monotonic_us;
    pull->second.is_answered = true;
  }
}

// The log of this peer begins too late. The next peer is asked at once.
void Puller::on_pull_nack(Link& link, const wire::PullNack& message, Now now) {
  has_answered(link, message.origin, now);
  const auto pull = pulls_.find(message.origin);
  if (pull != pulls_.end() && message.floor > group_.applied().at(message.origin)) {
    pull->second.refused.insert(link.connection);
    pull->second.asked_us = 0;
    pull->second.lacking_since_us = 0;
    next_search_us_ = 0;
    outbox_.want_tick();
  }
}

// Pulls missing entries from the peers that have them, in turn. A push gets the time to bring them
// first. Most missing entries are already on their way. So the search runs no more often than
// `pull_pause_us`, the shortest time after which anything is pulled.
void Puller::pull_missing(Now now) {
  if (mutant("no_pull") || own_.is_full || !group_.has_room(0) || awaits_own_zone(now)) {
    state_sources_.clear();
    return;  // new entries would be dropped
  }
  if (std::ranges::none_of(links_, [](const auto& one) { return one.second.inflow.may_offer; })) {
    state_sources_.clear();
    pulls_.clear();
    return;
  }
  if (now.monotonic_us < next_search_us_) {
    outbox_.wake_at(next_search_us_);
    return;
  }
  next_search_us_ = now.monotonic_us + pull_pause_us();
  state_sources_.clear();
  auto [sources, offered] = find_offers(now);
  if (const auto links = beyond_logs(offered); !links.empty()) {
    note_state_sources(links);
    return;
  }
  skip_waiting_origins(sources);
  // A peer may answer only the first of several pulls. So each round begins with another origin.
  // Otherwise the origin for which all others wait might never come (seed 3116).
  const auto first =
      std::next(sources.begin(),
                static_cast<std::ptrdiff_t>(sources.empty() ? 0 : pull_round_ % sources.size()));
  bool asked = false;
  for (auto source = first; source != sources.end(); ++source) {
    asked = pull(source->first, source->second, now) || asked;
  }
  for (auto source = sources.begin(); source != first; ++source) {
    asked = pull(source->first, source->second, now) || asked;
  }
  pull_round_ += asked ? 1 : 0;
}

std::vector<std::string> Puller::stalls() const {
  std::vector<std::string> found;
  for (const auto& [origin, problem] : group_.admission().stalled()) {
    const Dot next{origin, group_.applied().at(origin) + 1};
    if (std::ranges::any_of(links_, [&](const auto& link) {
          return link.second.greeted && link.second.applied.covers(next);
        })) {
      found.push_back("entries of node " + std::to_string(origin.node) +
                      " are not accepted: " + problem);
    }
  }
  return found;
}

// True while a new node with a zone gives the other members time to connect, because it has met
// data only in other zones (R6.5).
bool Puller::awaits_own_zone(Now now) {
  constexpr std::uint64_t timeout_us = 2 * second_us;
  if (config_.zone.empty() || own_.is_ready || !group_.applied().empty() ||
      mutant("first_member_is_source")) {
    return false;
  }
  const std::vector<const Link*> peers = links_.greeted();
  if (std::ranges::all_of(peers, &VersionVector::empty, &Link::applied) ||
      std::ranges::any_of(peers, is_near_source) || membership_.all_members_are_linked()) {
    return false;
  }
  zone_wait_end_us_ = zone_wait_end_us_.value_or(now.monotonic_us + timeout_us);
  const bool waits = now.monotonic_us < *zone_wait_end_us_;
  outbox_.wake_at(waits ? *zone_wait_end_us_ : UINT64_MAX);
  return waits;
}

Puller::Offers Puller::find_offers(Now now) {
  Offers offers;
  for (auto& [connection, link] : links_) {
    link.inflow.may_offer = link.inflow.may_offer && !link.applied.leq(group_.applied());
    if (!link.greeted || !link.inflow.may_offer) {
      continue;
    }
    for (const auto& c : link.applied.components()) {
      if (c.origin == group_.self() || group_.applied().covers({c.origin, c.n})) {
        continue;
      }
      offers.origins.insert(c.origin);
      if (sealer_.promises().allows({c.origin, c.n})) {
        offers.sources[c.origin].push_back(&link);
      } else if (!mutant("closed_for_good")) {
        sealer_.ask_for_more(link, c.origin, now);
      }
    }
  }
  return offers;
}

// Do not pull entries that would only end up in the hold buffer: later origins of a node whose
// earlier origin is incomplete, and runs that are already there.
// Exception: the earlier origin itself waits for dependencies. Then pull the later one as well,
// because it may have them. Two processes on copies of one data directory write such entries
// (scenario copied_directory).
void Puller::skip_waiting_origins(Sources& sources) {
  std::optional<std::uint64_t> lacking_node;
  std::set<Origin> in_buffer;  // the rest of an answer may be on its way, so its pull stays
  std::erase_if(sources, [&](const auto& source) {
    const Origin& origin = source.first;
    const bool later = lacking_node == origin.node;
    const bool is_held = group_.admission().held().holds(origin, group_.applied().at(origin) + 1);
    const auto pull = pulls_.find(origin);
    const bool must_retry = pull != pulls_.end() && pull->second.must_retry;
    const bool waits = is_held || (must_retry && !mutant("vain_pull_first"));
    if (!group_.admission().stalled().contains(origin) && (!waits || mutant("later_origin_last"))) {
      lacking_node = origin.node;
    }
    if (is_held) {
      in_buffer.insert(origin);
    }
    return later || is_held;
  });
  std::erase_if(pulls_, [&](const auto& pull) {
    return !sources.contains(pull.first) && !in_buffer.contains(pull.first);
  });
}

std::vector<Link*> Puller::beyond_logs(const std::set<Origin>& offered) {
  const VersionVector& applied = group_.applied();
  const auto with = [&](const VersionVector& seen) {
    std::vector<Link*> links;
    for (auto& [connection, link] : links_) {
      if (link.greeted && seen.leq(link.applied)) {
        links.push_back(&link);
      }
    }
    return links;
  };
  // An empty node takes over the state of a peer that has seals. The V of that peer no longer names
  // the sealed origins, so their entries cannot be pulled.
  if (applied.empty()) {
    auto links = with(applied);
    std::erase_if(links, [](const Link* link) { return link->applied.seals().empty(); });
    return links;
  }
  for (const auto& [origin, seen] : group_.admission().awaited()) {
    const bool comes = std::ranges::any_of(seen.components(), [&](const auto& c) {
      return !applied.covers({c.origin, c.n}) && offered.contains(c.origin);
    });
    if (!comes && !seen.leq(applied)) {
      if (auto links = with(seen); !links.empty()) {
        return links;
      }
    }
  }
  return {};
}

// Pulls from one of `links`, which all have more of this origin. Returns true if a pull was sent.
bool Puller::pull(const Origin& origin, std::vector<Link*>& links, Now now) {
  const std::uint64_t n = group_.applied().at(origin);
  PullState& pull = note_progress(origin, links, now);
  const auto has_refused = [&](const Link* link) {
    return pull.refused.contains(link->connection) || link->inflow.floor.at(origin) > n;
  };
  if (std::ranges::all_of(links, has_refused)) {
    note_state_sources(links);
    return false;
  }
  std::erase_if(links, has_refused);
  if (const std::uint64_t due_us = pull_due_us(origin, pull, links); now.monotonic_us < due_us) {
    outbox_.wake_at(due_us);
    return false;
  }
  // On a slow link, a second answer would only queue up behind the first (scenario
  // pull_over_narrow_link).
  std::erase_if(links, [&](const Link* link) {
    const auto awaited = pull.awaited_us.find(link->connection);
    return awaited != pull.awaited_us.end() &&
           link->timing.round_trip.is_under_way(awaited->second) && !mutant("pull_repeated_early");
  });
  if (links.empty()) {
    return false;  // the next message of one of them brings a tick
  }
  if (const auto silent = links_.find(pull.asked); silent != links_.end()) {
    silent->second.inflow.breaker.missed(now.monotonic_us);
  }
  pull.must_retry = pull.asked_us != 0;
  pull.is_answered = false;
  pull.asked_us = now.monotonic_us;
  outbox_.wake_at(pull.asked_us + pull_timeout_us());
  ask(origin, pull, links, now);
  return true;
}

// True if the peer is the writer of the origin, and will bring its next entry. It repeats a push
// only after a second, so this node does not wait for a dropped run.
bool Puller::pushes_next(const Link& link, const Origin& origin) const {
  return link.origin == origin &&
         !group_.admission().held().has_dropped(origin, group_.applied().at(origin) + 1);
}

// Returns the state of the pull, updated for the entries that have arrived since the last search.
Puller::PullState& Puller::note_progress(const Origin& origin, const std::vector<Link*>& links,
                                         Now now) {
  const std::uint64_t n = group_.applied().at(origin);
  const bool fresh = !pulls_.contains(origin);
  PullState& pull = pulls_[origin];
  const bool is_due = can_use_more(origin, pull);
  if (fresh || n != pull.last_applied) {
    pull.refused.clear();
    // Entries of this origin are arriving. Restart the timeout, because another pull would bring
    // the same bytes twice.
    (pull.asked_us != 0 ? pull.asked_us : pull.lacking_since_us) = now.monotonic_us;
    pull.must_retry = false;
    for (const Link* link : links) {
      if (pushes_next(*link, origin)) {  // its push may be on the link
        pull.awaited_us[link->connection] = now.monotonic_us;
      }
    }
  }
  if (is_due) {
    pull.asked_us = 0;
    pull.lacking_since_us = 0;
  }
  pull.last_applied = n;
  return pull;
}

// A connected process pushes its own entries, so the push gets time. Nobody pushes the entries of
// other origins, so they are pulled sooner. A second pull waits for the timeout of the first.
std::uint64_t Puller::pull_due_us(const Origin& origin, const PullState& pull,
                                  const std::vector<Link*>& links) const {
  const bool is_pushed =
      std::ranges::any_of(links, [&](const Link* link) { return pushes_next(*link, origin); });
  const std::uint64_t wait_us = is_pushed ? 2 * heartbeat_us(config_) : pull_pause_us();
  return std::max(pull.lacking_since_us == 0 ? 0 : pull.lacking_since_us + wait_us,
                  pull.asked_us == 0 ? 0 : pull.asked_us + pull_timeout_us());
}

// True if the last answer is complete, and another one would be of use now: the node has applied
// the part that it could hold, or has got the dependencies of the part that it dropped.
bool Puller::can_use_more(const Origin& origin, const PullState& pull) const {
  if (!pull.is_answered || mutant("pull_awaits_timeout")) {
    return false;
  }
  const auto awaited = group_.admission().awaited().find(origin);
  return awaited != group_.admission().awaited().end()
             ? awaited->second.leq(group_.applied())
             : group_.applied().at(origin) != pull.last_applied;
}

// Asks a peer that answers in time, if there is one, and first one of the own zone. The other peers
// cost no time then: one that is due for a probe gets the same pull in addition.
void Puller::ask(const Origin& origin, PullState& pull, const std::vector<Link*>& links, Now now) {
  const std::uint64_t n = group_.applied().at(origin);
  const auto send_pull = [&](Link& link) {
    if (link.inflow.breaker.wants_probe(now.monotonic_us)) {
      link.inflow.breaker.probe(now.monotonic_us, pull_timeout_us());
    }
    pull.awaited_us[link.connection] = now.monotonic_us;
    outbox_.send(link.connection, wire::Pull{origin, n, link.applied.at(origin)});
  };
  std::vector<Link*> quick = links;
  if (!mutant("breaker_ignored")) {
    std::erase_if(quick, [](Link* link) { return !link->inflow.breaker.is_closed(); });
  }
  if (!pull.must_retry && std::ranges::any_of(quick, is_near_source)) {
    std::erase_if(quick, std::not_fn(is_near_source));
  }
  const std::vector<Link*>& candidates = quick.empty() ? links : quick;
  Link& chosen = *candidates[pull.next_peer++ % candidates.size()];
  pull.asked = chosen.connection;
  send_pull(chosen);
  for (Link* link : links) {
    if (link != &chosen && link->inflow.breaker.wants_probe(now.monotonic_us)) {
      send_pull(*link);
    }
  }
}

void Puller::has_answered(Link& link, const Origin& origin, Now now) {
  link.inflow.breaker.answered(now.monotonic_us);
  const auto pull = pulls_.find(origin);
  if (pull == pulls_.end()) {
    return;
  }
  pull->second.awaited_us.erase(link.connection);
  if (pull->second.asked == link.connection) {
    pull->second.asked = 0;
  }
}

void Puller::note_state_sources(const std::vector<Link*>& links) {
  std::vector<const Link*> sources(links.begin(), links.end());
  std::ranges::stable_sort(sources, std::ranges::greater(), [&](const Link* link) {
    return std::pair(is_near_source(link), missing_ops(link->applied, group_.applied()));
  });
  state_sources_.clear();
  for (const Link* link : sources) {
    state_sources_.push_back(link->node);
  }
}

}  // namespace starling::replica
