// Keeps a cluster apart from the clusters whose backups were restored into it (R8.3, decision
// 0062).
#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/salvage.h"

namespace starling::replica {

NodeIds Replicator::writers_in(const VersionVector& vector) {
  NodeIds nodes;
  for (const auto& component : vector.components()) {
    if (!is_salvaged_name(component.origin)) {
      nodes.push_back(component.origin.node);
    }
  }
  for (const auto& seal : vector.seals()) {
    nodes.push_back(seal.node);
  }
  std::erase(nodes, strong_node);  // it is the same in every cluster
  return nodes;
}

bool Replicator::has_member_among(const NodeIds& nodes) const {
  return std::ranges::any_of(nodes, [&](std::uint64_t node) {
    return members_.find(node) != nullptr || group_.shard().has_departed(node);
  });
}

NodeIds Replicator::predecessors_of(const VersionVector& cut, const NodeIds& inherited) const {
  NodeIds nodes = writers_in(cut);
  if (has_member_among(nodes)) {
    return {};
  }
  if (!has_member_among(inherited)) {  // else the data returns from a copy of this cluster
    nodes.insert(nodes.end(), inherited.begin(), inherited.end());
  }
  return nodes;
}

// Tells the peers at once, so that they know it before they get a restored key.
bool Replicator::add_predecessors(NodeIds nodes) {
  nodes.insert(nodes.end(), predecessors_.begin(), predecessors_.end());
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  if (nodes.size() > Members::capacity) {
    return false;
  }
  if (nodes != predecessors_) {
    predecessors_ = std::move(nodes);
    predecessors_changed_ = wants_tick_ = true;
    for (const auto& [connection, link] : links_) {
      say(connection, wire::MemberFacts{members_.all(), predecessors_});
    }
  }
  return true;
}

bool Replicator::predecessors_changed() { return std::exchange(predecessors_changed_, false); }

// A node that joined the old cluster after the backup is no predecessor, but lists some as members.
bool Replicator::refuses_as_restored(Link& link, const std::string& name,
                                     const wire::MemberFacts& theirs, Now now) {
  const bool is_predecessor = std::ranges::any_of(theirs.members, [&](const wire::Member& member) {
    return std::ranges::binary_search(predecessors_, member.node);
  });
  if ((!is_predecessor && !has_member_among(theirs.predecessors)) || mutant("predecessor_joins")) {
    return false;
  }
  end_as_restored(link, name, is_predecessor, now);
  return true;
}

// A member of an older version accepts predecessors. It may offer their entries before it sends
// its new member list.
void Replicator::drop_predecessors(Now now) {
  for (auto next = links_.begin(); !predecessors_.empty() && next != links_.end();) {
    Link& link = (next++)->second;
    if (std::ranges::any_of(link.applied.components(), [&](const auto& component) {
          return std::ranges::binary_search(predecessors_, component.origin.node);
        })) {
      end_as_restored(link, link.name, true, now);
    }
  }
}

void Replicator::end_as_restored(Link& link, const std::string& name, bool is_predecessor,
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

}  // namespace starling::replica
