#include "storage/rocksdb/state_replacement.h"

#include <utility>

#include "common/try.h"
#include "storage/disk/errors.h"

namespace starling {

StoreResult<std::unique_ptr<CheckpointWriter>> StateReplacement::begin(StateDatabase& state,
                                                                       ScratchFolder folder,
                                                                       std::uint64_t position) {
  std::unique_ptr<StateReplacement> replacement(new StateReplacement(state, std::move(folder)));
  auto fresh = TRY(state.open_beside(replacement->folder_.path()));
  replacement->fresh_ = std::move(fresh);
  auto rows = TRY(replacement->fresh_->open_checkpoint(position));
  replacement->rows_ = std::move(rows);
  return replacement;
}

StoreResult<void> StateReplacement::put(std::string_view key, std::string_view value) {
  return rows_ ? rows_->put(key, value) : std::unexpected(refused("this state is complete"));
}

StoreResult<void> StateReplacement::erase(std::string_view key) {
  return rows_ ? rows_->erase(key) : std::unexpected(refused("this state is complete"));
}

StoreResult<void> StateReplacement::finish() {
  if (rows_) {
    TRY(rows_->ingest());
    rows_.reset();
    fresh_.reset();
  }
  return {};
}

StoreResult<void> StateReplacement::ingest() {
  TRY(finish());
  return state_.exchange_with(folder_.path() / "state");
}

}  // namespace starling
