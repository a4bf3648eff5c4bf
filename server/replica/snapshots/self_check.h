// Reads the whole state for clients that would not notice a lost row, such as a mirror or an
// import.
#pragma once

#include <cstdint>
#include <optional>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "storage/store.h"
#include "wire/messages.h"

namespace starling::replica {

// Runs a StateCheck in the background, page by page, on one snapshot. Clients ask until it has
// passed, so no request waits for it, and all of them share one check.
// Runs on: main thread.
class SelfCheck {
 public:
  SelfCheck(const Store& store, SnapshotQueue& jobs) : store_(store), jobs_(jobs) {}

  // 1 if the last check has passed, 0 while one runs, or an error. Begins a check if none has
  // passed in this process, or with `repeats`.
  [[nodiscard]] wire::Result answer(bool repeats);
  // Call this when the state is about to be replaced. The next answer begins a new check.
  void cancel();

 private:
  enum class State : std::uint8_t { unchecked, running, passed };

  void read_page(SnapshotJob::Params page);
  void take(SnapshotJobDone done);

  const Store& store_;
  SnapshotQueue& jobs_;
  State state_ = State::unchecked;
  std::uint64_t check_ = 0;          // tells the pages of a cancelled check from later ones
  std::optional<StoreError> error_;  // of the last check, until a client has got it
};

}  // namespace starling::replica
