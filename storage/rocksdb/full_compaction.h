// Writes the whole state again, to free disk space (decision 0061).
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include "storage/rocksdb/compaction_room.h"
#include "storage/store.h"

namespace starling {

// Drops tombstones and old versions that no snapshot needs. It takes one range of keys after the
// other. So it needs little disk space, and the files of new checkpoints never wait for longer than
// a range takes. Runs on: a thread of its own. Call its functions on the thread that opens the
// database.
class FullCompaction {
 public:
  enum class Goal : std::uint8_t {
    no_deleted_rows,  // moves all rows to the last level
    smallest_files,   // also writes all other tables again, and compresses with zstd
  };

  // `database` and `room` are in use until there is a result. `live_share`: of the bytes of the
  // tables, an estimate.
  [[nodiscard]] static StoreResult<std::unique_ptr<FullCompaction>> begin(rocksdb::DB& database,
                                                                          CompactionRoom& room,
                                                                          Goal goal,
                                                                          double live_share = 1);
  // Ends the work and waits for that. The database can then only be closed.
  void cancel();
  // Empty while the compaction runs.
  [[nodiscard]] std::optional<StoreResult<void>> result() const;

 private:
  using Table = rocksdb::LiveFileMetaData;
  struct Range {
    std::string first;
    std::optional<std::string> last;  // inclusive; empty: up to the end
  };

  FullCompaction(rocksdb::DB& database, CompactionRoom& room, Goal goal, double live_share)
      : database_(database), room_(room), goal_(goal), live_share_(live_share) {}

  [[nodiscard]] StoreResult<void> run();
  [[nodiscard]] std::vector<Range> ranges() const;
  [[nodiscard]] StoreResult<void> rewrite(const Range& range);
  [[nodiscard]] std::vector<Table> tables_in(const Range& range) const;
  [[nodiscard]] bool is_rewritten(const Table& table) const;
  [[nodiscard]] StoreResult<void> compact(const Range& range,
                                          rocksdb::BottommostLevelCompaction last_level);
  void set_compression(const char* name);

  rocksdb::DB& database_;
  CompactionRoom& room_;
  Goal goal_;
  double live_share_;
  std::uint64_t last_old_table_ = 0;  // the highest file number at the start
  std::shared_future<StoreResult<void>> result_;
};

}  // namespace starling
