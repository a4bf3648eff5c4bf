// The result of all entries that a group has applied.
#pragma once

#include <algorithm>
#include <span>

#include "crdt/entry.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/state_machine/shard_state.h"
#include "server/replica/state_machine/strong_state.h"

namespace starling::replica {

// Group applies entries to this state. Its parts read it, which may load cells into the memtable.
// Invariant: between two entries, the memtable over the state on disk has exactly the ops that
// `applied` covers.
// Runs on: main thread.
struct AppliedState {
  AppliedState(const Store& store, const MemTable::Limits& limits)
      : memtable(store, origins, limits, &deadline_clocks) {}

  // True if this node has applied writes that the writer of the entry had not seen.
  [[nodiscard]] bool is_concurrent(const Entry& entry) const { return !applied.leq(entry.deps); }
  // The first op that writes a strong key; null if there is none. Requires that `strong` has rules.
  [[nodiscard]] const Op* first_strong_op(std::span<const Op> ops, bool counts_pending) const {
    const auto found = std::ranges::find_if(ops, [&](const Op& op) {
      const strong::Rule* const rule = strong.rules()->rule_of(op);
      const auto* const kill = std::get_if<Kill>(&op.change);
      const bool is_flush = kill != nullptr && kill->level != ScopeLevel::key;
      return rule != nullptr && (counts_pending || !rule->is_pending) &&
             (is_flush || !shard.has_given_away(op.key.object));
    });
    return found == ops.end() ? nullptr : &*found;
  }

  DeadlineClocks deadline_clocks;
  OriginTable origins;
  MemTable memtable;
  Streams streams;
  VersionVector applied;       // V
  Origin self;                 // the origin of own writes
  bool is_recovering = false;  // the entries come from the own log
  ShardState shard;
  StrongState strong;
};

}  // namespace starling::replica
