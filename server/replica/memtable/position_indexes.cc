#include "server/replica/memtable/position_indexes.h"

#include <string>
#include <utility>
#include <vector>

#include "crdt/free_buffer.h"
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

}  // namespace

std::optional<std::size_t> PositionIndexes::unread(const ObjectKey& object,
                                                   const ListReach& reach) {
  const Cached* const cached = find(object);
  if (cached == nullptr) {
    // Removed elements count, too: a queue leaves them behind until the next checkpoint.
    constexpr std::size_t few = 16;
    const MemTable::Glance list = cells_.glance(object);
    const bool is_short = list.is_packed || (list.complete && list.cells->size() <= few);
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
    const auto counts = cells_.counts(object);
    if (!counts) {
      return std::unexpected(counts.error());
    }
    cached = &add(object, {});
    if (counts->list_elements > 0) {
      cached->index.open_gap();
    }
  }
  use(*cached, turns != nullptr);
  PositionIndex& index = cached->index;
  auto read = catch_up(object, *cached);
  weigh(*cached);
  while (read && !index.whole()) {
    if (index.from_left() < reach.left) {
      read = read_on(object, index);
    } else if (index.from_right() < reach.right) {
      read = read_back(object, index);
    } else {
      break;
    }
    weigh(*cached);
    if (read && turns != nullptr && turns->should_yield() && !turns->yield()) {
      read = std::unexpected(stopped());
    }
  }
  if (!read) {  // keep the known part: other commands may use it between two turns
    cached->pins -= turns != nullptr ? 1 : 0;
    return std::unexpected(read.error());
  }
  return &index;
}

// Reads the next positions behind the known left part of the list. The index changes only after all
// reads have succeeded.
StoreResult<void> PositionIndexes::read_on(const ObjectKey& object, PositionIndex& index) {
  const PositionIndex::Gap gap = index.gap();
  const CellName first =
      gap.after.empty() ? CellName::first_at(CellKind::list_element) : list_cell(gap.after + '\0');
  std::vector<std::string> positions;
  // A command that reaches these elements will probably read them, too.
  const auto walked =
      cells_.for_each_and_cache(object, first, [&](const CellName& name, const CellValue& value) {
        if (!gap.before.empty() && name.subkey() >= gap.before) {
          return Walk::stop;
        }
        if (is_present(value)) {
          positions.emplace_back(name.subkey());
        }
        return positions.size() < batch ? Walk::on : Walk::stop;
      });
  if (!walked) {
    return walked;
  }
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
  const auto rest = cells_.for_each_back(object, CellKind::list_element, gap.before, batch,
                                         [&](const CellName& name, const CellValue&) {
                                           if (name.subkey() <= gap.after) {
                                             return Walk::stop;
                                           }
                                           positions.emplace_back(name.subkey());
                                           return Walk::on;
                                         });
  if (!rest) {
    return std::unexpected(rest.error());
  }
  if (!*rest || **rest <= gap.after) {
    index.close_gap();
  } else {
    index.know_right(**rest);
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

StoreResult<void> PositionIndexes::catch_up(const ObjectKey& object, Cached& cached) {
  for (const std::string& position : cached.pending) {
    const auto value = cells_.read(object, list_cell(position));
    if (!value) {
      return std::unexpected(value.error());
    }
    cached.index.put(position, is_present(**value));
  }
  free_buffer(cached.pending);
  return {};
}

}  // namespace starling::replica
