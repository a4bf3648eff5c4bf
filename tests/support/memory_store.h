// A store in memory, for tests and the simulator.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "storage/store.h"

namespace starling {

class MemorySideFile final : public SideFile {
 public:
  StoreResult<void> put(std::string_view key, std::string_view value) override;
  StoreResult<void> finish() override { return {}; }
  std::unique_ptr<RowIterator> rows() const override;

 private:
  std::shared_ptr<std::map<std::string, std::string, std::less<>>> rows_ =
      std::make_shared<std::map<std::string, std::string, std::less<>>>();
};

// Behaves like a disk: `crash` drops the records that were appended after the last `sync`, like a
// power cut. Ingested checkpoints and facts are durable at once.
// Runs on: one thread.
class MemoryStore final : public Store {
 public:
  // Returns an independent store with the same durable content, like a cloned disk or a restored
  // backup.
  [[nodiscard]] std::unique_ptr<MemoryStore> clone() const;
  // A power cut: drops everything that was not synced. The object is then the disk after the crash.
  void crash();
  // A snapshot that does not expand key rows.
  [[nodiscard]] std::unique_ptr<Snapshot> stored_rows() const;
  // No entry has room.
  void set_full(bool full) { full_ = full; }
  // Only deletes have room.
  void set_low(bool low) { low_ = low; }
  // Imitates rows that are on disk and not in the cache. `cached_snapshot` then finds only the
  // first `near_rows` rows of a range; any further row is the error `would_block`.
  void set_far(bool would_block, std::size_t near_rows = 0) {
    far_ = would_block;
    near_rows_ = near_rows;
  }

  StoreResult<void> append(std::uint64_t position, std::string_view record) override;
  StoreResult<std::uint64_t> sync() override;
  StoreResult<std::optional<std::string>> read_record(std::uint64_t position) const override;
  LogBounds bounds() const override;
  std::uint64_t log_bytes(std::uint64_t behind) const override;
  StoreResult<void> truncate(std::uint64_t first_kept) override;

  std::uint64_t state_position() const override { return state_position_; }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override;
  std::unique_ptr<Snapshot> snapshot() const override;
  std::unique_ptr<Snapshot> cached_snapshot() const override;
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(std::uint64_t position) override;
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t position) override;
  StoreResult<std::unique_ptr<SideFile>> begin_side_file() override {
    return std::make_unique<MemorySideFile>();
  }
  bool checkpoint_stalled() const override { return false; }

  unsigned format() const override { return format_; }
  StoreResult<void> raise_format(unsigned format) override {
    format_ = std::max(format_, format);
    return {};
  }
  StoreResult<void> put_fact(std::string_view name, std::string_view value) override;
  StoreResult<std::optional<std::string>> get_fact(std::string_view name) const override;

  bool has_room(std::uint64_t) const override { return !full_ && !low_; }
  bool has_room_to_delete(std::uint64_t) const override { return !full_; }

 private:
  friend class MemoryCheckpoint;
  using Rows = std::map<std::string, std::string, std::less<>>;

  struct Record {
    std::string bytes;
    std::uint64_t end = 0;  // log bytes up to here, counted since the log was last empty
  };
  std::map<std::uint64_t, Record> log_;
  std::uint64_t log_end_ = 0;  // last position ever appended, also if the log is empty
  std::uint64_t synced_ = 0;
  // A snapshot keeps the rows with which it was opened. So a checkpoint replaces them; it changes
  // them in place only if no snapshot uses them.
  std::shared_ptr<Rows> state_ = std::make_shared<Rows>();
  // Each open snapshot and each of its iterators has a copy. A new state waits for their end, as it
  // does in RocksDbStore.
  std::shared_ptr<const char> reads_ = std::make_shared<char>();
  std::uint64_t state_position_ = 0;
  std::map<std::string, std::string, std::less<>> facts_;
  unsigned format_ = 1;
  bool full_ = false;
  bool low_ = false;
  bool far_ = false;
  std::size_t near_rows_ = 0;
};

}  // namespace starling
