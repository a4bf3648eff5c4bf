#include "server/replica/state_machine/conflict_detector.h"

#include <bit>
#include <optional>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/conflicts/conflict_finder.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {
namespace {

// The kinds of cells under a key. The first and the last name tell, because kinds are in the order
// of types.
struct Kinds {
  bool increments = false;     // of strings, fields or members
  bool several_types = false;  // some of them may be empty

  explicit Kinds(const Cells& cells) {
    if (const auto first = cells.lower_bound(CellName::first_at(CellKind::string_register));
        !cells.is_end(first)) {
      const CellKind last = cells.last_kind();
      several_types = object_type(cells.kind(first)) != object_type(last);
      increments = several_types || is_totals(last);
    }
  }
};

// True if the write is the only live value of its cell, so that no other write has lost. That is
// the case for nearly every write.
bool stands_alone(const CellView& cell, const OriginTable& origins) {
  return cell.is_empty() || only_sibling(cell.kind(), cell.bytes, origins) ||
         mutant("warm_conflict_silent");
}

bool is_register(CellKind kind) {
  return kind == CellKind::string_register || kind == CellKind::hash_field ||
         kind == CellKind::scored_member || kind == CellKind::list_element ||
         kind == CellKind::stream_entry;
}

// The fields in memory that may have live increments.
std::vector<CellName> incremented_fields(const Cells& cells) {
  std::vector<CellName> fields;
  for (auto at = cells.lower_bound(CellName::first_at(CellKind::hash_totals));
       !cells.is_end(at) && cells.kind(at) == CellKind::hash_totals; at = cells.next(at)) {
    if (const CellView cell = cells.cell(at); cell.presence() != Presence::absent) {
      fields.push_back(twin_of(cell.name()));
    }
  }
  return fields;
}

}  // namespace

StoreResult<void> ConflictDetector::restore(const Store& store) {
  const auto snapshot = store.snapshot();
  const auto rows = snapshot->scan(dropped_conflicts_key(), conflict_keys_end());
  for (; rows->valid(); rows->next()) {
    journal_.restore(rows->key(), rows->value());
  }
  journal_.restored();
  return rows->status();
}

void ConflictDetector::compare_written_cells(const Entry& entry) {
  if (state_.is_recovering && mutant("replay_notes_nothing")) {
    return;
  }
  MixedKeys mixed;
  std::set<ObjectKey> killed;
  for (const Op& op : entry.ops) {
    // The values that a kill spares were compared before. But it may remove the number that won,
    // so that a text hides the increments of a string or field.
    if (const auto* kill = std::get_if<Kill>(&op.change)) {
      if (kill->level == ScopeLevel::key && killed.insert(op.key.object).second &&
          !mutant("kill_hides_silently")) {
        look_for_conflicts({op.key.object, {CellKind::string_register, {}}}, mixed);
        for (CellName& field : incremented_fields(state_.memtable.in_memory(op.key.object))) {
          look_for_conflicts({op.key.object, std::move(field)}, mixed);
        }
      }
    } else if (is_value(op.key.cell.kind())) {
      look_for_conflicts(op.key, mixed);
    }
  }
  for (const ObjectKey& object : mixed) {
    compare_types(object);
  }
}

// Records conflicts that a client may already have seen before `entry` overwrites them.
// Until the checkpoint job has compared them, one write may be in memory and a concurrent one on
// disk. If a client has read both, its next write may replace both, and then the losing write is
// gone. No client reads during a replay, so the replica itself reads these cells. It does the same
// for cells that a replay left undecided, because a client may have seen them before the crash
// (seed 1948).
void ConflictDetector::compare_undecided_cells(const Entry& entry) {
  MixedKeys mixed;
  std::set<ObjectKey> killed;
  for (const Op& op : entry.ops) {
    const auto* kill = std::get_if<Kill>(&op.change);
    if (kill != nullptr && kill->level != ScopeLevel::key) {
      if (!mutant("flush_decides_nothing")) {
        const bool one = kill->level == ScopeLevel::database;
        const auto objects = state_.memtable.generations().undecided(
            one ? std::optional(op.key.object.db) : std::nullopt);
        killed.insert(objects.begin(), objects.end());
      }
    } else if (state_.memtable.generations().is_undecided(op.key.object)) {
      if (kill != nullptr) {
        killed.insert(op.key.object);
      } else {
        note_undecided(op.key, mixed);
      }
    }
  }
  for (const ObjectKey& object : killed) {
    note_undecided(object, mixed);
  }
  for (const ObjectKey& object : mixed) {
    compare_types(object);
  }
}

void ConflictDetector::note_undecided(const ObjectKey& object, MixedKeys& mixed) {
  for (const CellName& name : state_.memtable.generations().undecided(object)) {
    note_undecided(CellKey{object, name}, mixed);
  }
}

void ConflictDetector::note_undecided(const CellKey& key, MixedKeys& mixed) {
  if (!is_value(key.cell.kind())) {
    return;
  }
  if (!state_.is_recovering && !replay_left_undecided_) {
    look_for_conflicts(key, mixed);
  } else if (const auto look = state_.memtable.look(key.object)) {
    if (std::popcount(look->types) > 1) {
      mixed.insert(key.object);
    }
    compare_values_of(key);
  }
}

void ConflictDetector::look_for_conflicts(const CellKey& key, MixedKeys& mixed) {
  const ConflictFinder::Note note = [this](Conflict line) { journal_.note(std::move(line)); };
  const ConflictFinder finder(state_.streams, note);
  static const OriginTotals no_increments;
  const Cells cells = state_.memtable.in_memory(key.object);
  const CellView cell = cells.find(key.cell);
  if (!cells.is_complete()) {
    state_.memtable.generations().leave_undecided(key.object);
    if (is_register(key.cell.kind()) && !cell.state.is_partial &&
        !stands_alone(cell, state_.origins)) {
      finder.compare(key.object, key.cell, std::get<DottedCell>(decode_value(cell, state_.origins)),
                     no_increments);
    }
    return;
  }
  const Kinds kinds(cells);
  if (!kinds.increments && !kinds.several_types && stands_alone(cell, state_.origins)) {
    return;
  }
  if (kinds.several_types) {
    mixed.insert(key.object);
  }
  compare_values_of(key);
}

void ConflictDetector::compare_cells(const std::vector<CellKey>& cells) {
  std::set<ObjectKey> compared;
  std::set<ObjectKey> documents;
  for (const CellKey& key : cells) {
    compare_values_of(key);
    if (compared.insert(key.object).second) {
      compare_types(key.object);
    }
    if (is_json(key.cell.kind()) && documents.insert(key.object).second) {
      json_.check_document(key.object);
    }
    state_.memtable.eviction().evict();
  }
}

void ConflictDetector::compare_values_of(const CellKey& key) {
  const auto name = register_of(key.cell);
  if (!name) {
    return;
  }
  const auto base = state_.memtable.read({key.object, *name});
  if (!base) {
    return;  // the next read reports the error
  }
  const ConflictFinder::Note note = [this](Conflict line) { journal_.note(std::move(line)); };
  const ConflictFinder finder(state_.streams, note);
  const auto kept = std::get<DottedCell>(**base);
  const auto other = increments_of(*name);
  if (!other) {
    finder.compare(key.object, *name, kept, OriginTotals{});
  } else if (const auto increments = state_.memtable.read({key.object, *other})) {
    finder.compare(key.object, *name, kept, std::get<OriginTotals>(**increments));
  }
}

void ConflictDetector::compare_types(const ObjectKey& object) {
  VisibleType shown;
  const auto seen = state_.memtable.for_each(
      object, CellName::first_at(CellKind{0}), CellKind{0xFF},
      [&](const CellName& cell, const CellValue& value) { return shown.see(cell, value); });
  if (seen) {
    const ConflictFinder::Note note = [this](Conflict line) { journal_.note(std::move(line)); };
    ConflictFinder(state_.streams, note).compare(object, shown);
  }
}

void ConflictDetector::end_replay() {
  replay_left_undecided_ = state_.memtable.generations().any_undecided();
  journal_.forget_counts();
}

void ConflictDetector::checkpoint_done(const CheckpointDone& done) {
  journal_.rows_written(!done.error);
  for (const Conflict& conflict : done.conflicts) {
    journal_.note_stored(conflict);
  }
  if (done.conflicts_dropped > 0 && !done.error) {
    journal_.note_dropped(done.conflicts_dropped, done.conflicts_dropped_up_to);
  }
  if (!done.error) {
    replay_left_undecided_ = false;
  }
}

}  // namespace starling::replica
