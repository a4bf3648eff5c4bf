#include "server/replica/memtable/indexes/position_indexes.h"

#include <string>
#include <utility>
#include <vector>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

using Walk = MemTable::Walk;

constexpr std::size_t batch = 256;

CellName list_cell(const std::string& position) { return {CellKind::list_element, position}; }

std::size_t missing(std::size_t wanted, std::size_t known) {
  return wanted > known ? wanted - known : 0;
}

bool reaches(const PositionIndex& index, const ListReach& reach) {
  return index.whole() || (index.from_left() >= reach.left && index.from_right() >= reach.right);
}

}  // namespace

PositionIndexes::PositionIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses)
    : CellIndexes(cells, cells.backfills(), Backfill::Kind::positions, garbage, uses) {}

std::optional<std::size_t> PositionIndexes::unread(const ObjectKey& object,
                                                   const ListReach& reach) {
  const Cached* const cached = find(object);
  if (cached == nullptr) {
    // Removed elements count, too: a queue leaves them behind until the next checkpoint.
    const Cells list = cells_.in_memory(object);
    const bool is_short = list.is_complete() && list.size() <= cells_.limits().unindexed_cells();
    return is_short ? std::nullopt : std::optional(reach.left + reach.right);
  }
  const PositionIndex& index = cached->index;
  return index.whole()
             ? 0
             : missing(reach.left, index.from_left()) + missing(reach.right, index.from_right());
}

StoreResult<PositionIndex*> PositionIndexes::get(const ObjectKey& object, const ListReach& reach,
                                                 Yielder* turns) {
  Cached* cached = find(object);
  if (cached == nullptr) {
    const auto counts = TRY(cells_.counts(object));
    cached = &add(object, {});
    if (counts.list_elements > 0) {
      cached->index.open_gap();
    }
  }
  // A pending removal shortens a known part, so the index may fall short of `reach` once.
  while (!cached->pending.empty() || !reaches(cached->index, reach)) {
    TRY(update(*cached, turns, [this, reach](Cached& one, BackfillStep& step) {
      return extend(one.index, reach, step);
    }));
  }
  weigh(*cached);
  use(*cached, turns != nullptr);
  return &cached->index;
}

StoreResult<bool> PositionIndexes::extend(PositionIndex& index, const ListReach& reach,
                                          BackfillStep& step) {
  for (; !reaches(index, reach) && step.cells > 0; step.cells -= std::int64_t{batch}) {
    TRY(index.from_left() < reach.left ? read_on(step.object, index)
                                       : read_back(step.object, index));
  }
  return reaches(index, reach);
}

// Reads the next positions behind the known left part of the list. The index changes only after all
// reads have succeeded.
StoreResult<void> PositionIndexes::read_on(const ObjectKey& object, PositionIndex& index) {
  const PositionIndex::Gap gap = index.gap();
  // Pops near an end need no index, and may have left many removed elements.
  const ListBounds* const bounds = cells_.in_memory(object).bounds(CellKind::list_element);
  const CellName first = list_cell(
      std::max(gap.after.empty() ? "" : gap.after + '\0', bounds != nullptr ? bounds->first : ""));
  std::vector<std::string> positions;
  TRY(cells_.for_each(object, first, first.kind(),
                      [&](const CellName& name, const CellValue& value) {
                        if (!gap.before.empty() && name.subkey() >= gap.before) {
                          return Walk::stop;
                        }
                        if (is_present(value)) {
                          positions.emplace_back(name.subkey());
                        }
                        return positions.size() < batch ? Walk::on : Walk::stop;
                      }));
  if (positions.size() < batch) {
    index.close_gap();
  } else {
    index.know_left(positions.back());
  }
  for (const std::string& position : positions) {
    index.put(position, true);
  }
  return {};
}

// Reads the positions before the known right part of the list. The index changes only after all
// reads have succeeded.
StoreResult<void> PositionIndexes::read_back(const ObjectKey& object, PositionIndex& index) {
  const PositionIndex::Gap gap = index.gap();
  std::vector<std::string> positions;
  const auto rest = TRY(walk_back(cells_, object, CellKind::list_element, gap.before, batch,
                                  [&](const CellName& name, const CellValue&) {
                                    if (name.subkey() <= gap.after) {
                                      return Walk::stop;
                                    }
                                    positions.emplace_back(name.subkey());
                                    return Walk::on;
                                  }));
  if (!rest || *rest <= gap.after) {
    index.close_gap();
  } else {
    index.know_right(*rest);
  }
  for (const std::string& position : positions) {
    index.put(position, true);
  }
  return {};
}

void PositionIndexes::note_change(const CellKey& key, Presence now) {
  Cached* const cached = find(key.object);
  if (cached == nullptr) {
    return;
  }
  if (now == Presence::unknown) {
    cached->pending.emplace_back(key.cell.subkey());
    if (is_far_behind(*cached)) {
      drop(key.object);
    }
    return;
  }
  if (now == Presence::present || !mutant("popped_kept")) {
    cached->index.put(key.cell.subkey(), now == Presence::present);
  }
  weigh(*cached);
}

StoreResult<void> PositionIndexes::look_up(const ObjectKey& object, PositionIndex& index,
                                           const std::string& position) {
  const auto value = TRY(cells_.read(object, list_cell(position)));
  index.put(position, is_present(*value));
  return {};
}

}  // namespace starling::replica
