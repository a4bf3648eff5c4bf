#include "server/replica/fitness_monitor.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t max_probe_us = 2 * second_us;
constexpr std::uint64_t max_tick_gap_us = 2 * second_us;  // ticks come once a second at least
constexpr std::uint64_t max_election_us = 2 * second_us;
constexpr std::uint64_t max_disk_wait_us = 5 * second_us;

}  // namespace

void FitnessMonitor::update(const Effects& effects, std::uint64_t without_leader_us, Now now) {
  lacks_leader_ = without_leader_us >= max_election_us && !mutant("fit_without_leader");
  const std::uint64_t passed_us = now.monotonic_us - std::exchange(updated_us_, now.monotonic_us);
  if (passed_us > max_tick_gap_us && !mutant("pause_unnoticed")) {
    probing_since_us_ = now.monotonic_us;
  }
  if (probing_since_us_ && has_probed(now)) {
    probing_since_us_.reset();
  }
  has_caught_up_ =
      has_caught_up_ || (!probing_since_us_ && readiness_.joined() && member_ahead(now) == nullptr);
  watch_disk(effects, std::min(passed_us, second_us), now);
}

// A fit member has the writes of those that it hears, so its report is enough.
bool FitnessMonitor::has_probed(Now now) const {
  const std::uint64_t since_us = *probing_since_us_;
  bool has_tried_all = true;
  for (const wire::Member& member : replicator_.members().all()) {
    if (member.node == group_.self().node || member.state != wire::MemberState::active) {
      continue;
    }
    const Link* const link = replicator_.link_to(member.node);
    const bool is_heard =
        link != nullptr && link->has_heartbeat && link->timing.send_times.latest_us() >= since_us;
    if (is_heard && of(*link, now) == Fitness::fit) {
      return true;
    }
    has_tried_all &=
        is_heard || (link == nullptr && replicator_.dialer().has_failed_to_reach(member, since_us));
  }
  return has_tried_all || now.monotonic_us >= since_us + max_probe_us || mutant("fit_at_start");
}

bool FitnessMonitor::is_probing(Now now) const {
  return replicator_.members().size() > 1 &&
         (probing_since_us_ || now.monotonic_us > updated_us_ + max_tick_gap_us);
}

void FitnessMonitor::synced(std::uint64_t position) { synced_ = std::max(synced_, position); }

// A disk that needs a little too long for each sync stays stalled between two of them.
void FitnessMonitor::watch_disk(const Effects& effects, std::uint64_t passed_us, Now now) {
  if (effects.sync_soon) {
    requested_ = group_.log_position();
  } else if (effects.checkpoint != nullptr) {
    requested_ = std::max(requested_, effects.checkpoint->position());
  }
  const std::uint64_t due = config_.sync == SyncMode::everysec ? group_.log_position() : requested_;
  if (synced_ >= std::min(awaited_, due)) {
    awaited_ = due;
    sync_wait_us_ = 0;
  } else {
    sync_wait_us_ += passed_us;
  }
  memory_wait_us_ = group_.full() ? memory_wait_us_ + passed_us : 0;
  if (std::max(sync_wait_us_, memory_wait_us_) >= max_disk_wait_us && !mutant("hung_disk_is_fit")) {
    stalled_until_us_ = now.monotonic_us + max_disk_wait_us + second_us;
  }
}

// Entries that this node refuses never arrive. If they counted, one member with such entries would
// be the only fit one.
const Link* FitnessMonitor::member_ahead(Now now) const {
  for (const Link* link : replicator_.links()) {
    const bool lags = link->has_heartbeat ? replicator_.catch_up().lags(link->node)
                                          : !link->applied.leq(group_.applied());
    if (lags && !is_silent(link->timing.last_heard_us, now) && !mutant("lag_is_fit")) {
      return replicator_.puller().stalls().empty() ? link : nullptr;
    }
  }
  return nullptr;
}

Fitness FitnessMonitor::own(Now now) const {
  const ServedSlots* const served = group_.shard().served();
  if (readiness_.cannot_serve() || store_.known_damage().any() ||
      (served != nullptr && served->slots.empty())) {
    return Fitness::not_serving;
  }
  if (config_.certificate_ends_ms > 0 && now.unix_ms > config_.certificate_ends_ms &&
      !mutant("expired_certificate_is_fit")) {
    return Fitness::certificate_expired;
  }
  if ((!store_.has_room_to_grow(0) && !mutant("full_disk_is_fit")) || is_disk_stalled(now) ||
      !checkpoints_.failure().empty() || checkpoints_.started_full()) {
    return Fitness::cannot_store;
  }
  const bool is_behind = is_probing(now) || lacks_leader_ || member_ahead(now) != nullptr;
  return is_behind ? Fitness::behind : Fitness::fit;
}

// A node before 0.4.0 is fit when it is ready.
Fitness FitnessMonitor::of(const Link& link, Now now) const {
  const Fitness told = link.standing        ? link.standing->fitness
                       : !link.ready        ? Fitness::not_serving
                       : link.has_heartbeat ? Fitness::fit
                                            : Fitness::behind;
  return is_silent(link.timing.last_heard_us, now) ? std::max(told, Fitness::silent) : told;
}

// Three of the five seconds after which the link is closed: clients need time to follow.
bool FitnessMonitor::is_silent(std::uint64_t heard_us, Now now) const {
  return now.monotonic_us >
         heard_us + static_cast<std::uint64_t>(config_.peer_timeout.count()) * 1000 * 3 / 5;
}

bool FitnessMonitor::hears_fit_member(Now now) const {
  return std::ranges::any_of(replicator_.links(), [&](const Link* link) {
    return of(*link, now) == Fitness::fit &&
           (!link->resp_address.empty() || config_.resp_address.empty());
  });
}

}  // namespace starling::replica
