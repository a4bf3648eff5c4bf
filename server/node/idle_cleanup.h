// Frees disk space once a node has no more writes, and after large deletes.
#pragma once

#include <cstdint>

#include "server/runtime/loop.h"
#include "server/telemetry/log.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling {

// Runs on: main thread; `worker` does the work.
class IdleCleanup {
 public:
  IdleCleanup(RocksDbStore& store, Executor& worker, Log& log)
      : store_(store), worker_(worker), log_(log) {}

  void after_second() {
    shrink_log();
    shrink_state();
    store_.reclaim_space();
  }

 private:
  void shrink_log();
  void shrink_state();

  RocksDbStore& store_;
  Executor& worker_;
  Log& log_;
  std::uint64_t log_position_ = 0;
  int seconds_without_writes_ = 0;
  std::uint64_t state_position_ = 0;
  std::uint64_t seconds_without_checkpoints_ = 0;
};

}  // namespace starling
