// Writes a new state beside the present one, then replaces the present one.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>

#include "storage/rocksdb/state_database.h"

namespace starling {

// The folder in incoming/ first holds the new state and, after the exchange, the old one. The
// destructor deletes the folder.
class StateReplacement final : public CheckpointWriter {
 public:
  [[nodiscard]] static StoreResult<std::unique_ptr<CheckpointWriter>> begin(
      StateDatabase& state, const std::filesystem::path& incoming, std::uint64_t position);
  ~StateReplacement() override;

  StoreResult<void> put(std::string_view key, std::string_view value) override;
  StoreResult<void> erase(std::string_view key) override;
  StoreResult<void> finish() override;
  StoreResult<void> ingest() override;

 private:
  StateReplacement(StateDatabase& state, std::filesystem::path folder)
      : state_(state), folder_(std::move(folder)) {}

  StateDatabase& state_;
  std::filesystem::path folder_;
  std::unique_ptr<StateDatabase> fresh_;  // until it is complete
  std::unique_ptr<CheckpointWriter>
      rows_;  // the only checkpoint of the new state, until it is ingested
};

}  // namespace starling
