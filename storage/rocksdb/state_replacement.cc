#include "storage/rocksdb/state_replacement.h"

#include <system_error>
#include <utility>

#include "storage/disk/errors.h"

namespace starling {

StoreResult<std::unique_ptr<CheckpointWriter>> StateReplacement::begin(
    StateDatabase& state, const std::filesystem::path& incoming, std::uint64_t position) {
  std::unique_ptr<StateReplacement> replacement(new StateReplacement(state, incoming / "new"));
  std::error_code error;
  std::filesystem::remove_all(replacement->folder_, error);  // left by an earlier attempt
  if (!std::filesystem::create_directory(replacement->folder_, error)) {
    return std::unexpected(io_or_no_space(
        false,
        "making the folder " + replacement->folder_.string() + " failed: " + error.message()));
  }
  auto fresh = state.open_beside(replacement->folder_);
  if (!fresh) {
    return std::unexpected(fresh.error());
  }
  replacement->fresh_ = std::move(*fresh);
  auto rows = replacement->fresh_->begin_checkpoint(position);
  if (!rows) {
    return rows;
  }
  replacement->rows_ = std::move(*rows);
  return replacement;
}

StateReplacement::~StateReplacement() {
  rows_.reset();
  fresh_.reset();
  std::error_code ignored;  // if it fails, the next open deletes the folder
  std::filesystem::remove_all(folder_, ignored);
}

StoreResult<void> StateReplacement::put(std::string_view key, std::string_view value) {
  return rows_ ? rows_->put(key, value) : std::unexpected(refused("this state is complete"));
}

StoreResult<void> StateReplacement::erase(std::string_view key) {
  return rows_ ? rows_->erase(key) : std::unexpected(refused("this state is complete"));
}

StoreResult<void> StateReplacement::finish() {
  if (rows_) {
    if (auto ingested = rows_->ingest(); !ingested) {
      return ingested;
    }
    rows_.reset();
    fresh_.reset();
  }
  return {};
}

StoreResult<void> StateReplacement::ingest() {
  const auto finished = finish();
  return finished ? state_.exchange_with(folder_ / "state") : finished;
}

}  // namespace starling
