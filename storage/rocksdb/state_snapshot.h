// A read-only view of the state as of one checkpoint.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include "storage/rocksdb/state_reader.h"
#include "storage/store.h"

namespace starling {

// The options with which every read begins.
[[nodiscard]] rocksdb::ReadOptions read_options();

// Counts a reader. The state cannot be replaced while there are readers.
class ReaderCount {
 public:
  explicit ReaderCount(std::atomic<std::uint64_t>& readers) : readers_(readers) { ++readers_; }
  ~ReaderCount() { --readers_; }
  ReaderCount(const ReaderCount&) = delete;
  ReaderCount& operator=(const ReaderCount&) = delete;

 private:
  std::atomic<std::uint64_t>& readers_;
};

class StateSnapshot final : public Snapshot {
 public:
  // With a null `snapshot`, each read gets the latest rows.
  StateSnapshot(const StateReader& state, const rocksdb::Snapshot* snapshot, std::uint64_t position,
                Reach reach);
  ~StateSnapshot() override;

  std::uint64_t position() const override { return position_; }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override;
  // An iterator keeps the files that it needs, so it may outlive the snapshot.
  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override;
  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override;

 private:
  const StateReader& state_;
  ReaderCount counted_;
  rocksdb::ReadOptions read_;  // with RocksDB's snapshot
  std::uint64_t position_;
  Reach reach_;
};

// Iterates over a range of rows. The store's own rows are left out, so that both kinds of store
// give the same rows.
class StateRows final : public RowIterator {
 public:
  StateRows(const StateReader& state, rocksdb::ReadOptions read, Reach reach, std::string_view from,
            std::string_view to);

  bool valid() const override { return it_->Valid(); }
  std::string_view key() const override;
  std::string_view value() const override;
  void next() override;
  void seek(std::string_view key) override;
  StoreResult<void> status() const override;

 private:
  void skip_own_rows();

  const StateReader& state_;
  ReaderCount counted_;
  Reach reach_;
  std::string from_;
  std::string to_;
  rocksdb::Slice upper_bound_;  // into to_; the iterator points at it
  std::unique_ptr<rocksdb::Iterator> it_;
};

}  // namespace starling
