// Tells the parts of key eviction about the changes of an entry (R12).
#include <algorithm>

#include "crdt/internal_db.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {
namespace {

bool is_kill_op(const Op& op) { return std::holds_alternative<Kill>(op.change); }

// True for a flush, and for a change of the rules that tell which keys count or are evictable.
bool concerns_all_keys(const Op& op) {
  const auto* const kill = std::get_if<Kill>(&op.change);
  const auto& [db, key] = op.key.object;
  return (kill != nullptr && kill->level != ScopeLevel::key) ||
         (db == internal_db && (key.view() == strong_settings_key || key.view() == shard_key));
}

}  // namespace

// The entry has only the sum of the sizes. Its keys are neighbours, and share that evenly.
void Group::note_evictions(const Entry& entry) {
  constexpr std::uint64_t max_evicted_bytes = std::uint64_t{1} << 40;  // no sum overflows
  const std::int64_t keys = std::ranges::count_if(entry.ops, is_kill_op);
  const auto bytes = static_cast<std::int64_t>(std::min(entry.evicted_bytes, max_evicted_bytes));
  peer_evictions_ += entry.origin != self_ ? 1 : 0;
  for (const Op& op : entry.ops) {
    if (!is_kill_op(op)) {
      continue;
    }
    // After a partition both sides may have evicted the key.
    const bool was_there = !is_concurrent(entry) || memtable_.exists(op.key.object).value_or(true);
    evicted_keys_ += was_there && !recovering_ ? 1 : 0;
    if (was_there && data_size_.is_on()) {
      data_size_.note_eviction(hash_key(op.key.object), bytes / keys);
    }
  }
}

void Group::note_sizes_and_uses(const Entry& entry) {
  const ObjectKey* key = nullptr;
  std::uint64_t key_hash = 0;
  bool is_written = false;
  for (const Op& op : entry.ops) {
    if (concerns_all_keys(op)) {
      data_size_.restart();
      continue;
    }
    if (key == nullptr || *key != op.key.object) {
      key = &op.key.object;
      key_hash = hash_key(*key);
      is_written = false;
    }
    const bool adds =
        std::holds_alternative<Assign>(op.change) || std::holds_alternative<Increment>(op.change);
    data_size_.note(op, key_hash, !is_written, entry.origin == self_);
    if (adds && !std::exchange(is_written, true) && key_uses_.is_on()) {
      key_uses_.note_write(key_hash);
    }
  }
}

}  // namespace starling::replica
