// The disks of nodes: logs, checkpoints, crashes and restarts.
#include <algorithm>

#include "server/replica/checkpoint/checkpoint.h"
#include "tests/sim/checkers/judge.h"

namespace starling::sim {

void Judge::synced(std::size_t index, std::uint64_t position) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  node.synced = std::max(node.synced, position);
}

void Judge::froze(std::size_t index) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  node.frozen.insert(node.position);
}

void Judge::ingested(std::size_t index, const FaultyStore& store) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  const std::uint64_t w = store.state_position();
  if (w == node.ingested || violation_) {
    return;
  }
  if (!node.frozen.contains(w)) {
    complain("I3",
             node.name + " has ingested a checkpoint of a log position where it froze nothing");
    return;
  }
  node.ingest(w);
  show([&](Checker& checker) { checker.ingested(node, w, store); });
  digested(index, node.applied_at[w], node.ingested_state.digest());
}

// Records a state that came from another node. A checker compares its cells with the history. The
// log continues behind W.
void Judge::take_state(NodeHistory& node, const FaultyStore& store) {
  const auto bytes = store.get(replica::checkpoint_key());
  const auto row = bytes && *bytes ? replica::CheckpointRow::decode(**bytes) : std::nullopt;
  const VersionVector seen = row ? history_.full(row->applied()) : VersionVector();
  node.ingested = store.state_position();
  node.ingested_state = history_.state_at(seen);
  node.frozen.clear();
  node.behind_ingested.clear();
  node.applied_at.clear();
  node.applied_at[node.ingested] = seen;
}

void Judge::installed(std::size_t index, const FaultyStore& store) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  take_state(node, store);
  show([&](Checker& checker) { checker.installed(node, store); });
  digested(index, node.applied_at[node.ingested], node.ingested_state.digest());
  replay(node, store);
}

void Judge::truncating(std::size_t index, std::uint64_t first_kept, const replica::View& view,
                       const FaultyStore& store) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.truncating(node, first_kept, view, store); });
}

void Judge::crashed(std::size_t index, const Crash& crash) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.crashed(node, crash); });
  node.asked.clear();
}

void Judge::restored(std::size_t index, const FaultyStore& store) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  take_state(node, store);
  node.synced = store.synced_position();
  show([&](Checker& checker) { checker.restored(node); });
}

// The copy has the same timestamps and the same list of members.
void Judge::copied(std::size_t from, std::size_t to) {
  NodeHistory& original = history_.node(from);
  NodeHistory& copy = history_.node(to);
  copy.latest_wall_ms = std::max(copy.latest_wall_ms, original.latest_wall_ms);
  copy.founder = original.founder;
  show([&](Checker& checker) { checker.copied(original, copy); });
}

void Judge::forgotten(std::size_t index) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.forgotten(node); });
}

void Judge::saved(std::size_t from, std::size_t to) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& refused = history_.node(from);
  NodeHistory& member = history_.node(to);
  if (const Written* lost = history_.lacking(refused.applied, member.durable())) {
    complain("R8.2", member.name + " lacks " + history_.shown(lost->last()) + " of " +
                         refused.name + " on its disk, and has said that it has taken everything");
  }
}

void Judge::started(std::size_t index, const FaultyStore& store, const replica::View& view,
                    std::uint64_t now_us) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  node.id = view.node;
  node.self = view.origin;
  node.started_us = now_us;
  node.clocks_ahead_ms.clear();
  node.answered = history_.head(node.self).n;
  ingested(index, store);  // for a crash right after the file was in place
  if (violation_) {
    return;
  }
  replay(node, store);
  show([&](Checker& checker) { checker.started(node, view, store); });
}

// Sets the history of the node to the content of its disk.
void Judge::replay(NodeHistory& node, const FaultyStore& store) {
  const std::uint64_t w = node.ingested;
  node.frozen.clear();
  node.behind_ingested.clear();
  node.state = node.ingested_state;
  node.applied = node.applied_at.contains(w) ? node.applied_at[w] : VersionVector{};
  node.position = w;
  node.applied_at.erase(node.applied_at.upper_bound(w), node.applied_at.end());
  for (std::uint64_t at = w + 1; at <= store.bounds().last && !violation_; ++at) {
    const auto bytes = store.read_record(at);
    read_log(node, bytes && *bytes ? **bytes : std::string(), at, true);
  }
}

}  // namespace starling::sim
