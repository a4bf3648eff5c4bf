// Finds the entries that may cause a conflict, and compares the cells that they write.
#include <bit>
#include <iterator>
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
    auto first = cells.begin();
    while (first != cells.end() && !is_value(first->first.kind())) {
      // A hash may have as many deadlines as fields.
      first = first->first.kind() == CellKind::field_deadline
                  ? cells.lower_bound(CellName::behind(CellKind::field_deadline))
                  : std::next(first);
    }
    if (first != cells.end()) {
      const CellKind last = cells.back().first.kind();
      several_types = object_type(first->first.kind()) != object_type(last);
      increments = several_types || is_totals(last);
    }
  }
};

// True if the write is the only live value of its cell, so that no other write has lost. That is
// the case for nearly every write.
bool stands_alone(const Cells& cells, const CellName& name) {
  const auto cell = cells.find(name);
  if (cell == cells.end() || !cell->second.is_whole()) {
    return false;
  }
  const auto* dotted = std::get_if<DottedCell>(&cell->second.value());
  return dotted != nullptr && dotted->siblings().size() < 2;
}

bool is_register(CellKind kind) {
  return kind == CellKind::string_register || kind == CellKind::hash_field ||
         kind == CellKind::scored_member || kind == CellKind::list_element ||
         kind == CellKind::stream_entry;
}

// The fields in memory that have live increments.
std::vector<CellName> incremented_fields(const MemTable::Glance& glance) {
  std::vector<CellName> fields;
  if (glance.cells == nullptr) {
    return fields;
  }
  for (auto cell = glance.cells->lower_bound(CellName::first_at(CellKind::hash_totals));
       cell != glance.cells->end() && cell->first.kind() == CellKind::hash_totals; ++cell) {
    if (is_present(cell->second.value())) {
      fields.push_back(twin_of(cell->first));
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
  for (const Op& op : entry.ops) {
    // The values that a kill spares were compared before. But it may remove the number that won,
    // so that a text hides the increments of a string or field.
    if (const auto* kill = std::get_if<Kill>(&op.change)) {
      if (kill->level == ScopeLevel::key && !mutant("kill_hides_silently")) {
        look_for_conflicts({op.key.object, {CellKind::string_register, {}}});
        for (CellName& field : incremented_fields(memtable_.glance(op.key.object))) {
          look_for_conflicts({op.key.object, std::move(field)});
        }
      }
    } else if (is_value(op.key.cell.kind())) {
      look_for_conflicts(op.key);
    }
  }
}

// Records conflicts that a client may already have seen before `entry` overwrites them.
// Until the checkpoint job has compared them, one write may be in memory and a concurrent one on
// disk. If a client has read both, its next write may replace both, and then the losing write is
// gone. No client reads during a replay, so the replica itself reads these cells. It does the same
// for cells that a replay left undecided, because a client may have seen them before the crash
// (seed 1948).
void Group::note_conflicts_before(const Entry& entry) {
  for (const Op& op : entry.ops) {
    const auto* kill = std::get_if<Kill>(&op.change);
    if (kill == nullptr) {
      if (memtable_.is_undecided(op.key.object)) {
        note_undecided(op.key);
      }
    } else if (kill->level == ScopeLevel::key) {
      note_undecided(op.key.object);
    } else if (!mutant("flush_decides_nothing")) {
      const bool one = kill->level == ScopeLevel::database;
      for (const ObjectKey& object :
           memtable_.undecided(one ? std::optional(op.key.object.db) : std::nullopt)) {
        note_undecided(object);
      }
    }
  }
}

void Group::note_undecided(const ObjectKey& object) {
  for (const CellName& name : memtable_.undecided(object)) {
    note_undecided(CellKey{object, name});
  }
}

void Group::note_undecided(const CellKey& key) {
  if (!is_value(key.cell.kind())) {
    return;
  }
  if (!recovering_ && !replay_left_undecided_) {
    look_for_conflicts(key);
  } else if (const auto look = memtable_.look(key.object)) {
    compare_what_is_read(key, std::popcount(look->types) > 1);
  }
}

void Group::look_for_conflicts(const CellKey& key) {
  const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
  const ConflictFinder finder(streams_, note);
  static const OriginTotals no_increments;
  const MemTable::Glance glance = memtable_.glance(key.object);
  if (glance.is_packed) {
    if (!memtable_.plain_text(key.object) && !mutant("packed_conflict_silent")) {
      compare_what_is_read(key, std::popcount(memtable_.look(key.object)->types) > 1);
    }
    return;
  }
  if (!glance.complete) {
    memtable_.leave_undecided(key.object);
    const CellValue* base = is_register(key.cell.kind()) ? memtable_.in_memory(key) : nullptr;
    if (base != nullptr) {
      finder.compare(key.object, key.cell, std::get<DottedCell>(*base), no_increments);
    }
    return;
  }
  const Kinds kinds(*glance.cells);
  if (!kinds.increments && !kinds.several_types && stands_alone(*glance.cells, key.cell)) {
    return;
  }
  compare_what_is_read(key, kinds.several_types);
}

void Group::note_conflicts_in(const std::vector<CellKey>& cells) {
  for (const CellKey& key : cells) {
    compare_what_is_read(key, true);
    memtable_.evict();
  }
}

void Group::compare_what_is_read(const CellKey& key, bool several_types) {
  const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
  const ConflictFinder finder(streams_, note);
  if (const auto name = register_of(key.cell)) {
    const auto base = memtable_.read({key.object, *name});
    if (!base) {
      return;  // the next read reports the error
    }
    const auto kept = std::get<DottedCell>(**base);
    const auto other = increments_of(*name);
    if (!other) {
      finder.compare(key.object, *name, kept, OriginTotals{});
    } else if (const auto increments = memtable_.read({key.object, *other})) {
      finder.compare(key.object, *name, kept, std::get<OriginTotals>(**increments));
    }
  }
  if (several_types) {
    VisibleType shown;
    const auto seen = memtable_.for_each(
        key.object, CellName::first_at(CellKind{0}), CellKind{0xFF},
        [&](const CellName& cell, const CellValue& value) { return shown.see(cell, value); });
    if (seen) {
      finder.compare(key.object, shown);
    }
  }
}

}  // namespace starling::replica
