// Which nodes become members, and when a new node may serve (R5.7, R8.4, decision 0074).
#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {
namespace {

bool has_batches(const VersionVector& applied) {
  return applied.sealed_epoch(strong_node) > 0 ||
         std::ranges::any_of(applied.components(), is_strong, &VersionVector::Component::origin);
}

bool lists_address(const std::vector<wire::Member>& members, const std::string& address) {
  return !address.empty() && std::ranges::count(members, address, &wire::Member::peer_address) > 0;
}

std::string address_of_sender(const wire::Hello& hello) {
  const auto sender = std::ranges::find(hello.members, hello.node, &wire::Member::node);
  return sender != hello.members.end() ? sender->peer_address : "";
}

// True if the sender has an active member at this address that is not `node`.
bool lists_other_node_at(const wire::Hello& hello, const std::string& address, std::uint64_t node) {
  return !address.empty() && std::ranges::any_of(hello.members, [&](const wire::Member& member) {
    return member.node != node && member.peer_address == address &&
           member.state == wire::MemberState::active;
  });
}

}  // namespace

std::uint64_t hash_of_join(const Config& config) {
  std::uint64_t hash = 0;
  for (const std::string& address : config.join) {
    hash ^= roll_hash(0, address);
  }
  return hash;
}

// ---------------------------------------------------------------- strangers

// A node before 0.4.0 learns the members of a node that refuses it. So its list proves nothing, and
// its data must come from a member.
bool Replicator::is_stranger(const wire::Hello& hello) const {
  NodeIds nodes;
  if (hello.feature_level > wire::json_feature || hello.applied.empty()) {
    for (const wire::Member& member : hello.members) {
      nodes.push_back(member.node);
    }
  } else {
    nodes = writers_in(hello.applied);
  }
  nodes.push_back(hello.node);
  if (!has_member_among(nodes)) {
    return true;
  }
  // One list alone may come from such a node, too. So where voters are at stake, data that has no
  // writer in common needs both lists, and never has voters on both sides.
  const int sides_with_voters =
      int{has_batches(group_.applied())} + int{has_batches(hello.applied)};
  const bool shares_origin = std::ranges::any_of(hello.applied.components(), [&](const auto& one) {
    return group_.applied().at(one.origin) > 0;
  });
  if (sides_with_voters == 0 || shares_origin || group_.applied().empty() ||
      hello.applied.empty() || mutant("one_list_proves_membership")) {
    return false;
  }
  const NodeIds ours = writers_in(group_.applied());
  const NodeIds theirs = writers_in(hello.applied);
  return std::ranges::find_first_of(ours, theirs) == ours.end() &&
         (sides_with_voters == 2 || members_.find(hello.node) == nullptr ||
          std::ranges::count(hello.members, node_, &wire::Member::node) == 0);
}

// True if neither this node nor a peer has data.
bool Replicator::knows_no_data() const {
  return group_.applied().empty() && join_goal_.value_or(VersionVector()).empty() &&
         std::ranges::all_of(links_, [](const auto& one) { return one.second.applied.empty(); });
}

// An empty directory begins a new cluster without --join, or together with another empty one. The
// node learns better from a stranger that has its address under another id. With --join, that must
// be a node of the list which this cluster has never met: a former member must not stop its
// successors. Returns false if the node has refused itself.
bool Replicator::survives_wipe(const wire::Hello& hello) {
  const std::string address = address_of_sender(hello);
  const bool was_awaited = std::ranges::count(config_.join, address) > 0 &&
                           !lists_address(members_.all(), address) && !hello.applied.empty() &&
                           joined_ && !mutant("wiped_pair_stays");
  if (!(config_.join.empty() ? members_.size() == 1 : was_awaited) || !predecessors_.empty() ||
      !lists_other_node_at(hello, config_.peer_address, node_) || !is_stranger(hello) ||
      mutant("wipe_unnoticed")) {
    return true;
  }
  const std::string why =
      "it has the address of a member of the cluster of " + hello.name +
      ", but was started with an empty directory and " +
      (config_.join.empty() ? "without --join" : "has met only other empty nodes");
  if (!group_.applied().empty()) {
    refuse_for_good(why + ", and has taken writes since",
                    "`kvctl backup` here, and `kvctl restore` at a member");
    event(Severity::error, fence_);
    return false;
  }
  if (std::exchange(joined_, false)) {
    join_fact_ = "";
    join_goal_.reset();
    event(Severity::warning, "this node serves no clients until it has the data: " + why);
  }
  return true;
}

// The side that has dialled decides whether a merge was asked for. The other side waits for that
// decision (Link::offer).
bool Replicator::admits_stranger(Link& link, const wire::Hello& hello, Now now) {
  // A node that is not ready and has members may be about to get their data. Only it knows.
  const bool is_empty =
      hello.applied.empty() && (!link.outbound || hello.ready || hello.members.size() == 1);
  if (is_empty || knows_no_data() || (mutant("empty_node_bridges") && !joined_)) {
    return true;
  }
  if (link.outbound && !hello.ready) {
    disconnect(link, now);
    return false;
  }
  const bool replaces_member = lists_address(members_.all(), link.dialed) ||
                               lists_address(members_.all(), address_of_sender(hello));
  const bool is_wiped = lists_other_node_at(hello, config_.peer_address, node_);
  const bool is_asked = joined_ && (!join_is_used_ || mutant("used_join_merges")) &&
                        (!(replaces_member || is_wiped) || mutant("wiped_node_merges")) &&
                        (std::ranges::count(config_.join, link.dialed) > 0 || replaces_member);
  // A wiped node before 0.4.0 dials every member that it has heard of.
  const bool has_decided =
      !link.outbound && (hello.feature_level > wire::json_feature || !replaces_member);
  const bool has_voters = (group_.strong().settings() != nullptr || has_batches(hello.applied)) &&
                          !mutant("voters_merge");
  if (!has_voters && (is_asked || has_decided)) {
    return true;
  }
  refuse_as_foreign(
      link,
      config_.name + " and " + hello.name +
          " have the data of different clusters, and do not merge: " +
          (has_voters ? "one of them has voters of strong keys" : "nobody has asked for a merge") +
          ". Move the keys with `kvctl backup` and `kvctl restore`, and start the "
          "other node with an empty directory and --join, or correct --join "
          "(docs/operate/membership.md)",
      now);
  return false;
}

// The reason `ended` would stop the other node, whose cluster may be in use.
void Replicator::refuse_as_foreign(Link& link, const std::string& text, Now now) {
  if (!conflicts_.contains(text)) {
    event(Severity::error, text);
  }
  note_conflict(text, now);
  note_join_problem(link.dialed, text, true);
  note_dial_problem(link, "a node of another cluster answers there");
  end(link, wire::Goodbye::Reason::wrong_cluster, text, now);
}

// Otherwise the node would go on acknowledging writes that reach nobody, and new members could copy
// its state.
void Replicator::expel(std::uint64_t node, const std::string& why, Now now) {
  if (const Link* link = link_to(node); link != nullptr && !mutant("intruder_stays")) {
    const std::string text = "node " + link->name + " is refused for good: " + why;
    note_conflict(text, now);
    event(Severity::error, text);
    end(links_.at(link->connection), wire::Goodbye::Reason::ended, why, now);
  }
}

// ---------------------------------------------------------------- a new node

// The goal is the data of the first ready member that has any. That member may lose its disk, and
// with it entries that nobody else has. So it is as good to have all that a ready member has now.
void Replicator::consider_join_goal(const Link& link) {
  const VersionVector& applied = group_.applied();
  if (!joined_ && link.ready && !link.applied.empty() &&
      (!join_goal_ || (!join_goal_->leq(applied) && link.applied.leq(applied)))) {
    join_goal_ = link.applied;
  }
}

// Empty nodes begin a cluster only after they have looked for one with data: at every address of
// --join, and at the members that they have heard of.
bool Replicator::begins_cluster(Now now) const {
  const auto is_first_attempt = [&](const auto& dial) {
    const DialState& state = dial.second;
    return state.failures == 0 &&
           (state.dial != 0 || std::ranges::any_of(links_, [&](const auto& one) {
              return !one.second.greeted && one.second.dialed == dial.first;
            }));
  };
  const std::vector<const Link*> peers = links();
  if (join_goal_ || peers.empty() ||
      !std::ranges::all_of(peers, &VersionVector::empty, &Link::applied)) {
    return false;
  }
  const bool is_looking =
      now.monotonic_us < begun_us_ + redial_us / 2 && std::ranges::any_of(dials_, is_first_attempt);
  return (!is_looking && (std::ranges::any_of(peers, &Link::ready) || all_members_are_linked())) ||
         mutant("empty_pair_serves");
}

// A later start serves at once only if V still covers the goal, because a power cut may have
// removed entries that were not synced (scenario joiner_loses_power).
std::optional<std::string> Replicator::update_join(Now now) {
  if (!joined_ && begins_cluster(now)) {
    join_goal_.emplace();
  }
  if (!joined_ && join_goal_ && join_goal_->leq(group_.applied())) {
    joined_ = true;
    join_is_used_ = !join_goal_->empty();
    put_version_vector(join_fact_.emplace(), *join_goal_);
    put_be(*join_fact_, join_is_used_ ? hash_of_join(config_) : 0);
    event(Severity::info, "caught up with the member it joined: ready");
  }
  return std::exchange(join_fact_, std::nullopt);
}

}  // namespace starling::replica
