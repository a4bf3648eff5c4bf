// Decides when a checkpoint begins (R5.2).
#pragma once

#include <cstdint>
#include <string>

#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/effects.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// A checkpoint begins when enough memory is dirty (by default 64 MiB), when the first change since
// the last one is old enough (60 seconds), when nobody has written for 3 seconds after a load (of a
// sixteenth of those 64 MiB or more), when a start would replay too much log (256 MiB), or when
// another part requests one. At most one runs at a time. A failed checkpoint is tried again after a
// pause, which grows. The log names the first failure, and the end of the failures.
// Runs on: main thread.
class CheckpointScheduler {
 public:
  CheckpointScheduler(const Store& store, Group& group, const Replicator& replicator,
                      const Config& config, PendingEffects& pending);

  // Requests a checkpoint as soon as possible.
  void request() { requested_ = true; }
  // Also skips the pause after a failed checkpoint.
  void request_now();
  // Returns false if checkpoints fail or are held up. The request stands, but nobody should wait.
  [[nodiscard]] bool request_unless_running();
  [[nodiscard]] bool is_requested() const { return requested_; }

  // Notes whether memory is full. Call this in each tick, after the requests of clients.
  void note_memory();
  // Begins a checkpoint if one is due. `postponed`: no checkpoint may begin in this tick.
  void run(bool postponed, Effects& effects, Now now);
  void done(const CheckpointDone& done, Now now);

  // True if clients write faster than checkpoints can. Long commands that write then wait, so that
  // room is left for short ones.
  [[nodiscard]] bool is_behind() const;
  // The number of the last checkpoint in the state database.
  [[nodiscard]] std::uint64_t ingested() const { return ingested_; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }
  // Why the latest checkpoint failed; empty: it succeeded.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  // The number of cells whose stored bytes did not decode.
  [[nodiscard]] std::uint64_t quarantined() const { return quarantined_; }
  // True if replay has filled the memory at the start and no checkpoint has made room yet.
  [[nodiscard]] bool started_full() const { return started_full_; }

 private:
  [[nodiscard]] bool has_enough() const;
  // When the next checkpoint is due if nobody writes until then.
  [[nodiscard]] std::uint64_t due_at_us() const;
  [[nodiscard]] bool has_waste(Now now);
  void fail(const std::string& why, Now now);

  const Store& store_;
  Group& group_;
  const Replicator& replicator_;
  const Config& config_;
  PendingEffects& pending_;

  bool requested_;
  bool postponed_ = false;  // in the latest tick
  bool was_full_ = false;   // at some time since the last checkpoint began
  bool started_full_;
  std::uint64_t dirty_since_us_ = 0;  // 0: clean
  std::uint64_t written_us_ = 0;      // when the log has grown to `log_position_`
  std::uint64_t log_position_ = 0;
  std::uint64_t look_for_waste_us_ = 0;
  bool has_waste_ = false;   // result of the latest search for waste
  bool had_enough_ = false;  // the last checkpoint began for its size, so in the middle of a load
  std::uint64_t not_before_us_ = 0;
  std::uint64_t retry_us_;             // the pause after the next failure
  std::uint64_t report_after_us_ = 0;  // 0: the latest checkpoint has succeeded
  std::uint64_t ingested_ = 0;
  std::uint64_t failures_ = 0;
  std::string failure_;
  std::uint64_t quarantined_ = 0;
};

}  // namespace starling::replica
