// Writes a new state beside the present one, then replaces the present one.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "storage/disk/scratch_folder.h"
#include "storage/rocksdb/state_database.h"

namespace starling {

// The folder in incoming/ first holds the new state and, after the exchange, the old one. The
// destructor deletes the folder.
class StateReplacement final : public CheckpointWriter {
 public:
  // The new state begins with the files in `folder`/state, if there are any.
  [[nodiscard]] static StoreResult<std::unique_ptr<CheckpointWriter>> begin(StateDatabase& state,
                                                                            ScratchFolder folder,
                                                                            std::uint64_t position);

  StoreResult<void> put(std::string_view key, std::string_view value) override;
  StoreResult<void> erase(std::string_view key) override;
  StoreResult<void> finish() override;
  StoreResult<void> ingest() override;

 private:
  StateReplacement(StateDatabase& state, ScratchFolder folder)
      : state_(state), folder_(std::move(folder)) {}

  StateDatabase& state_;
  ScratchFolder folder_;
  std::unique_ptr<StateDatabase> fresh_;  // until it is complete
  std::unique_ptr<CheckpointWriter>
      rows_;  // the only checkpoint of the new state, until it is ingested
};

}  // namespace starling
