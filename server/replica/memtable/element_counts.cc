#include "server/replica/memtable/element_counts.h"

#include <memory>
#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/memtable/stored/stored_object.h"

namespace starling::replica {
namespace {

Recount* recount_of(const Cells& cells) {
  return cells.has_directory() ? cells.directory().notes.recount.get() : nullptr;
}

// How a recount has a cell whose change it may lack; nullopt if it has the cell as it is now.
std::optional<Presence> as_counted(const Recount* recount, const CellName& name) {
  if (recount == nullptr) {
    return std::nullopt;
  }
  if (recount->cursor && name >= *recount->cursor) {
    return Presence::unknown;
  }
  const auto found = recount->uncounted.find(name);
  return found == recount->uncounted.end() ? std::nullopt : std::optional(found->second);
}

// How the counts have the other half of a field or member. `unknown`: as the disk has it.
Presence counted_twin(const Cells& cells, const CellName& name) {
  const CellKind kind = name.kind();
  if (!has_twin(kind) ||
      (!is_totals(kind) && cells.directory().counts_so_far()->totals_beside(kind) == 0)) {
    return Presence::absent;
  }
  const CellName twin = twin_of(name);
  const auto counted = as_counted(recount_of(cells), twin);
  return counted ? *counted : cells.find(twin).presence();
}

// Unlike `Cells::find` this notes no use, so a checkpoint may call it.
bool is_visible_in(const Cells& cells, const CellName& name) {
  const auto [at, is_here] = cells.seek(name);
  return is_here && cells.state(at).is_visible;
}

}  // namespace

// A register counts, and so do totals without one.
Counts count_cells(const Cells& cells) {
  Counts counts;
  for (std::size_t p = 0; p < cells.page_count(); ++p) {
    const Page& page = cells.page(p);
    std::size_t i = 0;
    while (i < page.size() && !is_value(page.kind(i))) {
      ++i;
    }
    if (const CellKind last = page.kind(page.size() - 1);
        i < page.size() && page.kind(i) == last && !is_totals(last)) {
      counts.add(last, page.tally().visible, false);
      continue;
    }
    for (; i < page.size(); ++i) {
      if (const CellKind kind = page.kind(i); page.state(i).is_visible && is_element(kind)) {
        counts.add(kind, 1,
                   is_totals(kind) &&
                       counts.of(object_type(kind)) > counts.totals_beside(twin_of(kind)) &&
                       is_visible_in(cells, twin_of(page.cell(i).name())));
      }
    }
  }
  return counts;
}

// ---------------------------------------------------------------- changes

void ElementCounts::note_change(const Cells& cells, const CellName& name, Presence before,
                                Presence now) {
  constexpr std::size_t node_bytes = 80;
  Directory& directory = cells.directory();
  Counts* const counts = directory.counts_so_far();
  if (counts == nullptr) {
    if (cells.is_complete()) {
      directory.counts = count_cells(cells);
    }
    return;
  }
  const bool is_known = before != Presence::unknown && now != Presence::unknown;
  if ((is_known && before == now) || as_counted(recount_of(cells), name)) {
    return;
  }
  if (const Presence twin = is_known ? counted_twin(cells, name) : Presence::unknown;
      twin != Presence::unknown) {
    counts->add(name.kind(), change_of(before, now), twin == Presence::present);
    return;
  }
  Generation& live = table_.generations().live();
  if (directory.counts) {
    directory.notes.recount = std::make_unique<Recount>(Recount{*counts, live.number()});
    directory.counts.reset();
  }
  directory.notes.recount->uncounted.emplace(name, before);
  live.uncounted_bytes += node_bytes + name.heap_bytes();
  live.add_bytes(node_bytes + name.heap_bytes());
}

void ElementCounts::set(Directory& directory, const std::optional<Counts>& counts) {
  directory.counts = counts;
  drop_recount(directory);
}

void ElementCounts::drop_void_recount(const ObjectEntry& entry, std::uint32_t first_missing) {
  if (const Recount* const recount = recount_of(entry.cells);
      recount != nullptr && recount->generation < first_missing && !mutant("counted_twice")) {
    drop_recount(entry.cells.directory());
  }
}

void ElementCounts::drop_recount(Directory& directory) {
  if (auto recount = std::move(directory.notes.recount)) {
    const std::size_t nodes = recount->uncounted.size();
    table_.garbage().add(std::move(recount), nodes);
  }
}

// ---------------------------------------------------------------- counting

void ElementCounts::catch_up(const ObjectKey& object) {
  if (const ObjectEntry* const entry = table_.objects().find(object);
      entry != nullptr && recount_of(entry->cells) != nullptr) {
    (void)count_anew(object);  // the command that needs the counts meets an error again
  }
}

StoreResult<Counts> ElementCounts::count_anew(const ObjectKey& object) {
  TRY(table_.backfills().run(object, Backfill::Kind::counts, nullptr,
                             [this](BackfillStep& step) { return count_some(step); }));
  return *table_.hold(object).cells.directory().counts;
}

void ElementCounts::finish(const ObjectKey& object, const Counts& counts) {
  set(Generations::Edit(table_.generations(), table_.hold(object)).directory(), counts);
}

// Tries the cheapest source first: the cells in memory, a recount, the stored counts, all cells.
StoreResult<bool> ElementCounts::count_some(BackfillStep& step) {
  ObjectEntry& entry = table_.hold(step.object);
  if (entry.cells.has_directory() && entry.cells.directory().counts) {
    return true;
  }
  if (entry.cells.is_complete()) {
    finish(step.object, count_cells(entry.cells));
    return true;
  }
  const auto state = table_.loader().rows();
  drop_void_recount(entry, table_.generations().first_missing_in(*state));
  if (recount_of(entry.cells) == nullptr &&
      !table_.generations().has_range_tombstone(step.object)) {
    TRY(begin_at_row(entry, *state));
  }
  Recount* const recount = recount_of(entry.cells);
  for (RowLookups rows(*state, step.object);
       recount != nullptr && (recount->cursor || !recount->uncounted.empty()); --step.cells) {
    if (step.cells <= 0) {
      return false;
    }
    TRY(count_next(entry, *recount, rows));
  }
  const auto counts = TRY(recount != nullptr ? recount->counts : walk(step.object));
  finish(step.object, counts);
  return true;
}

// Begins no recount if the stored counts have another version.
StoreResult<void> ElementCounts::begin_at_row(ObjectEntry& entry, const Snapshot& state) {
  const auto version = state.get(derived_version_key());
  if (!version || *version != derived_version) {
    return version ? StoreResult<void>() : std::unexpected(version.error());
  }
  const auto counts = stored_counts(state, encode_object_prefix(only_group, entry.object()));
  if (!counts || !*counts) {
    return counts ? StoreResult<void>() : std::unexpected(counts.error());
  }
  auto recount =
      std::make_unique<Recount>(Recount{**counts, table_.generations().first_missing_in(state)});
  if (!mutant("recount_skips_changes")) {
    recount->cursor = CellName::first_at(CellKind::set_element);
  }
  Generations::Edit(table_.generations(), entry).directory().notes.recount = std::move(recount);
  return {};
}

StoreResult<void> ElementCounts::count_next(ObjectEntry& entry, Recount& recount,
                                            RowLookups& rows) {
  if (!recount.cursor) {
    const auto first = recount.uncounted.begin();
    auto counted = count_cell(entry, first->first, first->second, rows);
    if (counted) {
      recount.uncounted.erase(first);
    }
    return counted;
  }
  const Cells& cells = entry.cells;
  const Generation& live = table_.generations().live();
  const Marks missing = recount.generation == live.number() ? live.mark() : both_marks;
  const auto at = cells.next_marked(cells.lower_bound(*recount.cursor), missing);
  if (cells.is_end(at)) {
    recount.cursor.reset();
    return {};
  }
  const CellState state = cells.state(at);
  const CellName name = cells.cell(at).name();
  auto counted = count_cell(
      entry, name, (state.marks & missing) == both_marks ? Presence::unknown : state.was, rows);
  if (counted) {
    recount.cursor = {name.kind(), name.place(), std::string(name.subkey()) + '\0'};
  }
  return counted;
}

// Adds the difference between a cell as it is `counted` and as it is now.
StoreResult<void> ElementCounts::count_cell(ObjectEntry& entry, const CellName& name,
                                            Presence counted, RowLookups& rows) {
  const auto stored = [&](const CellName& half) {
    const auto row = rows.get(half);
    return row ? table_.loader().take_row(entry, half, *row) : std::unexpected(row.error());
  };
  if (counted == Presence::unknown || entry.cells.find(name).state.is_partial) {
    const auto base = TRY(stored(name));
    counted = counted == Presence::unknown ? base : counted;
  }
  const Presence now = entry.cells.find(name).presence();
  if (now == counted) {
    return {};
  }
  const Presence known = counted_twin(entry.cells, name);
  const auto twin = TRY(known == Presence::unknown ? stored(twin_of(name)) : known);
  recount_of(entry.cells)
      ->counts.add(name.kind(), change_of(counted, now), twin == Presence::present);
  return {};
}

StoreResult<Counts> ElementCounts::walk(const ObjectKey& object) {
  StoreResult<Counts> counts;
  const auto count = [&](const CellName& name, const CellValue& value) {
    const auto twin = is_totals(name.kind()) && is_present(value)
                          ? table_.cell(object, twin_of(name))
                          : CellView();
    if (!twin) {
      counts = std::unexpected(twin.error());
      return MemTable::Walk::stop;
    }
    counts->add(name.kind(), is_present(value) ? 1 : 0, twin->state.is_visible);
    return MemTable::Walk::on;
  };
  TRY(table_.for_each(object, CellName::first_at(CellKind::set_element), CellKind{0xFF}, count));
  return counts;
}

}  // namespace starling::replica
