// Keyspace notifications for changes by other nodes, by native clients, by expiry and by eviction.
// The RESP listener itself reports the changes of its own clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/deadline.h"
#include "crdt/entry.h"
#include "crdt/internal_db.h"
#include "crdt/json/cells.h"
#include "server/replica/state_machine/shard_state.h"

namespace starling::replica {

// Runs on: main thread.
class KeyspaceEvents {
 public:
  enum class What : std::uint8_t { written, expired, field_expired, evicted };
  struct Changed {
    ObjectKey key;
    What what = What::written;
    CellKind kind = CellKind::header;  // the kind of the written cell
    bool added = true;                 // false: removed; of a deadline: PERSIST
    bool is_kill = false;              // a delete of the key, of all that its writer had seen
  };
  // Events until the next `take`; further events are dropped. The largest entry fits.
  static constexpr std::size_t max_count = 2 * max_ops_per_entry;

  // Keys of other shards have no events. `shard` must outlive this object.
  explicit KeyspaceEvents(const ShardState& shard) : shard_(shard) {}

  void watch(bool wanted) {
    wanted_ = wanted;
    changed_.clear();
  }
  [[nodiscard]] bool watched() const { return wanted_; }

  void wrote(const Op& op);
  void expired(const ObjectKey& key) { add({key, What::expired}); }
  void evicted(const ObjectKey& key) { add({key, What::evicted}); }
  void field_expired(const ObjectKey& key) {
    if (changed_.empty() || changed_.back().what != What::field_expired ||
        changed_.back().key != key) {
      add({key, What::field_expired, CellKind::hash_field, /*added=*/false});
    }
  }
  // The events since the last call, in order. Equal events in a row are reported once.
  [[nodiscard]] std::vector<Changed> take() { return std::exchange(changed_, {}); }

 private:
  void add(Changed changed) {
    if (wanted_ && changed_.size() < max_count && shard_.serves(changed.key)) {
      changed_.push_back(std::move(changed));
    }
  }

  const ShardState& shard_;
  bool wanted_ = false;
  std::vector<Changed> changed_;
};

inline void KeyspaceEvents::wrote(const Op& op) {
  const auto* kill = std::get_if<Kill>(&op.change);
  if (!wanted_ || (kill != nullptr && kill->level != ScopeLevel::key)) {
    return;  // a kill of a whole database: Redis reports no keys for FLUSHDB either
  }
  if (is_internal(op.key.object.db, op.key.object.key.view())) {
    return;
  }
  const CellKind kind = kill != nullptr ? CellKind::header : op.key.cell.kind();
  const auto* const assign = std::get_if<Assign>(&op.change);
  if (is_deadline(kind) && assign == nullptr) {
    return;  // a part of another change, such as SET
  }
  const bool persists = is_deadline(kind) && decode_deadline(assign->bytes) == never_expires;
  const bool added =
      (assign != nullptr && !persists) || std::holds_alternative<Increment>(op.change);
  if (!changed_.empty()) {
    const Changed& last = changed_.back();
    // The first op of an edit tells what it is. The others remove old values and keep the size.
    if (kind == CellKind::json_node && is_json(last.kind) && last.key == op.key.object &&
        (last.added || !added || json::section_of(op.key.cell.subkey()) == json::Section::size)) {
      return;
    }
    if (last.key == op.key.object && last.kind == kind && last.added == added &&
        last.what == What::written && last.is_kill == (kill != nullptr)) {
      return;
    }
  }
  add({op.key.object, What::written, kind, added, kill != nullptr});
}

}  // namespace starling::replica
