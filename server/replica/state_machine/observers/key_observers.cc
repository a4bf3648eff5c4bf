#include "server/replica/state_machine/observers/key_observers.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <unordered_set>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// Finds the ops of an entry that change nothing here: removals of values that a concurrent write
// has removed or replaced, and deadlines of keys that are gone. An op whose cells cannot be read
// counts as a change.
class NoOpFilter {
 public:
  NoOpFilter(MemTable& memtable, const VersionVector& deps) : memtable_(memtable), deps_(deps) {}

  // Call it for the ops in their order, before any is applied. `ops` begins with the one in
  // question.
  [[nodiscard]] bool is_no_op(std::span<const Op> ops) {
    const Op& op = ops.front();
    const ObjectKey& key = op.key.object;
    const auto* const kill = std::get_if<Kill>(&op.change);
    const bool adds =
        std::holds_alternative<Assign>(op.change) || std::holds_alternative<Increment>(op.change);
    if (adds && !is_deadline(op.key.cell.kind()) && op.key.cell.kind() != CellKind::json_node) {
      written_.insert(key);
      return false;
    }
    if (written_.contains(key) || (kill != nullptr && kill->level != ScopeLevel::key)) {
      return false;
    }
    if (!memtable_.exists(key).value_or(true)) {
      return true;
    }
    return kill != nullptr ? !kills_register(key) && !resets_counter(key, ops.subspan(1))
                           : !adds && !changes_cell(op);
  }

 private:
  // `op` is a `Remove` or a `Reset`.
  [[nodiscard]] bool changes_cell(const Op& op) {
    const auto before = memtable_.read(op.key);
    if (!before) {
      return true;
    }
    CellDelta after = CellDelta::whole(**before);
    if (const auto* const remove = std::get_if<Remove>(&op.change)) {
      VersionVector context = deps_;
      context.meet(remove->context ? *remove->context : deps_);
      after.kill(context);
    } else if (const auto* const reset = std::get_if<Reset>(&op.change)) {
      for (const ObservedTotal& seen : reset->observed) {
        after.reset(seen, {});
      }
    }
    const CellKind kind = op.key.cell.kind();
    return canonical_live(kind, after.value()) != canonical_live(kind, **before);
  }

  // True if the kill of the key removes a value. Reads 1,000 cells at most, and then assumes so.
  [[nodiscard]] bool kills_register(const ObjectKey& key) {
    int cells_left = 1000;
    bool kills = false;
    const auto look = [&](const CellName& name, const CellValue& value) {
      const auto* const dotted = std::get_if<DottedCell>(&value);
      if (dotted == nullptr || !is_value(name.kind())) {
        return MemTable::Walk::next_kind;
      }
      kills = --cells_left == 0 || std::ranges::any_of(dotted->siblings(), [&](const Sibling& one) {
        return deps_.covers(one.dot);
      });
      return kills ? MemTable::Walk::stop : MemTable::Walk::on;
    };
    return !memtable_.for_each(key, CellName::first_at(CellKind{0}), CellKind{0xFF}, look) || kills;
  }

  // The resets of the counters of a key follow its kill.
  [[nodiscard]] bool resets_counter(const ObjectKey& key, std::span<const Op> following) {
    for (const Op& op : following) {
      if (op.key.object != key || !std::holds_alternative<Reset>(op.change)) {
        break;
      }
      if (changes_cell(op)) {
        return true;
      }
    }
    return false;
  }

  MemTable& memtable_;
  const VersionVector& deps_;
  std::unordered_set<ObjectKey, ObjectKeyHash> written_;  // by earlier ops of the entry
};

bool removes_field_deadline(const Op& op) {
  return op.key.cell.kind() == CellKind::field_deadline &&
         std::holds_alternative<Remove>(op.change);
}

// True if the op removes a hash field whose deadline had passed at the time of its entry. Expiry
// writes the same ops as HDEL, so the time decides.
bool removes_ended_field(MemTable& memtable, const Op& op, Hlc written) {
  const CellKind kind = op.key.cell.kind();
  if (!(kind == CellKind::hash_field && std::holds_alternative<Remove>(op.change)) &&
      !(kind == CellKind::hash_totals && std::holds_alternative<Reset>(op.change))) {
    return false;
  }
  const auto cell = memtable.read(op.key.object, {CellKind::field_deadline, op.key.cell.subkey()});
  const auto at =
      cell ? deadline_of(std::get<DottedCell>(**cell), memtable.offsets()) : std::nullopt;
  return at && to_wall(*at, memtable.offsets()) <=
                   static_cast<std::int64_t>(hlc_unix_ms(written)) + DeadlineClocks::agree_ms;
}

// True if the op writes a tombstone for an element that this node has. The tombstone removes it,
// even if its writer had seen no add.
bool masks_element(MemTable& memtable, const Op& op) {
  if (!std::holds_alternative<Assign>(op.change)) {
    return false;
  }
  const auto adds =
      memtable.read(op.key.object, {masked_kind(op.key.cell.kind()), op.key.cell.subkey()});
  return !adds || is_present(**adds);
}

}  // namespace

std::vector<ObjectKey> KeyObservers::emit_keyspace_events(const Entry& entry, bool is_own) {
  std::vector<ObjectKey> gone;
  if (!keyspace_events_.watched() || state_.is_recovering ||
      std::holds_alternative<Seal>(entry.ops.front().change)) {
    return gone;
  }
  if (entry.evicted_bytes > 0) {
    for (const ObjectKey* key : evictions_.evicted_by(entry)) {
      keyspace_events_.evicted(*key);
    }
    return gone;
  }
  const std::span<const Op> ops = entry.ops;
  const bool may_be_no_op = !is_own && state_.is_concurrent(entry);
  const bool may_end_fields = std::ranges::any_of(ops, removes_field_deadline);
  NoOpFilter filter(state_.memtable, entry.deps);
  const ObjectKey* expired = nullptr;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const Op& op = ops[i];
    const auto* kill = std::get_if<Kill>(&op.change);
    if (kill != nullptr && kill->expired) {
      expired = &op.key.object;
      if (evictions_.is_stored_and_not_evicted(*expired)) {  // else its end is announced already
        gone.push_back(*expired);
      }
    } else if (expired == nullptr || *expired != op.key.object ||
               !std::holds_alternative<Reset>(op.change)) {  // of a counter of the expired key
      if (!gone.empty() && gone.back() == op.key.object) {   // a write to the expired key
        keyspace_events_.expired(gone.back());
        gone.pop_back();
      }
      if (may_be_no_op && filter.is_no_op(ops.subspan(i))) {
        continue;
      }
      if (const CellKind kind = op.key.cell.kind(); is_removal(kind)) {
        if (masks_element(state_.memtable, op)) {
          keyspace_events_.wrote({{op.key.object, {masked_kind(kind), {}}}, Remove{}});
        }
      } else if (may_end_fields && removes_ended_field(state_.memtable, op, entry.hlc)) {
        keyspace_events_.field_expired(op.key.object);
      } else {
        keyspace_events_.wrote(op);
      }
    }
  }
  return gone;
}

void KeyObservers::emit_expired(const std::vector<ObjectKey>& keys) {
  for (const ObjectKey& key : keys) {
    if (!state_.memtable.exists(key).value_or(false)) {
      keyspace_events_.expired(key);
    }
  }
}

// Invalidates client-side caches (CLIENT TRACKING).
void KeyObservers::track(const Entry& entry, const Op& op) {
  const ObjectKey& key = op.key.object;
  const auto* kill = std::get_if<Kill>(&op.change);
  if (mutant("copy_stays_old") && entry.origin != state_.self) {
    return;
  }
  if (kill != nullptr && kill->level != ScopeLevel::key) {
    tracked_keys_.wrote_everything();
  } else if (key.db != internal_db && tracked_keys_.wants(key) && state_.shard.serves(key) &&
             !changes_nothing(entry, op)) {
    tracked_keys_.wrote(key);
  }
}

bool KeyObservers::changes_nothing(const Entry& entry, const Op& op) {
  const auto* assign = std::get_if<Assign>(&op.change);
  const CellKind kind = op.key.cell.kind();
  if (kind == CellKind::stream_state) {
    return true;  // readers of a group change no entry; XADD, XDEL and XTRIM write other cells, too
  }
  if (assign == nullptr || (kind != CellKind::set_element && kind != CellKind::scored_member)) {
    return false;
  }
  const auto now = state_.memtable.read(op.key);
  if (!now || !is_present(**now)) {
    return false;
  }
  const auto& cell = std::get<DottedCell>(**now);
  return kind == CellKind::set_element ||
         ((entry.origin == state_.self || is_strong(entry.origin)) &&
          cell.winner()->bytes == assign->bytes);
}

}  // namespace starling::replica
