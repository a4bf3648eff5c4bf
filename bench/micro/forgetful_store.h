// A store that accepts records and forgets them, so that only the core is measured.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tests/support/memory_store.h"

namespace starling::bench {

class ForgetfulStore final : public Store {
 public:
  StoreResult<void> append(std::uint64_t position, std::string_view) override {
    last_ = position;
    return {};
  }
  StoreResult<std::uint64_t> sync() override { return last_; }
  StoreResult<std::optional<std::string>> read_record(std::uint64_t) const override {
    return std::nullopt;
  }
  LogBounds bounds() const override { return {last_ + 1, last_}; }
  StoreResult<void> truncate(std::uint64_t) override { return {}; }
  std::uint64_t state_position() const override { return 0; }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    return empty_.get(key);
  }
  std::unique_ptr<Snapshot> snapshot() const override { return empty_.snapshot(); }
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(std::uint64_t) override {
    return std::unexpected(StoreError{StoreError::Code::refused, "no checkpoints here"});
  }
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t) override {
    return std::unexpected(StoreError{StoreError::Code::refused, "no checkpoints here"});
  }
  StoreResult<std::unique_ptr<SideFile>> begin_side_file() override {
    return empty_.begin_side_file();
  }
  std::uint64_t log_bytes(std::uint64_t) const override { return 0; }
  bool checkpoint_stalled() const override { return true; }
  StoreResult<void> put_fact(std::string_view, std::string_view) override { return {}; }
  StoreResult<std::optional<std::string>> get_fact(std::string_view name) const override {
    return empty_.get_fact(name);
  }
  bool has_room(std::uint64_t) const override { return true; }

 private:
  MemoryStore empty_;
  std::uint64_t last_ = 0;
};

}  // namespace starling::bench
