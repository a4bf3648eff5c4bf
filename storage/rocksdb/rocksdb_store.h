// The store on disk: a log and a RocksDB with the state, in one locked directory
// (docs/internals/storage-format.md).
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "storage/disk/failpoint.h"
#include "storage/store.h"

namespace rocksdb {
class Env;
}

namespace starling {

struct RocksDbOptions {
  std::size_t block_cache_bytes = 64 << 20;
  // The size of a log segment, a multiple of the page size. Unset: 1/2048 of the disk, from 256 KiB
  // to 8 MiB.
  std::optional<std::uint64_t> log_segment_bytes;
  std::uint64_t pending_compaction_limit_bytes = std::uint64_t{8} << 30;
  // Below this much free space, client writes are refused. Unset: 1 % of the disk, from 16 MiB to
  // 64 MiB.
  std::optional<std::uint64_t> free_space_reserve_bytes;
  // A sole member opens a corrupt directory and continues with what is left of it (R5.4).
  bool accept_loss = false;

  // For tests: the size of a state file, and the number of them that may be open. Small files give
  // a small state as many file borders as a large one has.
  std::uint64_t state_file_bytes = 64 << 20;
  int open_state_files = 512;
  rocksdb::Env* env = nullptr;  // for disks with faults
  Failpoint failpoint;          // for crash tests

  // Divides --memory: returns the options for the store's part of it.
  [[nodiscard]] static RocksDbOptions for_memory(std::uint64_t bytes);
};

// `Store` says which thread may call what. Closing keeps everything that the operating system has.
class RocksDbStore final : public Store {
 public:
  using Options = RocksDbOptions;

  // Refuses a directory that is foreign, newer, in use or corrupt, and does not change it. The
  // error says which and what to do.
  [[nodiscard]] static StoreResult<std::unique_ptr<RocksDbStore>> open(
      const std::filesystem::path& directory, const Options& options = {});
  ~RocksDbStore() override;

  // The damage that was accepted under `accept_loss`, as text.
  [[nodiscard]] const std::optional<std::string>& accepted_damage() const;
  // The log keeps files for reuse, which a node without writes does not need. Any thread.
  [[nodiscard]] bool has_spare_log_files() const;
  [[nodiscard]] StoreResult<void> delete_spare_log_files();
  bool take_log_file_request() override;
  void prepare_log_file() override;
  // Like `snapshot`, but it may show later checkpoints. It is for reads that only fill the cache: a
  // compaction that begins beside an older snapshot keeps the old rows, and runs a second time.
  [[nodiscard]] std::unique_ptr<Snapshot> latest_rows() const;
  // Begins the compaction that has waited during a load, if there is one. Any thread.
  void compact_after_load();
  // Writes the whole state again in the background, to free disk space. The result is empty
  // while that runs. Runs on: main thread.
  [[nodiscard]] StoreResult<void> begin_full_compaction();
  [[nodiscard]] std::optional<StoreResult<void>> full_compaction_result() const;
  // Begins a compaction in the background if deleted rows take a large part of the state.
  // Runs on: main thread.
  void reclaim_space();
  // The lookups and seeks in the state so far. Any thread.
  [[nodiscard]] std::uint64_t searches() const;

  StoreResult<void> append(std::uint64_t position, std::string_view record) override;
  StoreResult<std::uint64_t> sync() override;
  StoreResult<std::optional<std::string>> read_record(std::uint64_t position) const override;
  LogBounds bounds() const override;
  StoreResult<void> truncate(std::uint64_t first_kept) override;

  std::uint64_t state_position() const override;
  StoreResult<std::optional<std::string>> get(std::string_view key) const override;
  std::unique_ptr<Snapshot> snapshot() const override;
  std::unique_ptr<Snapshot> cached_snapshot() const override;
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(std::uint64_t position) override;
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t position) override;
  StoreResult<std::unique_ptr<SideFile>> begin_side_file() override;
  std::uint64_t log_bytes(std::uint64_t behind) const override;
  StoreResult<std::shared_ptr<const StateFiles>> link_state_files() const override;
  std::uint64_t state_bytes() const override;
  void clear_cache() const override;
  StoreResult<std::shared_ptr<IncomingFiles>> receive_state_files(std::uint64_t bytes) override;
  std::shared_ptr<void> delay_compactions() const override;
  bool checkpoint_stalled() const override;

  unsigned format() const override;
  StoreResult<void> raise_format(unsigned format) override;
  StoreResult<void> put_fact(std::string_view name, std::string_view value) override;
  StoreResult<std::optional<std::string>> get_fact(std::string_view name) const override;

  bool has_room(std::uint64_t bytes) const override;
  bool has_room_to_grow(std::uint64_t bytes) const override;
  bool has_room_to_delete(std::uint64_t bytes) const override;

 private:
  struct Parts;
  explicit RocksDbStore(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;  // hides RocksDB's headers
};

}  // namespace starling
