// The replicated state machine: the only place where entries become state (R1.1, R2.1).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/entry.h"
#include "crdt/hybrid_clock.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/objects/commands.h"
#include "server/replica/state_machine/applied_state.h"
#include "server/replica/state_machine/checkpoint_progress.h"
#include "server/replica/state_machine/conflict_detector.h"
#include "server/replica/state_machine/disk_format.h"
#include "server/replica/state_machine/entry_admission.h"
#include "server/replica/state_machine/eviction/eviction_tracker.h"
#include "server/replica/state_machine/key_locks.h"
#include "server/replica/state_machine/log_tail.h"
#include "server/replica/state_machine/observers/key_observers.h"
#include "server/replica/state_machine/open_writes.h"
#include "server/replica/state_machine/retry_answers.h"
#include "wire/messages.h"

namespace starling::replica {

// Encodes the results of the writes of a request, so that a retry gets the same answer.
[[nodiscard]] std::string encode_results(const std::vector<wire::Command>& commands,
                                         const std::vector<wire::Result>& results);

// Turns requests into entries, and entries into the AppliedState. Own writes, entries of peers and
// replayed entries are applied by the same function, which also notifies the parts (R2.3).
// Invariant: every applied entry is in the log, or in the record of this tick.
// Runs on: main thread.
class Group final : private EntrySink {
 public:
  struct Limits {
    MemTable::Limits memtable{};
    CommandLimits commands{};
    ConflictJournal::Limits conflicts{};
    std::size_t hold_bytes = 8u << 20;
    std::size_t sort_bytes = 32u << 20;
  };

  Group(const Store& store, const Limits& limits);

  void serve_redis(RedisCommands& commands) { limits_.commands.redis = &commands; }
  [[nodiscard]] const RedisCommands* redis() const { return limits_.commands.redis; }

  // -- recovery --
  // Loads the checkpoint row and replays the log behind it (R5.4). Call `begin` next, with the
  // origin under which this process writes.
  [[nodiscard]] StoreResult<void> recover(std::uint64_t unix_ms);
  void begin(const Origin& self, std::uint64_t unix_ms);
  // Loads everything again from the disk, as a restart does, but keeps the origin. Call it after a
  // state transfer has changed the state on disk (R5.5). All references into the memtable become
  // invalid. No long command may be running.
  [[nodiscard]] StoreResult<void> reload(std::uint64_t unix_ms);

  // -- own writes --
  struct Executed {
    std::vector<wire::Result> results;
    bool repeated = false;
  };
  // Runs all commands of a request. Its writes become one entry. If a command fails, nothing is
  // written. `expiry_ms` is the time by which keys expire, `trace` as in Transaction::set_trace.
  // With `missing_row` the request fails where it would wait for the disk, and names the row there.
  [[nodiscard]] std::expected<Executed, wire::Error> execute(
      const wire::Request& request, std::uint64_t unix_ms, std::int64_t expiry_ms,
      std::string_view trace = {}, KeyGuard* guard = nullptr, std::string* missing_row = nullptr);
  // The part of `execute` before the entry. After an error the writes must be discarded.
  [[nodiscard]] std::expected<Executed, wire::Error> run_request(Transaction& transaction,
                                                                 const wire::Request& request,
                                                                 std::uint64_t unix_ms);
  // The stored results of a request that was applied before; nullopt if there is none.
  [[nodiscard]] StoreResult<std::optional<OpOutcome>> outcome_of(const OpId& id,
                                                                 std::uint64_t unix_ms);
  // A transaction on the current state. Its ops get the next dots of `origin`.
  [[nodiscard]] Transaction begin_transaction(const Origin& origin, std::uint64_t unix_ms,
                                              std::int64_t expiry_ms);
  // Runs one function on a transaction. Its writes become one entry.
  using CommandFn = std::function<void(Transaction&)>;
  [[nodiscard]] std::expected<void, wire::Error> run(const CommandFn& work, std::uint64_t unix_ms,
                                                     std::int64_t expiry_ms);

  // Runs a long command in turns. Call it within the first turn. Each part of its writes becomes an
  // entry. If a later part is refused, the earlier parts stay. Keys expire by the time `now` in all
  // turns, so that the command sees one moment.
  [[nodiscard]] std::expected<void, wire::Error> run_cooperatively(const CommandFn& work, Now now,
                                                                   Yielder& turns);

  // Writes a seal, which replaces ended origins in V by one number for their node. Requires that
  // all members have the same entries of these origins and have promised to accept no more (R8.1).
  void seal(Seal ended, std::uint64_t unix_ms);
  struct Ended {
    Seal seal;
    std::uint32_t before = 0;  // the node was already sealed up to this epoch
  };
  [[nodiscard]] std::vector<Ended> take_ended() { return std::exchange(ended_, {}); }
  [[nodiscard]] bool has_new_ends() const { return !ended_.empty(); }

  // -- shards (group_shards.cc) --
  [[nodiscard]] ShardState& shard() { return state_.shard; }
  [[nodiscard]] const ShardState& shard() const { return state_.shard; }
  [[nodiscard]] wire::ShardTag shard_tag() const { return state_.shard.tag(state_.applied); }
  [[nodiscard]] bool has_synced_shard() const { return state_.shard.dots().leq(durable()); }
  [[nodiscard]] std::expected<void, wire::Error> write_shard(const ShardSettings& settings,
                                                             Now now);
  // True while a batch that was begun without knowing the plan of a split may still be committed.
  [[nodiscard]] bool plan_awaits_batch() const;
  // True from the plan of a split until the half that moves has voters of its own (R11.8).
  [[nodiscard]] bool has_lost_voters() const;

  // -- entries of peers; see EntryAdmission --
  [[nodiscard]] Admitted admit(Run run, std::uint64_t unix_ms) {
    return admission_.admit(std::move(run), *this, unix_ms);
  }
  std::uint64_t admit_held(std::uint64_t unix_ms) { return admission_.admit_held(*this, unix_ms); }

  // -- the members, and the data formats that they know --
  // True if no other node is known (see Transaction::alone).
  void set_single_node(bool alone) { is_single_node_ = alone; }
  // FeatureRules::problem is ignored once the data has format 2.
  void set_feature_rules(FeatureRules rules);
  // True if an entry or the state on disk may have data of format 2.
  [[nodiscard]] bool has_format_2() const { return has_format_2_; }
  // Records that the cluster has data of format 2, so that all of its members know the format.
  void note_format_2() {
    has_format_2_ = true;
    feature_rules_.problem.clear();
  }
  [[nodiscard]] DiskFormat& disk_format() { return disk_format_; }
  [[nodiscard]] const DiskFormat& disk_format() const { return disk_format_; }
  // Moves the whole cluster to format 4. This node changes its format before its next record.
  void require_format_4() { disk_format_.require_key_rows(); }

  // -- traces --
  // An entry of a recorded trace that this node has written or applied.
  struct TracedEntry {
    Dot last;           // of the entry
    std::string trace;  // Entry::trace
  };
  [[nodiscard]] bool has_traced() const { return !traced_.empty(); }
  [[nodiscard]] std::vector<TracedEntry> take_traced() { return std::exchange(traced_, {}); }

  // -- the tick --
  [[nodiscard]] bool has_record() const { return !log_.record().empty(); }
  [[nodiscard]] const Record& open_record() const { return log_.record(); }
  [[nodiscard]] std::size_t record_bytes() const { return log_.record().bytes(); }
  // True if the record of this tick can grow by `bytes` without using the free-space reserve of the
  // disk (R2.4).
  [[nodiscard]] bool has_room(std::size_t bytes) const {
    return store_.has_room(log_.record().bytes() + bytes);
  }
  // Like `has_room`, with the reserves for a client's write that adds data, and for a delete.
  [[nodiscard]] bool has_room_to_grow(std::size_t bytes) const {
    return store_.has_room_to_grow(log_.record().bytes() + bytes);
  }
  [[nodiscard]] bool has_room_to_delete(std::size_t bytes) const {
    return store_.has_room_to_delete(log_.record().bytes() + bytes);
  }
  void record_raft(std::string bytes) { log_.record().set_raft(std::move(bytes)); }
  // The record of this tick and its log position. The record counts as written from now on.
  [[nodiscard]] LogTail::Written take_record() {
    conflicts_.end_tick();
    return log_.take_record(state_.self, state_.applied);
  }
  // The log is synced up to `position`. Advances D (R1.5).
  void synced(std::uint64_t position) { log_.synced(position); }

  // -- checkpoints --
  [[nodiscard]] bool dirty() const;
  [[nodiscard]] std::size_t dirty_bytes() const;  // that the next checkpoint would write
  // True if dirty data has reached its limit. No more is written until a checkpoint is done (R5.2).
  [[nodiscard]] bool full() const override;
  [[nodiscard]] bool checkpointing() const {
    return state_.memtable.checkpoints().freezing() || state_.memtable.checkpoints().thawing();
  }
  // Freezes the dirty cells and returns the job that writes them. Call it at the end of a tick,
  // after `take_record`.
  // The job deletes counter tombstones whose resets `stable` covers (R9.2).
  [[nodiscard]] std::unique_ptr<CheckpointJob> checkpoint(std::uint64_t unix_ms,
                                                          const VersionVector& stable = {});
  void checkpoint_advanced(const CheckpointAdvanced& advanced);
  void checkpoint_done(const CheckpointDone& done);

  // -- queries --
  [[nodiscard]] const Origin& self() const { return state_.self; }
  [[nodiscard]] const VersionVector& applied() const { return state_.applied; }
  [[nodiscard]] const VersionVector& durable() const { return log_.durable(); }
  [[nodiscard]] const Streams& streams() const { return state_.streams; }
  [[nodiscard]] const OriginStream& stream_of(const Origin& origin) const;  // may be empty
  [[nodiscard]] StrongState& strong() { return state_.strong; }
  [[nodiscard]] const StrongState& strong() const { return state_.strong; }
  [[nodiscard]] const LogIndex& log() const { return log_.index(); }
  [[nodiscard]] MemTable& memtable() { return state_.memtable; }
  [[nodiscard]] KeyLocks& locks() { return locks_; }
  [[nodiscard]] OpenWrites& open_writes() { return open_writes_; }
  [[nodiscard]] const MemTable& memtable() const { return state_.memtable; }
  [[nodiscard]] HybridClock& clock() { return clock_; }
  // The time by which entries are stamped.
  [[nodiscard]] std::uint64_t stamp_ms(Now now) const {
    return state_.deadline_clocks.stamp_ms(now);
  }
  [[nodiscard]] DeadlineClocks& deadline_clocks() { return state_.deadline_clocks; }
  [[nodiscard]] const DeadlineClocks& deadline_clocks() const { return state_.deadline_clocks; }
  [[nodiscard]] std::uint64_t log_position() const { return log_.position(); }

  // -- the parts --
  [[nodiscard]] EntryAdmission& admission() { return admission_; }
  [[nodiscard]] const EntryAdmission& admission() const { return admission_; }
  [[nodiscard]] EvictionTracker& evictions() { return evictions_; }
  [[nodiscard]] const EvictionTracker& evictions() const { return evictions_; }
  [[nodiscard]] KeyObservers& observers() { return observers_; }
  [[nodiscard]] const KeyObservers& observers() const { return observers_; }
  [[nodiscard]] ConflictDetector& conflicts() { return conflicts_; }
  [[nodiscard]] const ConflictDetector& conflicts() const { return conflicts_; }
  [[nodiscard]] const CheckpointProgress& checkpoint_progress() const { return checkpoints_; }

 private:
  class RunInTurns;

  // Reads V and the origins from the checkpoint row of the state.
  [[nodiscard]] StoreResult<void> restore_checkpoint(std::uint64_t unix_ms);
  // Applies one record of the log.
  [[nodiscard]] StoreResult<void> replay(std::uint64_t position, std::uint64_t unix_ms);
  void accept(ParsedEntry& parsed, std::string_view bytes, OriginStream& stream,
              std::uint64_t unix_ms) override;
  // Moves the payloads out of `entry`, which is encoded already.
  void apply(Entry& entry);
  // Before an op is applied: notifies the observers, and raises the disk format if the op needs it.
  void announce(const Entry& entry, const Op& op);
  // `saw_all`: the writer had seen every op that was applied here.
  void apply_ops(Entry& entry, bool saw_all);
  void apply_op(Entry& entry, std::size_t i, const VersionVector& context, bool saw_all);
  void read_strong_state(Hlc hlc);
  void read_shard_state();
  void apply_seal(const Entry& entry);
  void drop_sealed();
  // Writes the ops of the transaction as the next entry of this origin.
  [[nodiscard]] std::expected<void, wire::Error> write(Transaction& transaction,
                                                       const std::optional<OpId>& op_id = {},
                                                       std::string_view outcome = {},
                                                       bool emits_events = false);
  // Completes `own_entry_`, logs it and applies it.
  void append_own_entry(Hlc hlc);
  // Keeps the timestamp of the entry, and its results for a retry.
  void remember(const Entry& entry);
  // Answers the retry of a request that was applied before.
  [[nodiscard]] std::expected<Executed, wire::Error> repeat(const wire::Request& request,
                                                            const OpOutcome& outcome,
                                                            const Transaction& transaction);

  const Store& store_;
  Limits limits_;
  AppliedState state_;
  HybridClock clock_;
  Hlc newest_ = 0;  // latest timestamp of all applied entries
  bool is_single_node_ = false;
  DiskFormat disk_format_;
  bool has_format_2_;
  FeatureRules feature_rules_;
  KeyLocks locks_;
  OpenWrites open_writes_;
  LogTail log_;
  EntryAdmission admission_;
  EvictionTracker evictions_;
  KeyObservers observers_;
  ConflictDetector conflicts_;
  CheckpointProgress checkpoints_;
  RetryAnswers answers_{store_};
  // Buffers for each entry. Between two entries `own_entry_` has no ops, op id, outcome or trace.
  Entry own_entry_;
  std::string encoded_;
  VersionVector op_context_;
  std::vector<Ended> ended_;  // since the last `take_ended`
  std::vector<TracedEntry> traced_;
};

}  // namespace starling::replica
