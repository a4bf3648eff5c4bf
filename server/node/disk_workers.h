// The threads of a node that read and write the disk.
#pragma once

#include <vector>

#include "server/runtime/driver.h"
#include "server/runtime/fetcher.h"
#include "server/runtime/worker.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling {

struct DiskWorkers {
  DiskWorkers(RocksDbStore& store, Loop& loop)
      : fetcher([&store] { return store.latest_rows(); }, loop) {}

  [[nodiscard]] Background executors() {
    return {log_sync, checkpoints, urgent, readers, transfer, fetcher.threads()};
  }
  // All but the thread of the log.
  [[nodiscard]] std::vector<Worker*> of_state() {
    return {&fetcher.threads(), &readers, &transfer, &checkpoints, &urgent};
  }

  Worker log_sync{"log-sync"};
  Worker checkpoints{"checkpoint", Worker::Rank::low_priority};
  Worker urgent{"urgent"};                                  // for checkpoints that writes wait for
  Worker readers{"reader", Worker::Rank::low_priority, 2};  // a backup reads two parts at a time
  Worker transfer{"transfer", Worker::Rank::low_priority};
  Fetcher fetcher;
};

}  // namespace starling
