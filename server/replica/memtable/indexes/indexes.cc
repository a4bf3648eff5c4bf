#include "server/replica/memtable/indexes/indexes.h"

#include <algorithm>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

Indexes::Indexes(MemTable& table)
    : memory_bytes_(table.limits().memory_bytes),
      scores(table, table.garbage(), uses_, memory_bytes_),
      positions(table, table.garbage(), uses_),
      field_deadlines(table, table.garbage(), uses_, memory_bytes_ / 16),
      estimates(table.garbage(), uses_, memory_bytes_ / 256),
      pending_entries(table, table.garbage(), uses_, table.limits().unindexed_cells(),
                      memory_bytes_ / 4) {}

void Indexes::note_change(const CellKey& key, const CellView& cell) {
  switch (key.cell.kind()) {
    case CellKind::scored_member:
    case CellKind::scored_totals:
      scores.note_change(key, cell);
      break;
    case CellKind::list_element:
      positions.note_change(key, cell.state.is_visible ? Presence::present : cell.presence());
      break;
    case CellKind::field_deadline:
      field_deadlines.note_change(key, cell);
      break;
    case CellKind::hyperloglog_root:
    case CellKind::hyperloglog_chunk:
      estimates.drop(key.object);
      break;
    case CellKind::stream_state:
      pending_entries.note_change(key, cell);
      break;
    default:
      break;
  }
}

void Indexes::drop(const ObjectKey& object) {
  scores.drop(object);
  positions.drop(object);
  field_deadlines.drop(object);
  if (!mutant("estimate_survives_kill")) {
    estimates.drop(object);
  }
  pending_entries.drop(object);
}

void Indexes::drop(const RangeTombstone& tombstone) {
  scores.drop(tombstone);
  positions.drop(tombstone);
  field_deadlines.drop(tombstone);
  estimates.drop(tombstone);
  pending_entries.drop(tombstone);
}

void Indexes::evict(std::size_t goal) {
  while (bytes() > goal) {
    // Every command on a hash needs its deadlines, so they keep a share even if memory is full.
    const bool keeps_deadlines = field_deadlines.bytes() <= memory_bytes_ / 4;
    const std::uint64_t oldest =
        std::min({scores.oldest_use(), positions.oldest_use(), estimates.oldest_use(),
                  pending_entries.oldest_use(),
                  keeps_deadlines ? UINT64_MAX : field_deadlines.oldest_use()});
    if (oldest == UINT64_MAX) {
      return;
    }
    if (oldest == scores.oldest_use()) {
      scores.drop_oldest();
    } else if (oldest == positions.oldest_use()) {
      positions.drop_oldest();
    } else if (oldest == estimates.oldest_use()) {
      estimates.drop_oldest();
    } else if (oldest == pending_entries.oldest_use()) {
      pending_entries.drop_oldest();
    } else {
      field_deadlines.drop_oldest();
    }
  }
}

}  // namespace starling::replica
