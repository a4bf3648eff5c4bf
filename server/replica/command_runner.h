// Runs commands of clients on the group.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/replica/base/clock.h"
#include "server/replica/base/yielder.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/effects.h"
#include "server/replica/key_evictor.h"
#include "server/replica/pending_effects.h"
#include "server/replica/readiness.h"
#include "server/replica/replica.h"
#include "server/replica/shards/handover.h"
#include "server/replica/state_machine/group.h"
#include "server/replica/strong/batches.h"

namespace starling::replica {

// A command runs only while this node serves clients. A write also needs room on the disk and in
// memory. While memory is full of data that is not on the disk yet, writes stall until a checkpoint
// has ended (R5.2). Writes that add data also wait while eviction is behind (R12.5).
// Runs on: main thread.
class CommandRunner {
 public:
  CommandRunner(Group& group, Batches& batches, const Readiness& readiness,
                const Handover& handover, const KeyEvictor& evictor,
                CheckpointScheduler& checkpoints, PendingEffects& pending)
      : group_(group),
        batches_(batches),
        readiness_(readiness),
        handover_(handover),
        evictor_(evictor),
        checkpoints_(checkpoints),
        pending_(pending) {}

  // See the functions of the same names in Replica.
  [[nodiscard]] Replica::Outcome run(const Replica::CommandFn& work,
                                     const Replica::ExecOptions& demand, Now now);
  [[nodiscard]] Replica::Outcome run_cooperatively(const Replica::CommandFn& work,
                                                   const Replica::ExecOptions& demand, Now now,
                                                   Yielder& turns);
  // Runs a request of the native protocol. `done`: it is answered. `wait`: a long command has
  // locked one of its keys, memory is full, or its slots are being handed over. `elsewhere`: it has
  // strong keys. `would_block`, only with `may_fetch`: a RowFetch for it is pending.
  [[nodiscard]] Replica::ExecStatus execute(const ClientRequest& request, bool may_fetch, Now now);
  // The same at the leader. nullopt: it has to wait.
  [[nodiscard]] std::optional<strong::Answer> execute_in_batch(const wire::Request& request,
                                                               Now now);
  [[nodiscard]] bool is_unlocked(const wire::Request& request);
  // Call this in each tick, before requests run again.
  void end_stall(Now now);

  // True while long commands run.
  [[nodiscard]] bool in_turns() const { return in_turns_ > 0; }
  [[nodiscard]] std::uint64_t stalls() const { return stalls_; }
  [[nodiscard]] std::uint64_t stall_us(Now now) const {
    return stall_us_ + (stalled_since_us_ ? now.monotonic_us - *stalled_since_us_ : 0);
  }

 private:
  // The part of `run` behind its checks.
  [[nodiscard]] Replica::Outcome run_admitted(const Replica::CommandFn& work,
                                              const Replica::ExecOptions& demand, Now now);
  void stall(Now now);
  [[nodiscard]] bool awaits_batch(const Replica::ExecOptions& demand) const;
  void set_guard(std::optional<KeyGuard>& guard, Replica::Keys keys) const;
  [[nodiscard]] Replica::ExecOptions demand_of(const wire::Request& request) const;
  [[nodiscard]] bool is_retry(const wire::Request& request, Now now);

  Group& group_;
  Batches& batches_;
  const Readiness& readiness_;
  const Handover& handover_;
  const KeyEvictor& evictor_;
  CheckpointScheduler& checkpoints_;
  PendingEffects& pending_;

  std::size_t in_turns_ = 0;
  std::optional<std::uint64_t> stalled_since_us_;  // set while writes wait for a checkpoint
  std::uint64_t stalls_ = 0;
  std::uint64_t stall_us_ = 0;
};

}  // namespace starling::replica
