#include "server/replica/memtable/stored/row_merge.h"

#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

RowMerge::RowMerge(MemTable& table, ObjectEntry& entry, CellName from, std::size_t cells)
    : table_(table),
      object_(entry.object()),
      has_tombstone_(table.generations().has_range_tombstone(object_)),
      edit_(table.generations(), entry),
      cells_(entry.cells),
      last_(std::move(from)),
      at_(cells_.lower_bound(last_)),
      has_begun_(last_.order() == 0),
      cells_left_(cells) {}

StoreResult<Presence> RowMerge::add(const CellName& name, std::optional<std::string_view> row) {
  if (!pass_cells_before(&name)) {
    return Presence::unknown;
  }
  const auto base = row ? base_of(name.kind(), *row) : no_row;
  if (!base && (!cells_.is_at(at_, name) || cells_.state(at_).is_partial)) {
    return std::unexpected(base.error());
  }
  // A corrupt row that a write has replaced counts as a value, as in `has_stored_text`.
  const Base known = base.value_or(Base{{}, Presence::present});
  put(name, known);
  return known.presence;
}

bool RowMerge::finish(const std::optional<CellName>& to) {
  if (!has_begun_ || last_ != to) {
    if (!pass_cells_before(to ? &*to : nullptr)) {
      return false;
    }
    if (to) {
      put(*to, no_row);
    }
  }
  if (!to || !cells_.has_gap_before(at_)) {
    close_gap();
  }
  return true;
}

StoreResult<RowMerge::Base> RowMerge::base_of(CellKind kind, std::string_view row) {
  if (!has_tombstone_ && only_sibling(kind, row, table_.origins())) {
    return Base{row, Presence::present};
  }
  auto value = TRY(table_.loader().decode(object_, kind, row));
  table_.generations().apply_tombstones(object_, value);
  if (is_empty(value)) {
    table_.checkpoints().note_dead_cell();
    return no_row;
  }
  survivors_ = encode_stored(kind, value, table_.origins());
  return Base{survivors_, presence_of(value)};
}

// These cells have no row. Returns false if the merge has ended.
bool RowMerge::pass_cells_before(const CellName* name) {
  if (!has_begun_ && (name == nullptr || last_ != *name)) {
    put(last_, no_row);
  }
  while (cells_left_ > 0 && !cells_.is_end(at_) &&
         (name == nullptr || cells_.cell(at_).lies_before(*name))) {
    put(cells_.cell(at_).name(), no_row);
  }
  return cells_left_ > 0;
}

// A name without a value gets an empty cell, because the merge may end there.
void RowMerge::put(const CellName& name, Base base) {
  const bool is_here = cells_.is_at(at_, name);
  const bool is_missing = !is_here && cells_.has_gap_before(at_);
  if (is_here) {
    join(name, base);
  } else if (is_missing) {
    const bool is_visible = is_value(name.kind()) && base.presence == Presence::present;
    at_ = edit_.insert(at_, {name, CellState{.is_visible = is_visible}, base.bytes});
    table_.eviction().note_load(Generation::bytes_of(cells_.cell(at_)));
  }
  if (is_here || is_missing) {
    if (has_begun_) {
      close_gap();
    }
    at_ = cells_.next(at_);
  }
  has_progress_ = has_progress_ || has_begun_ || is_missing;
  cells_left_ -= std::exchange(has_begun_, true) ? 1 : 0;
  last_ = name;
}

void RowMerge::join(const CellName& name, Base base) {
  CellState state = cells_.state(at_);
  if (state.marks == table_.generations().live().mark() && state.was == Presence::unknown) {
    state.was = base.presence;  // saves the checkpoint a read
  }
  if (!state.is_partial && !mutant("load_overwrites")) {
    edit_.set_state(at_, state);
    return;
  }
  const OriginTable& origins = table_.origins();
  CellDelta cell =
      state.is_partial ? decode_delta(cells_.cell(at_), origins) : CellDelta(name.kind());
  cell.join_onto(decode_delta({name.order(), {}, base.bytes}, origins));
  state.is_partial = false;
  state.is_visible = is_value(name.kind()) && is_present(cell.value());
  at_ = edit_.replace(at_, {name, state, encode_delta(name.kind(), cell, origins)});
  has_progress_ = true;
}

// Closes the gap before `at_`, and drops an empty cell that has only marked its border.
void RowMerge::close_gap() {
  edit_.set_gap_before(at_, false);
  if (at_ != Cells::Position()) {
    const Cells::Position before = cells_.previous(at_);
    if (const CellView cell = cells_.cell(before);
        cell.is_empty() && cell.state.marks == 0 && !cell.state.follows_gap) {
      at_ = edit_.erase(before);
    }
  }
}

}  // namespace starling::replica
