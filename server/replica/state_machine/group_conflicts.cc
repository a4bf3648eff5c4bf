// Finds the entries that may cause a conflict, and compares the cells that they write.
#include <bit>
#include <set>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/mutants.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/visibility.h"
#include "server/replica/state_machine/group.h"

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

StoreResult<void> Group::restore_conflicts() {
  const auto snapshot = store_.snapshot();
  const auto rows = snapshot->scan(dropped_conflicts_key(), conflict_keys_end());
  for (; rows->valid(); rows->next()) {
    conflicts_.restore(rows->key(), rows->value());
  }
  conflicts_.restored();
  return rows->status();
}

void Group::note_conflicts_of(const Entry& entry) {
  if (recovering_ && mutant("replay_notes_nothing")) {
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
        for (CellName& field : incremented_fields(memtable_.in_memory(op.key.object))) {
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
void Group::note_conflicts_before(const Entry& entry) {
  MixedKeys mixed;
  std::set<ObjectKey> killed;
  for (const Op& op : entry.ops) {
    const auto* kill = std::get_if<Kill>(&op.change);
    if (kill != nullptr && kill->level != ScopeLevel::key) {
      if (!mutant("flush_decides_nothing")) {
        const bool one = kill->level == ScopeLevel::database;
        const auto objects =
            memtable_.generations().undecided(one ? std::optional(op.key.object.db) : std::nullopt);
        killed.insert(objects.begin(), objects.end());
      }
    } else if (memtable_.generations().is_undecided(op.key.object)) {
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

void Group::note_undecided(const ObjectKey& object, MixedKeys& mixed) {
  for (const CellName& name : memtable_.generations().undecided(object)) {
    note_undecided(CellKey{object, name}, mixed);
  }
}

void Group::note_undecided(const CellKey& key, MixedKeys& mixed) {
  if (!is_value(key.cell.kind())) {
    return;
  }
  if (!recovering_ && !replay_left_undecided_) {
    look_for_conflicts(key, mixed);
  } else if (const auto look = memtable_.look(key.object)) {
    if (std::popcount(look->types) > 1) {
      mixed.insert(key.object);
    }
    compare_what_is_read(key);
  }
}

void Group::look_for_conflicts(const CellKey& key, MixedKeys& mixed) {
  const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
  const ConflictFinder finder(streams_, note);
  static const OriginTotals no_increments;
  const Cells cells = memtable_.in_memory(key.object);
  const CellView cell = cells.find(key.cell);
  if (!cells.is_complete()) {
    memtable_.generations().leave_undecided(key.object);
    if (is_register(key.cell.kind()) && !cell.state.is_partial && !stands_alone(cell, origins_)) {
      finder.compare(key.object, key.cell, std::get<DottedCell>(decode_value(cell, origins_)),
                     no_increments);
    }
    return;
  }
  const Kinds kinds(cells);
  if (!kinds.increments && !kinds.several_types && stands_alone(cell, origins_)) {
    return;
  }
  if (kinds.several_types) {
    mixed.insert(key.object);
  }
  compare_what_is_read(key);
}

void Group::note_conflicts_in(const std::vector<CellKey>& cells) {
  std::set<ObjectKey> compared;
  std::set<ObjectKey> documents;
  for (const CellKey& key : cells) {
    compare_what_is_read(key);
    if (compared.insert(key.object).second) {
      compare_types(key.object);
    }
    if (is_json(key.cell.kind()) && documents.insert(key.object).second) {
      look_at_document(key.object);
    }
    memtable_.eviction().evict();
  }
}

void Group::compare_what_is_read(const CellKey& key) {
  const auto name = register_of(key.cell);
  if (!name) {
    return;
  }
  const auto base = memtable_.read({key.object, *name});
  if (!base) {
    return;  // the next read reports the error
  }
  const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
  const ConflictFinder finder(streams_, note);
  const auto kept = std::get<DottedCell>(**base);
  const auto other = increments_of(*name);
  if (!other) {
    finder.compare(key.object, *name, kept, OriginTotals{});
  } else if (const auto increments = memtable_.read({key.object, *other})) {
    finder.compare(key.object, *name, kept, std::get<OriginTotals>(**increments));
  }
}

void Group::compare_types(const ObjectKey& object) {
  VisibleType shown;
  const auto seen = memtable_.for_each(
      object, CellName::first_at(CellKind{0}), CellKind{0xFF},
      [&](const CellName& cell, const CellValue& value) { return shown.see(cell, value); });
  if (seen) {
    const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
    ConflictFinder(streams_, note).compare(object, shown);
  }
}

}  // namespace starling::replica
