#include "server/replica/memtable/kills.h"

#include <algorithm>
#include <vector>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

// The first register from this cell on. A hash may have a million counters, which no kill changes.
Cells::Position next_register(const Cells& cells, Cells::Position at) {
  while (!cells.is_end(at) && is_totals(cells.kind(at))) {
    at = cells.lower_bound(CellName::behind(cells.kind(at)));
  }
  return at;
}

Cells::Position next_counter(const Cells& cells, Cells::Position at) {
  while (!cells.is_end(at) && !is_totals(cells.kind(at))) {
    at = cells.lower_bound(CellName::behind(cells.kind(at)));
  }
  return at;
}

bool has_more_registers(const Cells& cells, std::size_t count) {
  if (cells.size() <= count) {
    return false;
  }
  auto at = next_register(cells, {});
  for (; count > 0 && !cells.is_end(at); --count) {
    at = next_register(cells, cells.next(at));
  }
  return !cells.is_end(at);
}

bool has_sibling(MemTable& table, const CellView& cell, const VersionVector& context,
                 bool is_covered) {
  const CellValue value = decode_value(cell, table.origins());
  const auto* const dotted = std::get_if<DottedCell>(&value);
  return dotted != nullptr && std::ranges::any_of(dotted->siblings(), [&](const Sibling& one) {
           return context.covers(one.dot) == is_covered;
         });
}

// True if no register of the object survives, in memory or on disk.
bool covers_registers(MemTable& table, const Cells& cells, const VersionVector& context) {
  if (!table.generations().covers_older_ops(context)) {
    return false;
  }
  const Marks live = table.generations().live().mark();
  auto at = cells.next_marked({}, live);
  while (!cells.is_end(at) && !has_sibling(table, cells.cell(at), context, false)) {
    at = cells.next_marked(cells.next(at), live);
  }
  return cells.is_end(at) || mutant("dirty_cells_assumed");
}

// A partial cell has to remember the kill. A whole one changes only if the kill has seen a value.
void kill_each(MemTable& table, const ObjectKey& object, const Cells& cells,
               const OpContext& context) {
  SmallVector<CellName, 8> names;
  for (auto at = next_register(cells, {}); !cells.is_end(at);
       at = next_register(cells, cells.next(at))) {
    table.count_visits();
    if (const CellView cell = cells.cell(at);
        !cell.is_empty() && (context.saw_all || cell.state.is_partial ||
                             has_sibling(table, cell, context.seen, true))) {
      names.push_back(cell.name());
    }
  }
  for (const CellName& name : names) {
    table.writer().apply({object, name}, RegisterOp{context});
  }
}

// Replaces the cells of an entry by those that `next` finds, without a look at the others. `kept`
// is empty, and says whether gaps lie between them.
template <typename Next>
void keep_only(MemTable& table, ObjectEntry& entry, Cells kept, const Next& next) {
  const Cells& cells = entry.cells;
  CellEditor editor(kept, table.pages(), nullptr);
  if (cells.has_directory()) {
    editor.directory();
  }
  for (auto at = next(cells, {}); !cells.is_end(at); at = next(cells, cells.next(at))) {
    table.count_visits();
    const CellView cell = cells.cell(at);
    editor.insert(kept.end(), {cell.name(), cell.state, cell.bytes});
  }
  Generations::Edit(table.generations(), entry).reset(kept);
  entry.is_loaded = entry.cells.is_complete();
}

// Requires a range tombstone that covers all registers of the object, in memory and on disk.
void drop_registers(MemTable& table, ObjectEntry& entry) {
  keep_only(table, entry, entry.cells.is_complete() ? Cells::of_new_object() : Cells(),
            next_counter);
}

void drop_clean_cells(MemTable& table, ObjectEntry& entry) {
  keep_only(table, entry, Cells(), [](const Cells& cells, Cells::Position at) {
    return cells.next_marked(at, both_marks);
  });
}

void kill_key(MemTable& table, const ObjectKey& object, const OpContext& context) {
  table.indexes().drop(object);
  ObjectEntry& entry = table.hold(object);
  const Cells& cells = entry.cells;
  const bool has_many = has_more_registers(cells, table.limits().wholesale_cells);
  const bool everything = context.saw_all || covers_registers(table, cells, context.seen);
  if (cells.is_complete() && !(has_many && everything)) {
    kill_each(table, object, cells, {context.seen, everything});
    return;
  }
  // Also if the object is only on disk, so that the checkpoint finds out whether it still exists.
  ObjectChanges& changes = table.writer().touch(object).changes();
  std::optional<Counts> counts;
  if (everything && cells.has_directory() && cells.directory().counts) {
    counts = cells.directory().counts->without_registers();
  }
  if (has_many && everything) {
    drop_registers(table, entry);
  } else {
    kill_each(table, object, cells, {context.seen, everything});
  }
  if (cells.has_directory()) {
    table.element_counts().set(Generations::Edit(table.generations(), entry).directory(), counts);
  }
  table.generations().live().note_existence(changes, changes.existed, cells.existence());
  if (!(has_many && mutant("alone_forgotten"))) {
    table.generations().tombstones().add({ScopeLevel::key, object, context.seen, everything});
  }
}

// Clean cells are dropped, and a later read applies the range tombstone. So a flush makes no clean
// cell dirty.
void kill_wide(MemTable& table, const RangeTombstone& tombstone) {
  table.checkpoints().thaw(SIZE_MAX);
  table.indexes().drop(tombstone);
  std::vector<ObjectEntry*> covered;
  for (ObjectTable::Hand hand; ObjectEntry* const entry = table.objects().seek(hand); ++hand.slot) {
    if (tombstone.covers({entry->db(), {}})) {
      covered.push_back(entry);
    }
  }
  for (ObjectEntry* const entry : covered) {
    if (entry->marks == 0) {
      table.generations().drop(*entry);
    } else if (tombstone.everything) {
      drop_registers(table, *entry);
    } else {
      drop_clean_cells(table, *entry);
      kill_each(table, entry->object(), entry->cells, {tombstone.killed});
    }
  }
  table.key_counts().note_flush(tombstone);
  table.generations().tombstones().add(tombstone);
}

}  // namespace

void kill_scope(MemTable& table, ScopeLevel level, const ObjectKey& scope,
                const OpContext& context) {
  if (level == ScopeLevel::key) {
    kill_key(table, scope, context);
  } else {
    kill_wide(table, {level, scope, context.seen, context.saw_all});
  }
}

}  // namespace starling::replica
