#include "server/replica/memtable/warmups.h"

#include <memory>
#include <utility>

#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// A scan reads about five rows in the time of one lookup. So a warm-up costs at most some times
// more than the lookups before it. Lists and streams are used at their ends, and get none.
void Warmups::begin_if_cheaper(ObjectEntry& entry, std::size_t done, std::size_t due) {
  constexpr std::size_t rows_per_lookup = 32;
  constexpr std::size_t bytes_per_row = 160;  // with a short value
  const std::optional<Counts>& counts = entry.counts;
  if (!entry.loaded || entry.complete || !counts || counts->list_elements != 0 ||
      counts->stream_entries != 0 || counts->stream_states != 0) {
    return;
  }
  if (entry.warmup == nullptr) {
    entry.warmup = std::make_unique<Warmup>();
  }
  Warmup& warmup = *entry.warmup;
  warmup.lookups += done;
  const auto rows = static_cast<std::size_t>(counts->elements + counts->fields + counts->members);
  if (warmup.has_begun ||
      warmup.lookups + due <= table_.limits_.backfill_cells + rows / rows_per_lookup ||
      table_.bytes() + rows * bytes_per_row > table_.limits_.memory_bytes / 4 * 3) {
    return;
  }
  warmup.has_begun =
      table_.backfills_.start({entry.key, Backfill::Kind::cells}, [this](BackfillStep& step) {
        ObjectEntry* const found = table_.entry(step.object);
        const bool goes_on =
            found != nullptr && found->warmup != nullptr && found->warmup->has_begun;
        return !goes_on || advance(*found, step);
      });
}

bool Warmups::advance(ObjectEntry& entry, BackfillStep& step) {
  const std::optional<CellName>& last = entry.warmup->last;
  const std::string prefix = encode_object_prefix(only_group, entry.key);
  const std::string from = last ? encode_cell_key(only_group, {entry.key, *last}) + '\0' : prefix;
  const auto snapshot = table_.store_.snapshot();
  const auto rows = snapshot->scan(from, prefix_end(prefix));
  for (; step.cells > 0; --step.cells) {
    auto row = rows->valid() ? decode_cell_key(rows->key()) : std::nullopt;
    if ((rows->valid() ? !row : !rows->status()) ||
        table_.bytes() > table_.limits_.memory_bytes / 8 * 7) {
      entry.warmup.reset();
      return true;
    }
    auto cell = last ? entry.cells.lower_bound(*last) : entry.cells.begin();
    if (cell != entry.cells.end() && cell->first == last) {
      ++cell;
    }
    if (cell != entry.cells.end() && (!row || cell->first < row->cell)) {
      warm_cell(entry, cell->first, empty_cell(cell->first.kind()));
      continue;
    }
    if (!row) {
      end(entry);
      return true;
    }
    auto base = table_.base_of(entry.key, row->cell.kind(), rows->value());
    if (!base) {
      entry.warmup.reset();
      return true;
    }
    step.cells -= static_cast<std::int64_t>(rows->value().size() / BackfillStep::bytes_per_cell);
    warm_cell(entry, std::move(row->cell), std::move(*base));
    rows->next();
  }
  return false;
}

// Known counts show a scan that has ended too early.
void Warmups::end(ObjectEntry& entry) {
  const Counts found = std::exchange(entry.warmup, nullptr)->counts;
  if (!entry.counts || has_uncounted(entry) || entry.counts == found) {
    entry.complete = true;
    entry.counts = found;
    mark_all_counted(entry);
  }
}

// A cell in memory is never older than its row.
void Warmups::warm_cell(ObjectEntry& entry, CellName name, CellValue base) {
  Presence now = presence_of(base);
  if (const auto cell = entry.cells.find(name); cell != entry.cells.end()) {
    if (!cell->second.is_whole()) {
      table_.join(entry, cell, std::move(base));
    }
    now = presence_of(cell->second);
  } else if (!is_empty(base)) {
    (void)table_.put_clean(entry, name, std::move(base));
  }
  note_change(entry, name, Presence::absent, now);
  entry.warmup->last = std::move(name);
}

// Registers come before totals, and totals count from their own warm-up on.
void Warmups::note_change(ObjectEntry& entry, const CellName& name, Presence before, Presence now) {
  if (!is_element(name.kind()) || before == now) {
    return;
  }
  const bool has_other_half = has_twin(name.kind()) && entry.is_warm(twin_of(name)) &&
                              presence_in(entry, twin_of(name)) == Presence::present;
  entry.warmup->counts +=
      *Item::of_half(name.kind(), before, now, presence(has_other_half)).change();
}

}  // namespace starling::replica
