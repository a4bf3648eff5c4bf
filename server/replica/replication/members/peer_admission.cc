#include "server/replica/replication/members/peer_admission.h"

#include <algorithm>
#include <string_view>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t conflict_memory_us = 10'000'000;
constexpr std::size_t max_conflicts = 16;

bool lacks_format_4(const Group& group, std::uint32_t level) {
  return level < wire::key_row_feature && group.disk_format().key_rows() == wire::KeyRows::required;
}

std::string is_outdated(const Group& group, std::uint32_t level) {
  if (lacks_format_4(group, level)) {
    return "its program is too old for this cluster, which has disk format 4; upgrade it";
  }
  return group.strong().settings() != nullptr
             ? "its program has no strong keys, which this cluster uses; upgrade it"
             : "its program is too old for this cluster, which has streams, users, functions or "
               "TTLs of hash fields; upgrade it";
}

std::string refusal_as_outdated(const std::string& name, const Group& group, std::uint32_t level) {
  return "node " + name + " is refused: " + is_outdated(group, level);
}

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

// True if the sender has an active member at this address that is neither itself nor `node`.
bool lists_other_node_at(const wire::Hello& hello, const std::string& address, std::uint64_t node) {
  return !address.empty() && std::ranges::any_of(hello.members, [&](const wire::Member& member) {
    return member.node != node && member.node != hello.node && member.peer_address == address &&
           member.state == wire::MemberState::active;
  });
}

// True if `member` has data of the same cluster, but lacks the entry of `kvctl shard init`.
bool lacks_first_claim(const wire::ShardTag& member, const wire::ShardTag& shard) {
  return member.id == 0 && !member.is_new && shard.epoch == 1;
}

bool may_replicate(const wire::ShardTag& ours, const wire::ShardTag& theirs, bool share_members) {
  return is_same_shard(ours, theirs) || mutant("shards_replicate") ||
         (share_members && (lacks_first_claim(ours, theirs) || lacks_first_claim(theirs, ours)));
}

}  // namespace

bool knows_strong_keys(const wire::Hello& hello) {
  return hello.feature_level >= wire::strong_feature && !hello.lacks_raft;
}

PeerAdmission::PeerAdmission(Group& group, const Config& config, const OwnStatus& own,
                             LinkTable& links, PeerOutbox& outbox, const Members& members,
                             Membership& membership, Dialer& dialer, Connections& connections,
                             JoinState& join, Sealer& sealer)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      dialer_(dialer),
      connections_(connections),
      join_(join),
      sealer_(sealer) {}

bool PeerAdmission::acceptable(Link& link, const wire::Hello& hello, Now now) {
  using Reason = wire::Goodbye::Reason;
  if (hello.protocol != wire::protocol_version) {
    outbox_.report(Severity::error, "peer " + hello.name + " speaks protocol " +
                                        std::to_string(hello.protocol) + ", this node speaks " +
                                        std::to_string(wire::protocol_version) +
                                        "; upgrade the older one");
    connections_.end(link, Reason::wrong_protocol,
                     "this node speaks protocol " + std::to_string(wire::protocol_version), now);
    return false;
  }
  if (hello.cluster != config_.cluster) {
    outbox_.report(Severity::error, "node " + hello.name + " belongs to cluster \"" +
                                        hello.cluster + "\", this node to \"" + config_.cluster +
                                        "\"; check --cluster and --join");
    dialer_.note_join_problem(link.dialed, "it belongs to cluster \"" + hello.cluster + "\"", true);
    connections_.end(link, Reason::wrong_cluster, "this is cluster \"" + config_.cluster + "\"",
                     now);
    return false;
  }
  if (hello.origin == group_.self()) {
    dialer_.note_own_address(link.dialed);
    connections_.end(link, Reason::self, "this is yourself", now);
    return false;
  }
  if (!survives_wipe(link, hello) || !admits_shard(link, hello, now) ||
      refuses_as_restored(link, hello.name, {hello.members, hello.predecessors}, now)) {
    return false;
  }
  if (hello.node == own_.node) {
    const std::string text =
        "another live process has the identity of this node (" + hello.name +
        "): its data directory was copied; stop one of them and give it an empty directory";
    note_conflict(text, now);
    sealer_.note_twin();
    membership_.learn(hello.members);  // this node may know no other member yet
    outbox_.report(Severity::error, text);
    connections_.end(link, Reason::same_node, "another live process has your node id", now);
    return false;
  }
  if (members_.has_left(hello.node) || sealer_.has_ended(hello.origin)) {
    const std::string why =
        members_.has_left(hello.node)
            ? "it was forgotten (after --away-limit, or by kvctl forget)"
            : "another process has taken over its data directory, or a copy of it";
    const std::string text = "node " + hello.name + " is refused for good: " + why;
    note_conflict(text, now);
    outbox_.report(Severity::error, text);
    connections_.end(link, Reason::ended, why, now);
    return false;
  }
  if (refuses_as_outdated(link, hello.name, hello.feature_level, knows_strong_keys(hello), now)) {
    return false;
  }
  for (const wire::StreamHash& theirs : hello.hashes) {
    const auto stream = group_.streams().find(theirs.origin);
    if (stream != group_.streams().end() && stream->second.n == theirs.n && theirs.n > 0 &&
        stream->second.hash != theirs.hash) {
      const std::string text =
          "node " + hello.name + " holds another history of an origin than this node (a fork): " +
          "not replicating with it; restore one of the two from an empty directory";
      note_conflict(text, now);
      outbox_.report(Severity::error, text);
      connections_.end(link, Reason::fork, "one origin, two histories", now);
      return false;
    }
  }
  return !is_stranger(hello) || admits_stranger(link, hello, now);
}

// A node before 0.4.0 learns the members of a node that refuses it. So its list proves nothing, and
// its data must come from a member.
bool PeerAdmission::is_stranger(const wire::Hello& hello) const {
  NodeIds nodes;
  if (hello.feature_level > wire::json_feature || hello.applied.empty()) {
    for (const wire::Member& member : hello.members) {
      nodes.push_back(member.node);
    }
  } else {
    nodes = writers_in(hello.applied);
  }
  nodes.push_back(hello.node);
  if (!membership_.has_member_among(nodes)) {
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
          std::ranges::count(hello.members, own_.node, &wire::Member::node) == 0);
}

// Ends the link to a node that does not know the data of the cluster (R6.2). Such a node would
// store the users, but serve everything without a login, and its FLUSHALL would delete them
// everywhere.
bool PeerAdmission::refuses_as_outdated(Link& link, const std::string& name, std::uint32_t level,
                                        bool has_strong_keys, Now now) {
  if ((level >= wire::format_2_feature || !group_.has_format_2()) &&
      !lacks_format_4(group_, level) &&
      (has_strong_keys || group_.strong().settings() == nullptr)) {
    return false;
  }
  const std::string text = refusal_as_outdated(name, group_, level);
  note_conflict(text, now);
  outbox_.report(Severity::error, text);
  connections_.end(link, wire::Goodbye::Reason::wrong_protocol, is_outdated(group_, level), now);
  return true;
}

void PeerAdmission::forget_outdated(const std::string& name) {
  conflicts_.erase(refusal_as_outdated(name, group_, 0));
}

// A node that joined the old cluster after the backup is no predecessor, but lists some as members.
bool PeerAdmission::refuses_as_restored(Link& link, const std::string& name,
                                        const wire::MemberFacts& theirs, Now now) {
  const bool is_predecessor = std::ranges::any_of(theirs.members, [&](const wire::Member& member) {
    return std::ranges::binary_search(membership_.predecessors(), member.node);
  });
  if ((!is_predecessor && !membership_.has_member_among(theirs.predecessors)) ||
      mutant("predecessor_joins")) {
    return false;
  }
  end_as_restored(link, name, is_predecessor, now);
  return true;
}

// A member of an older version accepts predecessors. It may offer their entries before it sends
// its new member list.
void PeerAdmission::drop_predecessors(Now now) {
  for (auto next = links_.begin(); !membership_.predecessors().empty() && next != links_.end();) {
    Link& link = (next++)->second;
    if (std::ranges::any_of(link.applied.components(), [&](const auto& component) {
          return std::ranges::binary_search(membership_.predecessors(), component.origin.node);
        })) {
      end_as_restored(link, link.name, true, now);
    }
  }
}

// Otherwise the node would go on acknowledging writes that reach nobody, and new members could copy
// its state.
void PeerAdmission::expel(std::uint64_t node, const std::string& why, Now now) {
  if (const Link* link = links_.to(node); link != nullptr && !mutant("intruder_stays")) {
    const std::string text = "node " + link->name + " is refused for good: " + why;
    note_conflict(text, now);
    outbox_.report(Severity::error, text);
    connections_.end(links_.at(link->connection), wire::Goodbye::Reason::ended, why, now);
  }
}

// A refused node connects again every few seconds. If it has not done so for ten seconds, it is
// gone.
std::vector<std::string> PeerAdmission::conflicts(Now now) const {
  std::vector<std::string> found;
  for (const auto& [text, seen_us] : conflicts_) {
    if (now.monotonic_us < seen_us + conflict_memory_us) {
      found.push_back(text);
    }
  }
  std::map<std::string_view, std::uint64_t> names;
  for (const auto& [connection, link] : links_) {
    if (!link.greeted) {
      continue;
    }
    if (link.name == config_.name) {
      found.push_back(name_conflict(link.node));
    } else if (const auto [other, is_new] = names.emplace(link.name, link.node);
               !is_new && other->second != link.node) {
      found.push_back("two live nodes are named \"" + link.name + "\" (nodes " +
                      std::to_string(other->second) + " and " + std::to_string(link.node) +
                      "); give each its own --name");
    }
    if (const Link* later = later_process(link)) {
      found.push_back(identity_conflict(link, *later));
    }
  }
  return found;
}

// Each start of a node has a later origin, and its connection replaces those of earlier starts. So
// if an earlier origin connects while a later one is connected, two processes run on copies of one
// data directory.
// Both links stay. The earlier process may have entries that no other node has, and its dots are
// unique, because it writes under an origin of its own (R1.2).
const Link* PeerAdmission::later_process(const Link& link) const {
  for (const auto& [connection, other] : links_) {
    if (other.greeted && other.node == link.node && link.origin < other.origin) {
      return &other;
    }
  }
  return nullptr;
}

std::string PeerAdmission::identity_conflict(const Link& one, const Link& other) {
  return "two live processes have the identity of one node (" + one.name + " and " + other.name +
         "): its data directory was copied; stop one of them and give it an empty directory";
}

std::string PeerAdmission::name_conflict(std::uint64_t other) const {
  return "two live nodes are named \"" + config_.name + "\" (this one and node " +
         std::to_string(other) + "); give each its own --name";
}

// An empty directory begins a new cluster without --join, or together with another empty one. The
// node learns better from a stranger with data that lists the member which it replaces. With
// --join, that must be a node of the list which this cluster has never met: a former member must
// not stop its successors. Returns false if the node has refused itself, because it has taken
// writes. JoinState handles one that is still empty.
bool PeerAdmission::survives_wipe(const Link& link, const wire::Hello& hello) {
  const std::string address = address_of_sender(hello);
  const bool is_in_list = std::ranges::count(config_.join, address) > 0 ||
                          std::ranges::count(config_.join, link.dialed) > 0;  // by a host name
  const bool was_awaited = is_in_list && !lists_address(members_.all(), address) &&
                           join_.has_joined() && !mutant("wiped_pair_stays");
  if (!(config_.join.empty() ? members_.size() == 1 : was_awaited) || hello.applied.empty() ||
      group_.applied().empty() || !membership_.predecessors().empty() ||
      !lists_other_node_at(hello, config_.peer_address, own_.node) || !is_stranger(hello) ||
      mutant("wipe_unnoticed")) {
    return true;
  }
  connections_.refuse_for_good(
      "it has the address of a member of the cluster of " + hello.name +
          ", but was started with an empty directory and " +
          (config_.join.empty() ? "without --join" : "has met only other empty nodes") +
          ", and has taken writes since",
      "`kvctl backup` here, and `kvctl restore` at a member");
  outbox_.report(Severity::error, connections_.refused_for_good());
  return false;
}

// The side that has dialled decides whether a merge was asked for. The other side waits for that
// decision (Link::offer).
bool PeerAdmission::admits_stranger(Link& link, const wire::Hello& hello, Now now) {
  // A node that is not ready and has members may be about to get their data. Only it knows.
  const bool is_empty =
      hello.applied.empty() && (!link.outbound || hello.ready || hello.members.size() == 1);
  if (is_empty || join_.knows_no_data() || (mutant("empty_node_bridges") && !join_.has_joined())) {
    return true;
  }
  if (link.outbound && !hello.ready) {
    connections_.disconnect(link, now);
    return false;
  }
  const bool replaces_member = lists_address(members_.all(), link.dialed) ||
                               lists_address(members_.all(), address_of_sender(hello));
  const bool is_wiped = lists_other_node_at(hello, config_.peer_address, own_.node);
  const bool is_asked = (join_.has_joined() && std::ranges::count(config_.join, link.dialed) > 0 &&
                         (!join_.is_used(link.dialed) || mutant("used_join_merges")) &&
                         !replaces_member && !is_wiped) ||
                        (replaces_member && mutant("wiped_node_merges"));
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

// A new node takes the id of the first shard that it reaches, and dials again. So no other shard
// ever counts it as a member.
bool PeerAdmission::admits_shard(Link& link, const wire::Hello& hello, Now now) {
  const wire::ShardTag ours = group_.shard_tag();
  const wire::ShardTag& theirs = hello.shard;
  if (ours.is_new && (link.outbound || config_.join.empty()) &&
      (theirs.id != 0 || (theirs.epoch > ours.epoch && !own_.is_ready))) {
    group_.shard().adopt(theirs);
  }
  const bool share_members = std::ranges::any_of(hello.members, [&](const wire::Member& member) {
    return members_.find(member.node) != nullptr || group_.shard().has_departed(member.node);
  });
  if (may_replicate(ours, theirs, share_members)) {
    return true;
  }
  if (ours.id == 0 && !ours.is_new) {
    return false;  // its Goodbye follows
  }
  if (theirs.id != 0 || theirs.is_new) {
    if (!ours.is_new && !theirs.is_new) {
      dialer_.note_dial_problem(link, "a node of another shard answers there");
      dialer_.note_join_problem(link.dialed, "it belongs to another shard; --meet connects shards");
    }
    connections_.disconnect(link, now);
  } else if (share_members) {
    connections_.end(link, wire::Goodbye::Reason::ended, "its shard was split without it", now);
  } else {
    connections_.end(link, wire::Goodbye::Reason::wrong_cluster,
                     "this is a shard, and a node can join it only with an empty directory", now);
  }
  return false;
}

void PeerAdmission::drop_other_shards(Now now) {
  const ShardState& shard = group_.shard();
  shard_revision_ = shard.revision();
  const wire::ShardTag ours = group_.shard_tag();
  const bool keeps_links = mutant("only_writer_parts") && shard.dots().at(group_.self()) == 0;
  for (auto next = links_.begin(); next != links_.end() && !keeps_links;) {
    const Link& link = (next++)->second;
    if (link.greeted ? !may_replicate(ours, link.shard, true)
                     : link.announced.shard.id != ours.id) {
      connections_.disconnect(link, now);
    }
  }
  membership_.drop_departed();
}

// The reason `ended` would stop the other node, whose cluster may be in use.
void PeerAdmission::refuse_as_foreign(Link& link, const std::string& text, Now now) {
  if (!conflicts_.contains(text)) {
    outbox_.report(Severity::error, text);
  }
  note_conflict(text, now);
  dialer_.note_join_problem(link.dialed, text, true);
  dialer_.note_dial_problem(link, "a node of another cluster answers there");
  connections_.end(link, wire::Goodbye::Reason::wrong_cluster, text, now);
}

void PeerAdmission::end_as_restored(Link& link, const std::string& name, bool is_predecessor,
                                    Now now) {
  const std::string& old_name = is_predecessor ? name : config_.name;
  const std::string& new_name = is_predecessor ? config_.name : name;
  const std::string text = "the cluster of " + new_name +
                           " was restored from a backup of the cluster of " + old_name +
                           ", so they refuse each other: a merge would double counters and lists. "
                           "To save newer writes, run "
                           "`kvctl backup old.backup` at the old node and `kvctl restore "
                           "old.backup` at the new cluster, with "
                           "--replace for keys that differ. Then start the old node with an empty "
                           "directory and --join (docs/operate/disaster-recovery.md)";
  refuse_as_foreign(link, text, now);
}

// Limits the number of sentences. Each has the name of the peer, and a peer that connects with a
// new name each time must not fill the memory or the health page.
void PeerAdmission::note_conflict(const std::string& text, Now now) {
  conflicts_[text] = now.monotonic_us;
  std::erase_if(conflicts_, [&](const auto& conflict) {
    return now.monotonic_us >= conflict.second + conflict_memory_us;
  });
  if (conflicts_.size() > max_conflicts) {
    conflicts_.erase(std::ranges::min_element(
        conflicts_, {}, [](const auto& conflict) { return conflict.second; }));
  }
}

}  // namespace starling::replica
