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
                     const std::optional<std::string>& fact)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      dialer_(dialer),
      joined_(joined),
      has_restarted_(fact && fact->empty()) {
  for (const wire::Member& member : members.all()) {
    companions_.insert(member.node);
  }
  ByteReader in(fact ? std::string_view(*fact) : std::string_view());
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
  const auto is_companion = [&](std::uint64_t node) { return companions_.contains(node); };
  if (applied.empty() && link.applied.empty()) {
    companions_.insert(link.node);
  } else if (applied.empty() && joined_ && !mutant("empty_node_serves") &&
             !std::ranges::all_of(writers_in(link.applied), is_companion)) {
    restart(link);
  }
  if (!joined_ && link.ready && !link.applied.empty() &&
      (!goal_ || (!goal_->leq(applied) && link.applied.leq(applied)))) {
    goal_ = link.applied;
  }
}

// Empty nodes may have begun a cluster because they have lost their disks. The data of the old
// cluster then has writers that they do not know.
void JoinState::restart(const Link& link) {
  joined_ = false;
  has_restarted_ = true;
  unsaved_fact_ = "";
  goal_.reset();
  outbox_.report(Severity::warning,
                 "this node serves no clients until it has the data: it is "
                 "empty, and has met the cluster of " +
                     link.name);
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
    used_.resize(config_.join.size());
    std::ranges::transform(config_.join, used_.begin(), hash_of_address);
    save();
    outbox_.report(Severity::info, "caught up with the member it joined: ready");
  }
  if (joined_ && (checked_members_ != members_.hash() || now.monotonic_us >= next_check_us_)) {
    checked_members_ = members_.hash();
    next_check_us_ = now.monotonic_us + second_us;
    note_used_addresses();
  }
  return std::exchange(unsaved_fact_, std::nullopt);
}

void JoinState::note_used_addresses() {
  for (const std::string& address : config_.join) {
    if (!is_used(address) &&
        (dialer_.has_led_to_cluster(address) ||
         std::ranges::count(members_.all(), address, &wire::Member::peer_address) > 0)) {
      used_.push_back(hash_of_address(address));
      save();
    }
  }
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
  if (goal_ || has_restarted_ || peers.empty() ||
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
