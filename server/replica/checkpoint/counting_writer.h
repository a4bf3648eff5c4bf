// Counts the rows that a checkpoint puts or erases.
#pragma once

#include <cstdint>
#include <string_view>

#include "server/replica/base/row_keys.h"
#include "storage/store.h"

namespace starling::replica {

// Both arguments must outlive it.
class CountingWriter final : public CheckpointWriter {
 public:
  CountingWriter(CheckpointWriter& writer, std::uint64_t& rows) : writer_(writer), rows_(rows) {}

  StoreResult<void> put(std::string_view key, std::string_view value) override {
    count(key);
    return writer_.put(key, value);
  }
  StoreResult<void> erase(std::string_view key) override {
    count(key);
    return writer_.erase(key);
  }
  StoreResult<void> finish() override { return writer_.finish(); }
  StoreResult<void> ingest() override { return writer_.ingest(); }

 private:
  // The index of the log follows the timing of ticks and syncs, not the data.
  void count(std::string_view key) {
    rows_ += key.starts_with(meta_prefix) && key.starts_with(meta_key('p')) ? 0 : 1;
  }

  CheckpointWriter& writer_;
  std::uint64_t& rows_;
};

}  // namespace starling::replica
