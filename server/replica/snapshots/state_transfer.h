// Takes over the state of a peer (R5.5, R7.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/effects.h"
#include "server/replica/pending_effects.h"
#include "server/replica/readiness.h"
#include "server/replica/replica.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/seal_check.h"
#include "server/replica/snapshots/repair_announcement.h"
#include "server/replica/state_damage.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// There are three kinds of transfer:
// - A join begins when no log reaches back to the entries that this node lacks. The state of a peer
//   is joined with ours. Meanwhile this node takes in no entries of peers.
// - A first copy begins instead if this node has nothing. The rows of the peer go straight into the
//   file of a checkpoint, or the files of the peer take the place of our state. A write of a
//   client ends it, and a join begins.
// - A replacement begins when our state is corrupt. The state of a peer takes its place, and our
//   log is replayed onto it.
// There is at most one transfer at a time. After a failure the next one uses another peer.
// docs/internals/peer-protocol.md has the order of messages, decision 0017 the reasons.
// Runs on: main thread.
class StateTransfer {
 public:
  // `ends`: a transfer adds the sealed origins that the peer knows.
  StateTransfer(Store& store, const Config& config, Group& group, Replicator& replicator,
                SealedOrigins& ends, SealCheck& seal_check, const Readiness& readiness,
                const StateDamage& damage, CheckpointScheduler& checkpoints,
                PendingEffects& pending);
  StateTransfer(const StateTransfer&) = delete;
  StateTransfer& operator=(const StateTransfer&) = delete;
  ~StateTransfer();

  // Begins a transfer or does its next step. `in_turns`: long commands are running.
  void run(bool in_turns, Effects& effects, Now now);
  // Keeps a slice for the next `run`.
  void received(const Link& from, wire::StateRows slice) {
    received_ = {from.node, std::move(slice)};
  }
  void job_done(StateJobDone done, Now now);
  // See Replica::install_state.
  [[nodiscard]] StoreResult<bool> install(Now now);

  [[nodiscard]] bool is_under_way() const { return transfer_ != nullptr; }
  // True if the new state is complete and waits for the end of long commands.
  [[nodiscard]] bool installs() const;
  // True if that state takes the place of ours. It also waits until nobody reads ours.
  [[nodiscard]] bool installs_replacement() const;
  // True if no checkpoint may begin: the file of the transfer fits only the present state, or it
  // is itself written as a checkpoint.
  [[nodiscard]] bool blocks_checkpoints() const;
  // A replacement needs the log behind this position. The largest number if there is none.
  [[nodiscard]] std::uint64_t needed_position() const;
  // Has our state replaced by that of this member, also after a restart; 0: of any. False, without
  // an effect, if no such member is connected and ready.
  [[nodiscard]] bool repair(std::uint64_t source);
  // True until the state of a named member has come, or that member has left.
  [[nodiscard]] bool awaits_repair() const;
  // After a replacement, writes the entry that expires the cursors of the feed (R13.2). Call it
  // before the record of the tick is taken.
  void announce_repair(Effects& effects, Now now);

  // True if a transfer has ended since the last call, with or without success. Entries of peers
  // that waited for it can now be applied.
  [[nodiscard]] bool take_finished() { return std::exchange(finished_, false); }
  // True if `ends` has grown since the last call: store it.
  [[nodiscard]] bool ends_changed() { return std::exchange(ends_changed_, false); }

  [[nodiscard]] std::optional<View::StateSync> progress() const;
  // These require is_under_way().
  [[nodiscard]] bool replaces() const;
  [[nodiscard]] bool copies() const;  // false: a join
  // Why the latest transfer failed, with the name of the peer; empty: it has not failed.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] std::uint64_t completed() const { return completed_; }

 private:
  struct Transfer;

  void begin(Now now);
  void begin_replacement(Effects& effects, Now now);
  [[nodiscard]] bool has_nothing() const;
  [[nodiscard]] bool accepts_files() const;
  // True if the result is a whole new state, not a checkpoint of ours.
  [[nodiscard]] bool exchanges_state() const;
  void start_job(Effects& effects);
  void ask_for_rows(Now now);
  void take_rows(Now now);
  // True if our state on disk reaches the position of the transfer and no checkpoint is running.
  [[nodiscard]] bool settled(const Effects& effects);
  void give_up(const std::string& why, Now now);
  void end();
  [[nodiscard]] bool may_be_source(std::uint64_t node) const;
  [[nodiscard]] std::vector<const Link*> replacements(std::uint64_t source) const;
  void guard_strong_keys();

  Store& store_;
  const Config& config_;
  Group& group_;
  Replicator& replicator_;
  SealedOrigins& ends_;
  SealCheck& seal_check_;
  const Readiness& readiness_;
  const StateDamage& damage_;
  CheckpointScheduler& checkpoints_;
  PendingEffects& pending_;

  std::unique_ptr<Transfer> transfer_;  // null: none is under way
  std::uint64_t not_before_us_ = 0;
  std::size_t failures_ = 0;  // in a row
  std::uint64_t completed_ = 0;
  bool began_empty_ = false;  // the latest transfer was a first copy, and has not succeeded
  bool finished_ = false;
  bool ends_changed_ = false;
  std::uint64_t repair_source_ = 0;
  bool source_changed_ = false;  // and not stored yet
  RepairAnnouncement announcement_{store_, group_};
  std::shared_ptr<const CopyPlace> copy_place_;  // where a replacement joins our log
  struct ReceivedRows {
    std::uint64_t node = 0;
    wire::StateRows slice;
  };
  std::optional<ReceivedRows> received_;  // the latest; only one slice is requested at a time
  std::string failure_;
};

}  // namespace starling::replica
