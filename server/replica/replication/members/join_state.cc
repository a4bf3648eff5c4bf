#include "server/replica/replication/members/join_state.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling::replica {

std::uint64_t hash_of_join(const Config& config) {
  std::uint64_t hash = 0;
  for (const std::string& address : config.join) {
    hash ^= roll_hash(0, address);
  }
  return hash;
}

JoinState::JoinState(const Group& group, const Config& config, const OwnStatus& own,
                     const LinkTable& links, PeerOutbox& outbox, const Membership& membership,
                     const Dialer& dialer, bool joined, bool join_is_used)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      membership_(membership),
      dialer_(dialer),
      joined_(joined),
      join_is_used_(join_is_used) {}

// The goal is the data of the first ready member that has any. That member may lose its disk, and
// with it entries that nobody else has. So it is as good to have all that a ready member has now.
void JoinState::consider_goal(const Link& link) {
  const VersionVector& applied = group_.applied();
  if (!joined_ && link.ready && !link.applied.empty() &&
      (!goal_ || (!goal_->leq(applied) && link.applied.leq(applied)))) {
    goal_ = link.applied;
  }
}

void JoinState::restart() {
  joined_ = false;
  unsaved_fact_ = "";
  goal_.reset();
}

// A later start serves at once only if V still covers the goal, because a power cut may have
// removed entries that were not synced (scenario joiner_loses_power).
std::optional<std::string> JoinState::update(Now now) {
  if (!joined_ && begins_cluster(now)) {
    goal_.emplace();
  }
  if (!joined_ && goal_ && goal_->leq(group_.applied())) {
    joined_ = true;
    join_is_used_ = !goal_->empty();
    put_version_vector(unsaved_fact_.emplace(), *goal_);
    put_be(*unsaved_fact_, join_is_used_ ? hash_of_join(config_) : 0);
    outbox_.report(Severity::info, "caught up with the member it joined: ready");
  }
  return std::exchange(unsaved_fact_, std::nullopt);
}

// True if neither this node nor a peer has data.
bool JoinState::knows_no_data() const {
  return group_.applied().empty() && goal_.value_or(VersionVector()).empty() &&
         std::ranges::all_of(links_, [](const auto& one) { return one.second.applied.empty(); });
}

// Empty nodes begin a cluster only after they have looked for one with data: at every address of
// --join, and at the members that they have heard of.
bool JoinState::begins_cluster(Now now) const {
  const std::vector<const Link*> peers = links_.greeted();
  if (goal_ || peers.empty() ||
      !std::ranges::all_of(peers, &VersionVector::empty, &Link::applied)) {
    return false;
  }
  const bool is_looking =
      now.monotonic_us < own_.first_tick_us + redial_us / 2 && dialer_.has_first_attempt();
  return (!is_looking &&
          (std::ranges::any_of(peers, &Link::ready) || membership_.all_members_are_linked())) ||
         mutant("empty_pair_serves");
}

}  // namespace starling::replica
