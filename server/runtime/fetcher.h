// Reads rows from disk on background threads, into the cache of the store.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/runtime/loop.h"
#include "server/runtime/worker.h"
#include "storage/store.h"

namespace starling {

// A command that needs rows from disk does not read them on the main thread. The fetcher loads them
// into the cache of the store, and then the command runs again. So several disk reads run in
// parallel, and commands whose data is in memory do not wait for the disk.
// Runs on: main thread.
class Fetcher {
 public:
  using OpenRows = std::function<std::unique_ptr<Snapshot>()>;  // runs on the threads
  Fetcher(OpenRows open_rows, Loop& loop) : open_rows_(std::move(open_rows)), loop_(loop) {}

  // Reads the rows whose keys begin with one of the prefixes. Afterwards `done` runs on the main
  // thread, even if a read failed: the command meets the same error when it runs again.
  void fetch(std::vector<std::string> prefixes, Task done);
  [[nodiscard]] Worker& threads() { return threads_; }

 private:
  static constexpr std::size_t max_threads = 4;  // parallel disk reads

  const OpenRows open_rows_;
  Loop& loop_;
  Worker threads_{"fetch", Worker::Rank::equal, max_threads};
};

}  // namespace starling
