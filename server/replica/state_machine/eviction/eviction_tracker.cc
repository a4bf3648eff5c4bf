#include "server/replica/state_machine/eviction/eviction_tracker.h"

#include <algorithm>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// An entry that adds so much to one collection is a bulk write.
constexpr std::size_t bulk_bytes = 16U << 10U;
constexpr std::size_t bytes_per_element = 64;

// An entry of evictions hides a key by its deadline, or deletes it (R12.2).
bool evicts_key(const Op& op) {
  return std::holds_alternative<Kill>(op.change) || op.key.cell.kind() == CellKind::deadline;
}

// True for a flush, and for a change of the rules that tell which keys count or are evictable.
bool concerns_all_keys(const Op& op) {
  const auto* const kill = std::get_if<Kill>(&op.change);
  const auto& [db, key] = op.key.object;
  return (kill != nullptr && kill->level != ScopeLevel::key) ||
         (db == internal_db && (key.view() == strong_settings_key || key.view() == shard_key));
}

}  // namespace

void EvictionTracker::set_bound(const DataBound& bound) {
  policy_ = bound.max_bytes == 0 ? EvictionPolicy::noeviction : bound.policy;
  bound.max_bytes == 0 ? data_size_.turn_off() : data_size_.turn_on();
  restart_measuring();
}

void EvictionTracker::restart_measuring() {
  data_size_.restart();
  volatile_keys_ = VolatileKeys(is_volatile(policy_) ? memory_bytes_ / 8 : 0);
  removed_ttls_.add_all_keys();
}

bool EvictionTracker::is_stored_and_not_evicted(const ObjectKey& key) {
  if (!state_.memtable.exists(key).value_or(true)) {
    return false;
  }
  if (marks_.empty()) {
    return true;
  }
  const auto deadline = state_.memtable.read(key, {CellKind::deadline, {}});
  return !deadline || !marks_.cover(std::get<DottedCell>(**deadline));
}

// After a partition both sides may have evicted a key.
std::vector<const ObjectKey*> EvictionTracker::evicted_by(const Entry& entry) {
  const bool may_be_gone = state_.is_concurrent(entry);
  std::vector<const ObjectKey*> keys;
  for (const Op& op : entry.ops) {
    if (evicts_key(op) && (!may_be_gone || is_stored_and_not_evicted(op.key.object))) {
      keys.push_back(&op.key.object);
    }
  }
  return keys;
}

void EvictionTracker::note_evictions(const Entry& entry) {
  constexpr std::uint64_t max_evicted_bytes = std::uint64_t{1} << 40;  // no sum overflows
  std::vector<std::uint64_t> hashes;
  for (const ObjectKey* key : evicted_by(entry)) {
    volatile_keys_.erase(hashes.emplace_back(hash_key(*key)));
  }
  marks_.add(entry);
  peer_evictions_ += entry.origin != state_.self ? 1 : 0;
  evicted_keys_ += state_.is_recovering ? 0 : hashes.size();
  if (data_size_.is_on() && !hashes.empty()) {
    const auto bytes = static_cast<std::int64_t>(std::min(entry.evicted_bytes, max_evicted_bytes));
    data_size_.note_evictions(
        hashes, bytes * std::ssize(hashes) / std::ranges::count_if(entry.ops, evicts_key));
  }
}

void EvictionTracker::note_sizes_and_uses(const Entry& entry) {
  const ObjectKey* key = nullptr;
  std::uint64_t key_hash = 0;
  bool is_written = false;
  bool is_killed = false;
  std::size_t element_bytes = 0;
  for (const Op& op : entry.ops) {
    if (concerns_all_keys(op)) {
      restart_measuring();
      continue;
    }
    if (!counts_for_size(op.key.object)) {
      continue;
    }
    if (key == nullptr || *key != op.key.object) {
      key = &op.key.object;
      key_hash = hash_key(*key);
      is_written = is_killed = false;
      element_bytes = 0;
    }
    const CellKind kind = op.key.cell.kind();
    const bool is_kill = std::holds_alternative<Kill>(op.change);
    const bool is_first_write = !is_written && (std::holds_alternative<Assign>(op.change) ||
                                                std::holds_alternative<Increment>(op.change));
    // Other policies read the neighbours of a new key anyway, for their samples.
    if (is_first_write && volatile_keys_.is_on() && state_.shard.serves(*key) &&
        (is_killed || state_.memtable.is_nowhere(*key) ||
         state_.memtable.in_memory(*key).existence() == Presence::absent ||
         (kind == CellKind::string_register && data_size_.large_key(key_hash) != nullptr))) {
      data_size_.note_new_key(*key, key_hash);
    }
    data_size_.note(op, key_hash, is_first_write, entry.origin == state_.self);
    if (is_kill || is_deadline(kind)) {
      note_deadline(entry, op, key_hash);
    }
    if (is_first_write && key_uses_.is_on()) {
      key_uses_.note_write(key_hash);
    }
    if (const auto* const assign = std::get_if<Assign>(&op.change);
        assign != nullptr && (is_element(kind) || kind == CellKind::json_node) &&
        element_bytes < bulk_bytes) {
      element_bytes += bytes_per_element + op.key.cell.subkey().size() + assign->bytes.size();
      if (element_bytes >= bulk_bytes) {
        data_size_.note_bulk_write(key_hash);
      }
    }
    is_written = is_written || is_first_write;
    is_killed = is_killed || is_kill;
  }
}

// `op` removes the deadline of its key, or is a PERSIST. Reads only memory.
void EvictionTracker::note_removed_deadline(const Entry& entry, const Op& op,
                                            std::uint64_t key_hash) {
  const ObjectKey& key = op.key.object;
  bool may_have_ttl = true;
  bool may_have_persist = false;
  if (state_.memtable.in_memory(key).is_complete()) {
    if (const auto cell = state_.memtable.read(key, {CellKind::deadline, {}})) {
      const auto persists = [](const Sibling& one) {
        return decode_deadline(one.bytes) == never_expires;
      };
      const auto& siblings = std::get<DottedCell>(**cell).siblings();
      may_have_ttl = !std::ranges::all_of(siblings, persists);
      may_have_persist = std::ranges::any_of(siblings, persists);
    }
  }
  if (may_have_persist && !std::holds_alternative<Assign>(op.change) && !state_.is_recovering &&
      state_.is_concurrent(entry) && removed_ttls_.may_contain(key_hash)) {
    lost_persists_.push_back(key);
  }
  if (may_have_ttl) {
    removed_ttls_.add(key_hash);
  }
}

// `op` sets or removes the deadline of its key or field.
void EvictionTracker::note_deadline(const Entry& entry, const Op& op, std::uint64_t key_hash) {
  const auto* const assign = std::get_if<Assign>(&op.change);
  std::int64_t deadline = assign != nullptr ? decode_deadline(assign->bytes) : never_expires;
  if (const DeadlineOffsets* const offsets = state_.memtable.offsets()) {
    deadline = offsets->local(entry.origin, deadline);
  }
  data_size_.note_deadline(key_hash, op.key.cell.kind(), deadline);
  if (op.key.cell.kind() == CellKind::field_deadline) {
    return;
  }
  if (deadline == never_expires && is_volatile(policy_)) {
    note_removed_deadline(entry, op, key_hash);
  }
  if (deadline != never_expires && volatile_keys_.is_on() &&
      is_evictable(policy_, op.key.object, deadline)) {
    volatile_keys_.put({key_hash, deadline});
  } else {
    volatile_keys_.erase(key_hash);
  }
}

bool EvictionTracker::is_evictable(EvictionPolicy policy, const ObjectKey& key,
                                   const std::optional<std::int64_t>& deadline) const {
  const strong::Settings* const rules = state_.strong.rules();
  return policy != EvictionPolicy::noeviction &&
         (deadline || !is_volatile(policy) || mutant("evicts_keys_without_ttl")) &&
         key.db != internal_db && state_.shard.serves(key) &&
         (rules == nullptr || rules->rule_of(key) == nullptr);
}

}  // namespace starling::replica
