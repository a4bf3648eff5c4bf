#include "server/replica/checkpoint/state_copy.h"

#include <utility>

#include "crdt/mutants.h"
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

StoreResult<std::unique_ptr<StateCopy>> StateCopy::begin(Store& store, std::string_view about,
                                                         const CopyPlace& place,
                                                         ConflictRows journal) {
  auto theirs = StateMeaning::decode(about);
  if (!theirs) {
    return undecodable();
  }
  if (!place.seen.leq(theirs->seen) && !mutant("copy_of_older_state")) {
    return std::unexpected(StoreError{StoreError::Code::refused,
                                      "it has not seen yet what this node had when it asked"});
  }
  auto file = place.replaces ? store.begin_new_state(place.position)
                             : store.begin_checkpoint(place.position);
  if (!file) {
    return std::unexpected(file.error());
  }
  DerivedRows::Rows own_rows = std::move(journal);
  theirs->row.hlc = 0;  // a start would take over the clock of the peer, up to a minute ahead
  own_rows[checkpoint_key()] = theirs->row.encode();
  return std::unique_ptr<StateCopy>(
      new StateCopy(std::move(*file), std::move(*theirs), std::move(own_rows)));
}

StoreResult<void> StateCopy::take(std::string_view rows, bool last) {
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
  const auto put = put_own_rows_below(std::nullopt);
  return put ? file_->finish() : put;
}

StoreResult<void> StateCopy::take_row(std::string_view key, std::string_view value) {
  if (key < meta_prefix) {
    const bool ours = ByteReader(key).be<std::uint16_t>() == only_group;
    auto cell = ours ? decode_cell_key(key) : std::nullopt;
    if (!cell) {
      return undecodable();
    }
    const auto decoded = decode_stored(cell->cell.kind(), value, theirs_.origins);
    if (!decoded) {
      return undecodable();
    }
    indexer_->see(key, std::move(*cell), *decoded);
  } else if (key < outcomes_begin() || key >= outcomes_end()) {
    return undecodable();
  } else if (auto put = put_own_rows_below(key); !put) {
    return put;
  }
  ++rows_;
  return file_->put(key, value);
}

// These rows lie behind all cells, on both sides of the answers for retries.
StoreResult<void> StateCopy::put_own_rows_below(std::optional<std::string_view> end) {
  if (indexer_) {
    DerivedRows::Rows derived = indexer_->take_rows();
    indexer_.reset();
    derived.merge(own_rows_);
    own_rows_ = std::move(derived);
  }
  auto row = own_rows_.begin();
  for (; row != own_rows_.end() && (!end || row->first < *end); row = own_rows_.erase(row)) {
    const auto& [key, value] = *row;
    if (auto put = value ? file_->put(key, *value) : file_->erase(key); !put) {
      return put;
    }
  }
  return {};
}

}  // namespace starling::replica
