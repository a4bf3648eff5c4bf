#include "server/replica/replication/members/join_state.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling::replica {

namespace {

std::uint64_t hash_of_address(const std::string& address) { return roll_hash(0, address); }

}  // namespace

JoinState::JoinState(const Group& group, const Config& config, const OwnStatus& own,
                     const LinkTable& links, PeerOutbox& outbox, const Members& members,
                     const Membership& membership, const Dialer& dialer, bool joined,
                     std::string_view fact)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      dialer_(dialer),
      joined_(joined) {
  ByteReader in(fact);
  reached_goal_ = read_version_vector(in);
  for (auto hash = in.be<std::uint64_t>(); in.ok(); hash = in.be<std::uint64_t>()) {
    const auto is_listed = [&](const std::string& one) { return hash_of_address(one) == hash; };
    if (std::ranges::any_of(config_.join, is_listed)) {
      used_.push_back(hash);
    }
  }
}

bool JoinState::is_used(const std::string& address) const {
  return std::ranges::count(used_, hash_of_address(address)) > 0;
}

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
    reached_goal_ = *goal_;
    if (!goal_->empty()) {
      used_.resize(config_.join.size());
      std::ranges::transform(config_.join, used_.begin(), hash_of_address);
    }
    save();
    outbox_.report(Severity::info, "caught up with the member it joined: ready");
  }
  if (joined_ && (checked_members_ != members_.hash() || now.monotonic_us >= next_check_us_)) {
    checked_members_ = members_.hash();
    next_check_us_ = now.monotonic_us + second_us;
    follow_members();
  }
  return std::exchange(unsaved_fact_, std::nullopt);
}

// Of two wiped nodes that have begun a cluster, one may hear of the old cluster only from the
// other. It then learns of the member that it has replaced.
void JoinState::follow_members() {
  if (reached_goal_.empty() && others_at_own_address() > others_at_start_ &&
      !mutant("second_wiped_node_serves")) {
    others_at_start_ = others_at_own_address();
    restart();
    outbox_.report(Severity::warning,
                   "this node serves no clients until it has the data: it was started with an "
                   "empty directory, and has the address of an older member");
    return;
  }
  for (const std::string& address : config_.join) {
    if (!is_used(address) &&
        (dialer_.has_led_to_member(address) ||
         std::ranges::count(members_.all(), address, &wire::Member::peer_address) > 0)) {
      used_.push_back(hash_of_address(address));
      save();
    }
  }
}

std::size_t JoinState::others_at_own_address() const {
  return static_cast<std::size_t>(std::ranges::count_if(members_.all(), [&](const auto& member) {
    return member.node != own_.node && member.state == wire::MemberState::active &&
           !member.peer_address.empty() && member.peer_address == config_.peer_address;
  }));
}

void JoinState::save() {
  put_version_vector(unsaved_fact_.emplace(), reached_goal_);
  for (const std::uint64_t hash : used_) {
    put_be(*unsaved_fact_, hash);
  }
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
