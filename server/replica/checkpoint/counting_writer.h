// Counts the rows that a checkpoint puts or erases.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/store.h"

namespace starling::replica {

// Both arguments must outlive it.
class CountingWriter final : public CheckpointWriter {
 public:
  CountingWriter(CheckpointWriter& writer, std::uint64_t& rows) : writer_(writer), rows_(rows) {}

  StoreResult<void> put(std::string_view key, std::string_view value) override {
    ++rows_;
    return writer_.put(key, value);
  }
  StoreResult<void> erase(std::string_view key) override {
    ++rows_;
    return writer_.erase(key);
  }
  StoreResult<void> finish() override { return writer_.finish(); }
  StoreResult<void> ingest() override { return writer_.ingest(); }

 private:
  CheckpointWriter& writer_;
  std::uint64_t& rows_;
};

}  // namespace starling::replica
