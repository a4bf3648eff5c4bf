// A store in memory whose checkpoints can fail, and which counts reads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/support/memory_store.h"

namespace starling::test {

class CountingRows final : public RowIterator {
 public:
  CountingRows(std::unique_ptr<RowIterator> rows, std::uint64_t& steps)
      : rows_(std::move(rows)), steps_(steps) {}

  bool valid() const override { return rows_->valid(); }
  std::string_view key() const override { return rows_->key(); }
  std::string_view value() const override { return rows_->value(); }
  std::string_view key_row() const override { return rows_->key_row(); }
  void next() override {
    ++steps_;
    rows_->next();
  }
  void seek(std::string_view key) override { rows_->seek(key); }
  StoreResult<void> status() const override { return rows_->status(); }

 private:
  std::unique_ptr<RowIterator> rows_;
  std::uint64_t& steps_;
};

class CountingSnapshot final : public Snapshot {
 public:
  CountingSnapshot(std::unique_ptr<Snapshot> snapshot, std::uint64_t& reads, std::uint64_t& scans,
                   std::uint64_t& steps, std::shared_ptr<void> token)
      : snapshot_(std::move(snapshot)),
        reads_(reads),
        scans_(scans),
        steps_(steps),
        token_(std::move(token)) {}

  std::uint64_t position() const override { return snapshot_->position(); }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    ++reads_;
    return snapshot_->get(key);
  }
  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override {
    ++scans_;
    return std::make_unique<CountingRows>(snapshot_->scan(from, to), steps_);
  }
  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override {
    return snapshot_->last_keys(from, to, count);
  }

 private:
  std::unique_ptr<Snapshot> snapshot_;
  std::uint64_t& reads_;
  std::uint64_t& scans_;
  std::uint64_t& steps_;
  std::shared_ptr<void> token_;
};

// A checkpoint that fails after its last row.
class FailingCheckpoint final : public CheckpointWriter {
 public:
  StoreResult<void> put(std::string_view, std::string_view) override { return {}; }
  StoreResult<void> erase(std::string_view) override { return {}; }
  StoreResult<void> ingest() override {
    return std::unexpected(StoreError{StoreError::Code::io, "the disk is on fire"});
  }
};

class TestStore final : public Store {
 public:
  TestStore() = default;
  explicit TestStore(std::unique_ptr<MemoryStore> store) : store_(std::move(store)) {}

  bool fail_checkpoints = false;
  std::uint64_t room_bytes = UINT64_MAX;     // writes do not lower it
  bool full = false;                         // the disk is full
  mutable std::uint64_t reads = 0;           // point reads of the state
  mutable std::uint64_t snapshot_reads = 0;  // the same, by snapshots
  mutable std::uint64_t scans = 0;
  mutable std::uint64_t scanned_rows = 0;
  std::uint64_t failed_checkpoints = 0;
  std::uint64_t side_files = 0;  // with the failures

  [[nodiscard]] auto open_snapshots() const { return snapshot_token_.use_count() - 1; }

  // The store as the next process finds it, after a power cut if requested.
  [[nodiscard]] std::unique_ptr<TestStore> restarted(bool after_power_cut = false) {
    if (!after_power_cut) {
      (void)store_->sync();
    }
    return std::make_unique<TestStore>(store_->clone());
  }

  StoreResult<void> append(std::uint64_t position, std::string_view record) override {
    return store_->append(position, record);
  }
  StoreResult<std::uint64_t> sync() override { return store_->sync(); }
  StoreResult<std::optional<std::string>> read_record(std::uint64_t position) const override {
    return store_->read_record(position);
  }
  unsigned format() const override { return store_->format(); }
  StoreResult<void> raise_format(unsigned format) override { return store_->raise_format(format); }
  LogBounds bounds() const override { return store_->bounds(); }
  StoreResult<void> truncate(std::uint64_t first_kept) override {
    return store_->truncate(first_kept);
  }
  std::uint64_t state_position() const override { return store_->state_position(); }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    ++reads;
    return store_->get(key);
  }
  std::unique_ptr<Snapshot> snapshot() const override {
    return std::make_unique<CountingSnapshot>(store_->snapshot(), snapshot_reads, scans,
                                              scanned_rows, snapshot_token_);
  }
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(std::uint64_t position) override {
    if (fail_checkpoints) {
      ++failed_checkpoints;
      return std::make_unique<FailingCheckpoint>();
    }
    return store_->begin_checkpoint(position);
  }
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t position) override {
    return store_->begin_new_state(position);
  }
  StoreResult<std::unique_ptr<SideFile>> begin_side_file() override {
    ++side_files;
    if (full) {
      return std::unexpected(StoreError{StoreError::Code::no_space, "the disk is full"});
    }
    return store_->begin_side_file();
  }
  std::uint64_t log_bytes(std::uint64_t behind) const override { return store_->log_bytes(behind); }
  bool checkpoint_stalled() const override { return false; }
  StoreResult<void> put_fact(std::string_view name, std::string_view value) override {
    return store_->put_fact(name, value);
  }
  StoreResult<std::optional<std::string>> get_fact(std::string_view name) const override {
    return store_->get_fact(name);
  }
  bool has_room(std::uint64_t bytes) const override { return !full && bytes <= room_bytes; }

 private:
  std::shared_ptr<void> snapshot_token_ = std::make_shared<char>();  // each snapshot has a copy
  std::unique_ptr<MemoryStore> store_ = std::make_unique<MemoryStore>();
};

}  // namespace starling::test
