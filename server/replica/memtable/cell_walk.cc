#include "server/replica/memtable/cell_walk.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

StoreResult<void> CellWalk::run(const WalkVisitor& visit) {
  std::int64_t cells = INT64_MAX;
  TRY(run(visit, cells, nullptr));
  return {};
}

StoreResult<bool> CellWalk::run(const WalkVisitor& visit, std::int64_t& cells, Yielder* turns) {
  for (;;) {
    const Stop stop = run_in_memory(visit, cells, turns);
    if (stop == Stop::end || stop == Stop::pause) {
      return stop == Stop::end;
    }
    if (stop == Stop::gap) {
      // The rows may all be killed, and then leave no cells to count.
      cells -= is_behind_ && is_empty(value_) ? static_cast<std::int64_t>(fill_cells_) : 0;
      TRY(fill());
    }
  }
}

CellWalk::Stop CellWalk::run_in_memory(const WalkVisitor& visit, std::int64_t& cells,
                                       Yielder* turns) {
  if (name_.kind() > last_ || table_.is_nowhere(object_)) {
    return Stop::end;
  }
  ObjectEntry& entry = table_.hold(object_);
  entry.is_used = true;
  const Cells all = entry.cells;
  const std::uint64_t version = table_.pages().version();
  auto [at, is_at_name] = all.seek(name_);
  if (is_at_name && is_behind_) {
    at = all.next(at);
    is_at_name = false;
  }
  for (;; at = all.next(at), is_at_name = false) {
    if (is_at_name ? all.state(at).is_partial : all.has_gap_before(at)) {
      return Stop::gap;
    }
    if (all.is_end(at) || all.kind(at) > last_ ||
        (!prefix_.empty() && !all.cell(at).subkey.starts_with(prefix_))) {
      return Stop::end;
    }
    const WalkOn next = visit_cell(entry, at, visit);
    if (next == WalkOn::stop) {
      return Stop::end;
    }
    if (next == WalkOn::next_kind) {
      name_ = CellName::behind(name_.kind());
      is_behind_ = false;
    }
    if (--cells <= 0 || (turns != nullptr && turns->should_yield())) {
      return Stop::pause;
    }
    if (next == WalkOn::next_kind || version != table_.pages().version()) {
      return Stop::moved;
    }
  }
}

// A clean counter tombstone that no member needs leaves a large object, so that the next walk need
// not pass it. The disk may still have it, and no result depends on that (R9.2).
WalkOn CellWalk::visit_cell(ObjectEntry& entry, Cells::Position at, const WalkVisitor& visit) {
  const CellView cell = entry.cells.cell(at);
  entry.cells.note_use(at);
  table_.count_visits();
  // A move would wait for the bytes that were just copied (store forwarding).
  std::destroy_at(&name_);
  ::new (&name_) CellName(cell.name());
  is_behind_ = has_moved_ = true;
  decode_value(cell, table_.origins(), value_);
  if (cell.presence() == Presence::present) {
    return visit(name_, value_);
  }
  const auto* const totals = std::get_if<OriginTotals>(&value_);
  if (cell.state.marks != 0) {
    table_.checkpoints().note_dead_cell();
  } else if (totals != nullptr && !totals->empty() && entry.cells.has_directory() &&
             (totals->is_obsolete(table_.checkpoints().stable()) || mutant("gc_in_memory_eager"))) {
    Generations::Edit(table_.generations(), entry).erase(at);
  }
  return is_empty(value_) ? WalkOn::on : visit(name_, value_);
}

StoreResult<void> CellWalk::fill() {
  constexpr std::size_t max_cells = 512;
  if (std::exchange(has_moved_, false)) {  // otherwise it might evict its own progress
    table_.eviction().before_disk_read();
  }
  const auto to = last_ == CellKind{0xFF} ? std::nullopt : std::optional(CellName::behind(last_));
  const auto filled = table_.loader().fill(
      table_.hold(object_), name_, to, std::min(fill_cells_, table_.limits().whole_object_rows));
  fill_cells_ = std::min(2 * fill_cells_, max_cells);
  return filled ? StoreResult<void>() : std::unexpected(filled.error());
}

// ---------------------------------------------------------------- backwards

namespace {

// The last names in [begin, end), in descending order.
struct LastNames {
  std::vector<std::string> subkeys;
  std::string from;  // names before this one may be missing
  bool has_gap = false;
};

LastNames last_in_memory(MemTable& table, const Cells& cells, const CellName& begin,
                         const CellName& end, std::size_t count) {
  LastNames names;
  for (auto at = cells.lower_bound(end); !cells.is_at(at, begin);) {
    names.has_gap = names.has_gap || cells.has_gap_before(at);
    if (at == Cells::Position() || cells.cell(cells.previous(at)).lies_before(begin)) {
      break;
    }
    at = cells.previous(at);
    table.count_visits();
    const CellView cell = cells.cell(at);
    if (!cell.is_empty()) {
      names.subkeys.emplace_back(cell.subkey);
    } else if (cell.state.marks != 0) {
      table.checkpoints().note_dead_cell();
    }
    if (--count == 0) {
      names.from = std::string(cell.subkey);
      break;
    }
  }
  return names;
}

StoreResult<void> add_last_on_disk(MemTable& table, const ObjectKey& object, const CellName& begin,
                                   const CellName& end, std::size_t count, LastNames& names) {
  const CellName first = std::max(begin, CellName(begin.kind(), names.from));
  const std::string from = encode_cell_key(only_group, {object, first});
  const auto keys = TRY(
      table.loader().rows()->last_keys(from, encode_cell_key(only_group, {object, end}), count));
  for (const std::string& key : keys) {
    names.subkeys.push_back(key.substr(from.size() - first.subkey().size()));
  }
  if (keys.size() == count) {
    names.from = names.subkeys.back();
  }
  std::erase_if(names.subkeys, [&](const std::string& subkey) { return subkey < names.from; });
  std::ranges::sort(names.subkeys, std::ranges::greater());
  names.subkeys.erase(std::ranges::unique(names.subkeys).begin(), names.subkeys.end());
  // The reads of these cells fetch those that this leaves out.
  (void)table.loader().fill(table.hold(object), std::max(begin, CellName(begin.kind(), names.from)),
                            end, 2 * count + 1);
  return {};
}

}  // namespace

StoreResult<std::optional<std::string>> walk_back(MemTable& table, const ObjectKey& object,
                                                  CellKind kind, const std::string& before,
                                                  std::size_t count, const WalkVisitor& visit) {
  const auto entry = table.load(object);
  if (!entry || *entry == nullptr) {
    return entry ? StoreResult<std::optional<std::string>>() : std::unexpected(entry.error());
  }
  CellName end = before.empty() ? CellName::behind(kind) : CellName(kind, before);
  // Many removed elements may lie outside of the bounds, in memory and as tombstones of the state.
  const ListBounds* const bounds = (*entry)->cells.bounds(kind);
  const CellName begin(kind, bounds != nullptr ? bounds->first : std::string_view());
  if (bounds != nullptr && bounds->last) {
    end = std::min(end, CellName(kind, *bounds->last + '\0'));
  }
  if (end <= begin) {
    return std::nullopt;
  }
  LastNames names = last_in_memory(table, (*entry)->cells, begin, end, count);
  if (names.has_gap && !table.generations().are_stored_registers_killed(object)) {
    TRY(add_last_on_disk(table, object, begin, end, count, names));
  }
  CellValue value;
  for (const std::string& subkey : names.subkeys) {
    const CellName name(kind, subkey);
    const auto cell = TRY(table.cell(object, name));
    decode_value(cell, table.origins(), value);
    if (is_present(value) && visit(name, value) == WalkOn::stop) {
      return std::nullopt;
    }
  }
  return names.from.empty() ? std::nullopt : std::optional(std::move(names.from));
}

}  // namespace starling::replica
