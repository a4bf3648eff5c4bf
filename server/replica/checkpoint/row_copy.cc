#include "server/replica/checkpoint/row_copy.h"

#include <utility>

#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {
namespace {

std::unexpected<StoreError> undecodable() {
  return std::unexpected(
      StoreError{StoreError::Code::corruption,
                 "the state of the other node holds a row that does not decode"});
}

}  // namespace

StoreResult<std::unique_ptr<StateCopy>> RowCopy::begin(Store& store, StateMeaning theirs,
                                                       const CopyPlace& place,
                                                       const ConflictRows& journal,
                                                       std::size_t sort_bytes) {
  auto file = place.replaces ? store.begin_new_state(place.position)
                             : store.begin_checkpoint(place.position);
  if (!file) {
    return std::unexpected(file.error());
  }
  std::unique_ptr<RowCopy> copy(
      new RowCopy(std::move(*file), std::move(theirs), store, sort_bytes));
  copy->indexer_.rows().put(checkpoint_key(), checkpoint_row_of_copy(copy->theirs_.row));
  for (const auto& [key, value] : journal) {
    copy->indexer_.rows().set(key, value);
  }
  return copy;
}

StoreResult<void> RowCopy::take(std::string_view rows, bool last) {
  ByteReader in(rows);
  while (!in.at_end()) {
    const std::string_view key = in.bytes();
    const std::string_view value = in.bytes();
    if (!in.ok() || key <= last_key_ || value.empty()) {
      return undecodable();
    }
    if (auto taken = take_row(key, value); !taken) {
      return taken;
    }
    last_key_ = key;
  }
  if (!in.ok()) {
    return undecodable();
  }
  if (!last) {
    return {};
  }
  complete_ = true;
  return indexer_.finish(*file_);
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
    return undecodable();
  }
  const CellKind kind = cell->cell.kind();
  const auto decoded = decode_stored(kind, value, theirs_.origins);
  if (!decoded) {
    return undecodable();
  }
  indexer_.see(key, *cell, empty_cell(kind), *decoded);
  return file_->put(key, value);
}

}  // namespace starling::replica
