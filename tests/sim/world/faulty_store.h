// A simulated disk that fails on purpose.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tests/sim/base/fuse.h"
#include "tests/support/memory_store.h"

namespace starling::sim {

// A MemoryStore with faults: power cuts, crashes in the middle of any change, checkpoints that find
// no space or fail half-way. tests/storage tests damaged files.
class FaultyStore final : public Store {
 public:
  // -- faults --
  // The n-th change from now on fails, and so do all later ones until `revive`. The simulator then
  // treats the node as crashed at that change.
  void die_in(std::uint64_t steps) { fuse_.light(steps); }
  [[nodiscard]] bool dead() const { return dead_; }
  void revive();
  // Drops everything that was not synced.
  void cut_power() { disk_->crash(); }
  // A copy of all files, and the replacement of the disk by such a copy.
  [[nodiscard]] std::unique_ptr<MemoryStore> backup() const { return disk_->clone(); }
  void restore(std::unique_ptr<MemoryStore> backup);
  void leave_no_room_for_checkpoints(bool none) { no_room_ = none; }
  // Row number `rows` of the next checkpoint cannot be written. A second attempt succeeds.
  void cut_checkpoint_short(std::uint64_t rows) { rows_.light(rows); }
  void stall_checkpoints(bool stall) { stalled_ = stall; }
  void set_full(bool full) { disk_->set_full(full); }
  void set_low(bool low) { disk_->set_low(low); }
  // The next start finds its files damaged, until they are replaced.
  void damage() { damaged_ = true; }
  // Rows with this key prefix cannot be read until the state is replaced. A scan that began before
  // them skips them without an error.
  void spoil(std::string rows) { spoiled_ = std::move(rows); }
  // Deletes a row without a trace. False if there is none.
  [[nodiscard]] bool lose_row(std::string_view key);
  // The log record at this position cannot be read any more.
  void spoil_record(std::uint64_t position) { spoiled_record_ = position; }
  // The files of other nodes have a format that this one cannot read.
  void refuse_files() { refuses_files_ = true; }
  [[nodiscard]] bool damaged() const { return damaged_; }
  [[nodiscard]] bool has_damaged_rows() const { return !spoiled_.empty() || has_lost_row_; }

  void limit_key_rows(std::size_t bytes) { key_row_bytes_ = bytes; }

  [[nodiscard]] std::uint64_t synced_position() const { return synced_; }
  [[nodiscard]] std::uint64_t file_copies() const { return file_copies_; }  // that have begun
  [[nodiscard]] bool has_links() const { return !links_.expired(); }

  // -- Store --
  StoreResult<void> append(std::uint64_t position, std::string_view record) override;
  StoreResult<std::uint64_t> sync() override;
  StoreResult<std::optional<std::string>> read_record(std::uint64_t position) const override {
    if (position == spoiled_record_) {
      return std::unexpected(StoreError{StoreError::Code::corruption, "a corrupt record"});
    }
    return disk_->read_record(position);
  }
  LogBounds bounds() const override { return disk_->bounds(); }
  StoreResult<void> truncate(std::uint64_t first_kept) override;
  std::uint64_t state_position() const override { return disk_->state_position(); }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override;
  std::unique_ptr<Snapshot> snapshot() const override;
  // Only some rows are in the cache, sometimes only the beginning of a range.
  std::unique_ptr<Snapshot> cached_snapshot() const override {
    constexpr std::uint64_t one_in = 5;
    constexpr std::uint64_t max_rows = 4;
    const std::uint64_t snapshot = ++cached_snapshots_;
    disk_->set_far(snapshot % one_in == 0, snapshot / one_in % max_rows);
    return spoiled_.empty() ? disk_->cached_snapshot() : this->snapshot();
  }
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(std::uint64_t position) override;
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t position) override;
  StoreResult<std::unique_ptr<SideFile>> begin_side_file() override {
    return disk_->begin_side_file();
  }
  StoreResult<std::shared_ptr<const StateFiles>> link_state_files() const override;
  StoreResult<std::shared_ptr<IncomingFiles>> receive_state_files(std::uint64_t bytes) override;
  std::uint64_t log_bytes(std::uint64_t behind) const override { return disk_->log_bytes(behind); }
  bool checkpoint_stalled() const override { return stalled_; }
  unsigned format() const override { return disk_->format(); }
  StoreResult<void> raise_format(unsigned format) override;
  std::size_t key_row_bytes() const override {
    return std::min(key_row_bytes_, disk_->key_row_bytes());
  }
  StoreResult<void> put_fact(std::string_view name, std::string_view value) override;
  StoreResult<std::optional<std::string>> get_fact(std::string_view name) const override {
    return disk_->get_fact(name);
  }
  bool has_room(std::uint64_t bytes) const override { return disk_->has_room(bytes); }
  bool has_room_to_delete(std::uint64_t bytes) const override {
    return disk_->has_room_to_delete(bytes);
  }

 private:
  friend class FaultyCheckpoint;
  friend class SpoiledSnapshot;
  [[nodiscard]] bool is_spoiled(std::string_view key) const {
    return !spoiled_.empty() && key.starts_with(spoiled_);
  }
  [[nodiscard]] StoreError spoiled(std::string_view key) const;
  // Called before each change. False if the node crashes here.
  bool lives();

  std::unique_ptr<MemoryStore> disk_ = std::make_unique<MemoryStore>();
  Fuse fuse_;  // changes until the crash
  Fuse rows_;  // rows until one of a checkpoint cannot be written
  bool dead_ = false;
  bool no_room_ = false;
  bool stalled_ = false;
  bool damaged_ = false;
  bool has_lost_row_ = false;
  bool refuses_files_ = false;
  std::size_t key_row_bytes_ = SIZE_MAX;
  std::uint64_t file_copies_ = 0;
  mutable std::weak_ptr<const StateFiles> links_;  // the latest
  std::string spoiled_;
  std::optional<std::uint64_t> spoiled_record_;
  std::uint64_t synced_ = 0;
  mutable std::uint64_t cached_snapshots_ = 0;
};

}  // namespace starling::sim
