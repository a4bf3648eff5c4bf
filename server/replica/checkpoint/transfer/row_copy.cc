#include "server/replica/checkpoint/transfer/row_copy.h"

#include <functional>
#include <utility>

#include "common/try.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/transfer/peer_rows.h"

namespace starling::replica {

StoreResult<std::unique_ptr<StateCopy>> RowCopy::begin(Store& store, StateMeaning theirs,
                                                       const CopyPlace& place,
                                                       const ConflictRows& journal,
                                                       std::size_t sort_bytes) {
  auto file = TRY(place.replaces ? store.begin_new_state(place.position)
                                 : store.begin_checkpoint(place.position));
  std::unique_ptr<RowCopy> copy(new RowCopy(std::move(file), std::move(theirs), store, sort_bytes));
  copy->indexer_.rows().put(checkpoint_key(), checkpoint_row_of_copy(copy->theirs_.row));
  for (const auto& [key, value] : journal) {
    copy->indexer_.rows().set(key, value);
  }
  return copy;
}

StoreResult<void> RowCopy::take(std::string_view rows, bool last) {
  const auto take_one = std::bind_front(&RowCopy::take_row, this);
  if (auto taken = take_peer_rows(rows, last_key_, take_one); !taken || !last) {
    return taken;
  }
  complete_ = true;
  return indexer_.finish();
}

StoreResult<void> RowCopy::take_row(std::string_view key, std::string_view value) {
  ++rows_;
  if (key.starts_with(outcomes_begin())) {
    indexer_.rows().put(key, value);
    return {};
  }
  const bool ours = ByteReader(key).be<std::uint16_t>() == only_group;
  const auto cell = ours ? decode_cell_key(key) : std::nullopt;
  if (!cell) {
    return undecodable_peer_row();
  }
  const CellKind kind = cell->cell.kind();
  const auto decoded = decode_stored(kind, value, theirs_.origins);
  if (!decoded) {
    return undecodable_peer_row();
  }
  return indexer_.write(key, *cell, empty_cell(kind), *decoded, value);
}

}  // namespace starling::replica
