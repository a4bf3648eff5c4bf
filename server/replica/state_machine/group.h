// The replicated state machine: the only place where entries become state (R1.1, R2.1).
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/entry.h"
#include "crdt/hybrid_clock.h"
#include "crdt/json/reader.h"
#include "server/replica/base/eviction_policy.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/conflicts/conflict_finder.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/objects/commands.h"
#include "server/replica/state_machine/blocked_keys.h"
#include "server/replica/state_machine/data_size.h"
#include "server/replica/state_machine/disk_format.h"
#include "server/replica/state_machine/feed_waits.h"
#include "server/replica/state_machine/hold_buffer.h"
#include "server/replica/state_machine/key_locks.h"
#include "server/replica/state_machine/keyspace_events.h"
#include "server/replica/state_machine/log_index.h"
#include "server/replica/state_machine/open_writes.h"
#include "server/replica/state_machine/orphan_sweep.h"
#include "server/replica/state_machine/record.h"
#include "server/replica/state_machine/retry_answers.h"
#include "server/replica/state_machine/shard_state.h"
#include "server/replica/state_machine/stream_arrivals.h"
#include "server/replica/state_machine/strong_state.h"
#include "server/replica/state_machine/tracked_keys.h"
#include "server/replica/state_machine/volatile_keys.h"
#include "server/replica/state_machine/watched_keys.h"
#include "wire/messages.h"

namespace starling::replica {

class AppliedJsonCells;

// Encodes the results of the writes of a request, so that a retry gets the same answer.
[[nodiscard]] std::string encode_results(const std::vector<wire::Command>& commands,
                                         const std::vector<wire::Result>& results);

// The version vector, the streams, the memtable and the record of the current tick. Own writes,
// entries of peers and replayed entries are applied by the same function (R2.3).
// Runs on: main thread.
class Group {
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
  // invalid. Requires !has_record() and no running long command.
  [[nodiscard]] StoreResult<void> reload(std::uint64_t unix_ms);
  // Looks for conflicts in cells whose values a state transfer has joined.
  void note_conflicts_in(const std::vector<CellKey>& cells);

  // -- own writes --
  struct Executed {
    std::vector<wire::Result> results;
    bool repeated = false;
  };
  // Runs all commands of a request. Its writes become one entry. If a command fails, nothing is
  // written. `expiry_ms` is the time by which keys expire, `trace` as in Transaction::belongs_to.
  [[nodiscard]] std::expected<Executed, wire::Error> execute(const wire::Request& request,
                                                             std::uint64_t unix_ms,
                                                             std::int64_t expiry_ms,
                                                             std::string_view trace = {},
                                                             KeyGuard* guard = nullptr);
  // The part of `execute` before the entry. After an error the writes must be discarded.
  [[nodiscard]] std::expected<Executed, wire::Error> run_request(Transaction& transaction,
                                                                 const wire::Request& request,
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
  [[nodiscard]] ShardState& shard() { return shard_; }
  [[nodiscard]] const ShardState& shard() const { return shard_; }
  [[nodiscard]] wire::ShardTag shard_tag() const { return shard_.tag(applied_); }
  [[nodiscard]] bool has_synced_shard() const { return shard_.dots().leq(durable_); }
  [[nodiscard]] std::expected<void, wire::Error> write_shard(const ShardSettings& settings,
                                                             Now now);
  // True while a batch that was begun without knowing the plan of a split may still be committed.
  [[nodiscard]] bool plan_awaits_batch() const;
  // True from the plan of a split until the half that moves has voters of its own (R11.8).
  [[nodiscard]] bool has_lost_voters() const;

  // -- key eviction (group_evictions.cc) --
  [[nodiscard]] DataSize& data_size() { return data_size_; }
  [[nodiscard]] KeyUses& key_uses() { return key_uses_; }
  [[nodiscard]] VolatileKeys& volatile_keys() { return volatile_keys_; }
  [[nodiscard]] const EvictionMarks& eviction_marks() const { return eviction_marks_; }
  // Begins to measure the data anew, unless `bound` is none.
  void adopt_policy(const DataBound& bound);
  // Since the start: the keys that any member has evicted, and such entries of other members.
  [[nodiscard]] std::uint64_t evicted_keys() const { return evicted_keys_; }
  [[nodiscard]] std::uint64_t peer_evictions() const { return peer_evictions_; }

  // -- the gate --
  enum class Admission : std::uint8_t {
    applied,    // moved V
    duplicate,  // all of it was known
    held,       // waits for dependencies, for memory, or for a long command
    dropped,    // had to wait, but the hold buffer is full
    stalled,    // refused: corrupt, of a newer format, a fork, or against a seal
  };
  struct Admitted {
    Admission admission = Admission::duplicate;
    std::uint64_t entries = 0;  // applied, including held ones that became ready
    std::string problem;        // if stalled: the reason, for people
    bool is_locked = false;     // the rest waits for a long command
    bool breaks_rule = false;   // stalled at an ordinary write of a strong key
  };
  [[nodiscard]] Admitted admit(Run run, std::uint64_t unix_ms);
  // Holds back all entries of peers during a state transfer (R5.5).
  void pause_peers(bool paused) { peers_paused_ = paused; }
  // `alone`: no other node is known (see Transaction::alone).
  void be_alone(bool alone) { alone_ = alone; }
  // Once the data has format 2, `problem` does not matter any more.
  void set_feature_rules(FeatureRules rules);
  // The stored results of a request that was applied before; nullopt if there is none.
  [[nodiscard]] StoreResult<std::optional<OpOutcome>> outcome_of(const OpId& id,
                                                                 std::uint64_t unix_ms);
  // True if an entry or the state on disk may have data of format 2.
  [[nodiscard]] bool has_format_2() const { return has_format_2_; }
  // The cluster has data of format 2, so all of its members know the format.
  void note_format_2() {
    has_format_2_ = true;
    feature_rules_.problem.clear();
  }
  [[nodiscard]] DiskFormat& disk_format() { return disk_format_; }
  [[nodiscard]] const DiskFormat& disk_format() const { return disk_format_; }
  // Moves the whole cluster to format 4, this node before its next record.
  void require_format_4() { disk_format_.require_key_rows(); }
  [[nodiscard]] bool peers_paused() const { return peers_paused_; }
  // Applies the held entries that are ready now, and returns their number. Clients wait meanwhile,
  // so it stops after a part of the buffer. The next tick must then call it again.
  std::uint64_t admit_held(std::uint64_t unix_ms);
  [[nodiscard]] bool has_more_to_admit() const { return has_more_to_admit_; }
  // Drops the held entries of the origins of `node` up to `epoch`.
  void drop_held(std::uint64_t node, std::uint32_t epoch) { held_.drop(node, epoch); }
  // The dependencies of the next entry of each origin, if the entry has come and waits for them.
  [[nodiscard]] const std::map<Origin, VersionVector>& awaited() const { return awaited_; }

  // -- traces --
  // An entry of a recorded trace that this node has written or applied.
  struct TracedEntry {
    Dot last;           // of the entry
    std::string trace;  // Entry::trace
  };
  [[nodiscard]] bool has_traced() const { return !traced_.empty(); }
  [[nodiscard]] std::vector<TracedEntry> take_traced() { return std::exchange(traced_, {}); }

  // -- the tick --
  [[nodiscard]] bool has_record() const { return !record_.empty(); }
  [[nodiscard]] const Record& open_record() const { return record_; }
  [[nodiscard]] std::size_t record_bytes() const { return record_.bytes(); }
  // True if the record of this tick can grow by `bytes` without using the free-space reserve of the
  // disk (R2.4).
  [[nodiscard]] bool has_room(std::size_t bytes) const {
    return store_.has_room(record_.bytes() + bytes);
  }
  // The same for the write of a client, and for one that frees room.
  [[nodiscard]] bool has_room_to_grow(std::size_t bytes) const {
    return store_.has_room_to_grow(record_.bytes() + bytes);
  }
  [[nodiscard]] bool has_room_to_delete(std::size_t bytes) const {
    return store_.has_room_to_delete(record_.bytes() + bytes);
  }
  void record_raft(std::string bytes) { record_.set_raft(std::move(bytes)); }
  // The record of this tick and its log position. The group counts the record as written from now
  // on.
  struct Written {
    std::uint64_t position = 0;
    std::string bytes;
    std::vector<Run> own;     // the runs of this origin
    std::vector<Run> strong;  // those of S
  };
  [[nodiscard]] Written take_record();
  // The log is synced up to `position`. Advances D (R1.5).
  void synced(std::uint64_t position);

  // -- checkpoints --
  [[nodiscard]] bool dirty() const;
  // True if the derived data on disk is missing or has another version. The next checkpoint derives
  // it again (R4.1). Until then the deadlines on disk are not found, and their keys do not expire.
  [[nodiscard]] bool underived() const { return underived_; }
  [[nodiscard]] std::size_t dirty_bytes() const;  // that the next checkpoint would write
  // True if dirty data has reached its limit. No more is written until a checkpoint is done (R5.2).
  [[nodiscard]] bool full() const;
  [[nodiscard]] bool checkpointing() const {
    return memtable_.checkpoints().freezing() || memtable_.checkpoints().thawing();
  }
  // Freezes the dirty cells and returns the job that writes them. Call it at the end of a tick,
  // after `take_record`. Requires !checkpointing().
  // The job deletes counter tombstones whose resets `stable` covers (R9.2).
  [[nodiscard]] std::unique_ptr<CheckpointJob> checkpoint(std::uint64_t unix_ms,
                                                          const VersionVector& stable = {});
  [[nodiscard]] bool has_tombstones() const { return has_tombstones_; }
  // True if a checkpoint could delete counter tombstones.
  [[nodiscard]] bool has_waste(const VersionVector& stable) const {
    return has_tombstones_ && tombstone_resets_.leq(stable);
  }
  void checkpoint_done(const CheckpointDone& done);

  // -- queries --
  [[nodiscard]] const Origin& self() const { return self_; }
  [[nodiscard]] const VersionVector& applied() const { return applied_; }
  [[nodiscard]] const VersionVector& durable() const { return durable_; }
  [[nodiscard]] const Streams& streams() const { return streams_; }
  [[nodiscard]] const OriginStream& stream_of(const Origin& origin) const;  // may be empty
  [[nodiscard]] StrongState& strong() { return strong_; }
  [[nodiscard]] const StrongState& strong() const { return strong_; }
  [[nodiscard]] const HoldBuffer& held() const { return held_; }
  [[nodiscard]] const LogIndex& log() const { return log_; }
  [[nodiscard]] MemTable& memtable() { return memtable_; }
  [[nodiscard]] WatchedKeys& watched_keys() { return watched_keys_; }
  [[nodiscard]] TrackedKeys& tracked_keys() { return tracked_keys_; }
  [[nodiscard]] BlockedKeys& blocked_keys() { return blocked_keys_; }
  [[nodiscard]] FeedWaits& feed_waits() { return feed_waits_; }
  [[nodiscard]] const FeedWaits& feed_waits() const { return feed_waits_; }
  [[nodiscard]] StreamArrivals& stream_arrivals() { return stream_arrivals_; }
  [[nodiscard]] KeyspaceEvents& keyspace_events() { return changes_; }
  [[nodiscard]] OrphanSweep& orphans() { return orphans_; }
  [[nodiscard]] KeyLocks& locks() { return locks_; }
  [[nodiscard]] OpenWrites& open_writes() { return open_writes_; }
  [[nodiscard]] const MemTable& memtable() const { return memtable_; }
  [[nodiscard]] const ConflictJournal& conflicts() const { return conflicts_; }
  [[nodiscard]] HybridClock& clock() { return clock_; }
  // The time by which entries are stamped.
  [[nodiscard]] std::uint64_t stamp_ms(Now now) const { return deadline_clocks_.stamp_ms(now); }
  [[nodiscard]] DeadlineClocks& deadline_clocks() { return deadline_clocks_; }
  [[nodiscard]] const DeadlineClocks& deadline_clocks() const { return deadline_clocks_; }
  [[nodiscard]] std::uint64_t log_position() const { return log_end_; }
  [[nodiscard]] std::uint64_t checkpoint_number() const { return checkpoint_number_; }
  [[nodiscard]] std::uint64_t duplicates() const { return duplicates_; }
  [[nodiscard]] std::uint64_t entries_from_peers() const { return entries_from_peers_; }
  [[nodiscard]] const std::map<Origin, std::string>& stalled() const { return stalled_; }
  // The latest seal since the last call that did not match the entries of this node.
  [[nodiscard]] std::optional<VersionVector::Seal> take_contradicted() {
    return std::exchange(contradicted_, std::nullopt);
  }

 private:
  class RunInTurns;

  // Reads V and the origins from the checkpoint row of the state.
  [[nodiscard]] StoreResult<void> restore_checkpoint(std::uint64_t unix_ms);
  // Applies one record of the log.
  [[nodiscard]] StoreResult<void> replay(std::uint64_t position, std::uint64_t unix_ms);
  Admitted admit_one(Run run, std::uint64_t unix_ms);
  // Logs and applies an entry that has passed the gate.
  void accept(ParsedEntry& parsed, std::string_view bytes, OriginStream& stream,
              std::uint64_t unix_ms);
  [[nodiscard]] bool contradicts(const Entry& entry) const;
  // True if this node has applied writes that the writer of the entry had not seen.
  [[nodiscard]] bool is_concurrent(const Entry& entry) const { return !applied_.leq(entry.deps); }
  // Moves the payloads out of `entry`, which is encoded already.
  void apply(Entry& entry);
  // Tells all who watch the key or wait for it, before the op is applied.
  void announce(const Entry& entry, const Op& op);
  // `saw_all`: the writer had seen every op that was applied here.
  void apply_ops(Entry& entry, bool saw_all);
  void apply_op(Entry& entry, std::size_t i, const VersionVector& context, bool saw_all);
  // The first op that writes a strong key; null if there is none.
  [[nodiscard]] const Op* first_strong_op(std::span<const Op> ops, bool counts_pending) const;
  void read_strong_state(Hlc hlc);
  void read_shard_state();
  // Call these before the entry is applied.
  void note_evictions(const Entry& entry);
  void note_sizes_and_uses(const Entry& entry);
  void note_deadline(const Entry& entry, const Op& op, std::uint64_t key_hash);
  void restart_measuring();
  // The keys that an entry of evictions takes away at this node.
  [[nodiscard]] std::vector<const ObjectKey*> evicted_by(const Entry& entry);
  // True if the key is stored, and no eviction hides it.
  [[nodiscard]] bool is_stored_and_not_evicted(const ObjectKey& key);
  void apply_seal(const Entry& entry);
  void drop_sealed();
  // Reports the changes of an entry to KeyspaceEvents, before it is applied. Returns the keys that
  // it expires, for `tell_expired` after that.
  [[nodiscard]] std::vector<ObjectKey> tell(const Entry& entry, bool is_own);
  // A key that another node has renewed meanwhile lives on.
  void tell_expired(const std::vector<ObjectKey>& keys);
  // Writes the ops of the transaction as the next entry of this origin.
  [[nodiscard]] std::expected<void, wire::Error> write(Transaction& transaction,
                                                       const std::optional<OpId>& op_id = {},
                                                       std::string_view outcome = {},
                                                       bool tells = false);
  // Completes `own_entry_`, logs it and applies it.
  void append_own_entry(Hlc hlc);
  // True if the op adds an element that exists already, or sets the score that a member has. Such
  // an op is an entry for other nodes, but no change for WATCH.
  [[nodiscard]] bool changes_nothing(const Entry& entry, const Op& op);
  void track(const Entry& entry, const Op& op);  // reports a change to TrackedKeys
  void remember(const Entry& entry);
  // -- conflicts (group_conflicts.cc) --
  [[nodiscard]] StoreResult<void> restore_conflicts();
  // Records conflicts that a client may already have seen before `entry` overwrites them.
  void note_conflicts_before(const Entry& entry);
  void note_conflicts_of(const Entry& entry);
  // These compare single cells, and add the keys that may have several types to `mixed`. Comparing
  // the types walks a key, so the caller does that once for each key.
  using MixedKeys = std::set<ObjectKey>;
  void note_undecided(const ObjectKey& object, MixedKeys& mixed);
  void note_undecided(const CellKey& key, MixedKeys& mixed);
  void look_for_conflicts(const CellKey& key, MixedKeys& mixed);
  void compare_what_is_read(const CellKey& key);
  void compare_types(const ObjectKey& object);
  // -- JSON documents (group_json.cc) --
  void look_at_json(const Entry& entry);
  void look_at_json_cell(const ObjectKey& key, std::string_view name);
  void look_at_document(const ObjectKey& key);
  void compare_json_values(AppliedJsonCells& cells, std::string_view name);
  void look_for_orphans(AppliedJsonCells& cells, std::string_view prefix);
  void note_orphans(const ObjectKey& key, std::string_view prefix);
  [[nodiscard]] std::expected<Executed, wire::Error> repeat(const wire::Request& request,
                                                            const OpOutcome& outcome,
                                                            const Transaction& transaction);

  const Store& store_;
  Limits limits_;
  DeadlineClocks deadline_clocks_;
  OriginTable origins_;
  MemTable memtable_;
  Streams streams_;
  VersionVector applied_;  // V
  VersionVector durable_;  // D
  HybridClock clock_;
  Hlc newest_ = 0;  // latest timestamp of all applied entries
  Origin self_;
  bool recovering_ = false;
  bool peers_paused_ = false;
  bool alone_ = false;
  DiskFormat disk_format_;
  bool has_format_2_;
  FeatureRules feature_rules_;
  bool underived_ = false;
  bool replay_left_undecided_ = false;  // until the next checkpoint
  HoldBuffer held_;
  std::map<Origin, VersionVector> awaited_;
  bool has_more_to_admit_ = false;
  LogIndex log_;
  Record record_;  // of the current tick
  // Buffers for each entry. Between two entries `own_entry_` has no ops, op id, outcome or trace.
  Entry own_entry_;
  std::string encoded_;
  VersionVector op_context_;
  std::uint64_t log_end_ = 0;
  std::deque<std::pair<std::uint64_t, VersionVector>> unsynced_;  // position -> V there
  WatchedKeys watched_keys_;
  TrackedKeys tracked_keys_;
  BlockedKeys blocked_keys_;
  FeedWaits feed_waits_;
  StreamArrivals stream_arrivals_;
  GroupStarts group_starts_;
  ShardState shard_;
  KeyspaceEvents changes_{shard_};
  KeyLocks locks_;
  OpenWrites open_writes_;
  StrongState strong_;
  ConflictJournal conflicts_;
  OrphanSweep orphans_;
  // Lets consecutive concurrent entries of one tick share the walks that describe their conflicts.
  struct JsonCache {
    json::ArraySteps array_steps;
    std::map<Dot, std::string> container_texts;  // by the write that created the container
  };
  JsonCache json_cache_;
  RetryAnswers answers_{store_};
  bool has_tombstones_ = false;     // the disk has counter tombstones
  VersionVector tombstone_resets_;  // covers the resets of these tombstones
  std::string gc_from_;
  VersionVector frozen_applied_;
  std::uint64_t checkpoint_number_ = 0;
  std::uint64_t frozen_position_ = 0;
  std::map<Origin, std::string> stalled_;
  std::optional<VersionVector::Seal> contradicted_;
  std::vector<Ended> ended_;  // since the last `take_ended`
  std::vector<TracedEntry> traced_;
  std::uint64_t duplicates_ = 0;
  std::uint64_t entries_from_peers_ = 0;
  DataSize data_size_;
  KeyUses key_uses_;
  EvictionPolicy policy_ = EvictionPolicy::noeviction;
  VolatileKeys volatile_keys_;
  EvictionMarks eviction_marks_;
  std::uint64_t evicted_keys_ = 0;
  std::uint64_t peer_evictions_ = 0;
};

}  // namespace starling::replica
