// The replica core: takes commands and messages, and returns records, replies and messages.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/json_writer.h"
#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/base/yielder.h"
#include "server/replica/conflicts/conflict_report.h"
#include "server/replica/effects.h"
#include "server/replica/memtable/indexes/backfills.h"
#include "server/replica/objects/transaction.h"
#include "server/replica/problem.h"
#include "server/replica/replication/channels.h"
#include "server/replica/replication/peer_view.h"
#include "server/replica/shards/shard_view.h"
#include "server/replica/state_machine/key_locks.h"
#include "server/replica/state_machine/observers/blocked_keys.h"
#include "server/replica/state_machine/observers/feed_waits.h"
#include "server/replica/state_machine/observers/keyspace_events.h"
#include "server/replica/state_machine/observers/stream_arrivals.h"
#include "server/replica/state_machine/observers/tracked_keys.h"
#include "server/replica/state_machine/observers/watched_keys.h"
#include "server/replica/state_machine/open_writes.h"
#include "server/replica/strong/strong_view.h"
#include "storage/store.h"

namespace starling::replica {

// The figures of key eviction (R12).
struct DataView {
  DataBound in_force;              // the settings of the connected member with the smallest bound
  std::uint64_t bytes = 0;         // an estimate; 0 while no bound is in force
  std::uint64_t evicted_keys = 0;  // by any member, since the start of this process
  std::string evictor{};           // empty if no keys are evicted
};

// Figures for health, status and metrics.
struct View {
  std::string zone;  // empty: none
  bool ready = false;
  bool ready_for_reads = false;  // also with a disk that takes no writes
  Fitness fitness = Fitness::not_serving;
  std::vector<Problem> not_ready;
  std::vector<Problem> degraded;
  bool has_damaged_data = false;
  std::uint64_t node = 0;
  Origin origin;
  VersionVector applied;
  VersionVector durable;
  std::uint64_t log_position = 0;
  std::uint64_t state_position = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t log_budget_bytes = 0;
  std::uint64_t table_bytes = 0;
  std::uint64_t evicted_bytes = 0;   // of clean cells, since the start
  std::uint64_t held_bytes = 0;      // in the hold buffer: entries that came too early
  std::vector<Origin> held_origins;  // of these entries
  std::uint64_t waiting_bytes = 0;   // requests that wait
  std::uint64_t waiting_requests = 0;
  std::uint64_t checkpoints = 0;
  std::uint64_t checkpoint_failures = 0;
  bool is_checkpointing = false;  // a checkpoint runs, or is about to begin
  bool last_checkpoint_failed = false;
  std::uint64_t commands = 0;
  std::uint64_t cells_visited = 0;
  std::uint64_t entries_applied = 0;  // from peers
  std::uint64_t write_stalls = 0;     // times that writes had to wait for a checkpoint (R5.2)
  std::uint64_t write_stall_us = 0;
  std::array<std::uint64_t, wire::goodbye_reasons> peers_refused{};  // by Goodbye::Reason
  std::uint64_t duplicates_dropped = 0;
  std::uint64_t runs_dropped = 0;  // came too early, and the hold buffer was full
  std::uint64_t range_tombstones = 0;
  std::uint64_t quarantined = 0;             // cells whose stored bytes did not decode
  std::uint64_t expired_keys = 0;            // deleted by this node
  std::uint64_t conflict_lines = 0;          // in the journal
  std::uint64_t conflict_lines_dropped = 0;  // because the journal was full
  std::array<std::uint64_t, conflict_classes> conflicts{};  // found by this process, by class
  DataView data;
  std::vector<PeerView> peers;
  struct RemovedMember {
    std::string name;
    std::uint64_t unix_ms = 0;
  };
  std::vector<RemovedMember> removed;  // in the last week
  std::optional<wire::Resources> resources;
  bool is_disk_low = false;  // writes are refused before another tenth of the disk is used
  std::optional<std::uint64_t> verify_age_ms;  // empty: `kvctl verify` has never passed here
  // The progress of a state transfer from a peer (R7.1).
  struct StateSync {
    std::uint64_t node = 0;
    std::string name;
    unsigned permille = 0;        // of the peer's rows that were compared
    std::uint64_t bytes = 0;      // received
    std::uint64_t different = 0;  // rows
  };
  std::optional<StateSync> state_sync;
  std::optional<StrongView> strong;  // empty if the cluster has no voters
  std::optional<ShardView> shard;    // empty if it has no shards
  Channels::Counts messages;         // published between nodes
  std::uint64_t state_syncs = 0;     // completed by this process
  std::uint64_t state_bytes_sent = 0;
  std::optional<std::uint64_t> backup_age_ms;  // empty: no backup of this node is known

  // Writes the field "removed" of `status` and /health.
  void write_removed(JsonWriter& json) const;
  // Both lists of problems, and the texts of each.
  [[nodiscard]] std::vector<Problem> problems() const;
  [[nodiscard]] std::vector<std::string> not_ready_reasons() const;
  [[nodiscard]] std::vector<std::string> degraded_reasons() const;
};

class RedisCommands;
class Batches;
class CallQueue;
class Feed;
class FitnessMonitor;
class Forwarder;
class MasterChoice;
class Shards;
class ShardState;
class StrongState;

// One replicated state machine (R1.1). It uses no socket, clock, thread, file or global. The caller
// passes inputs to `step` and then takes the effects of the whole tick from `end_tick`. All writes
// of a tick are one log record (R1.4, R2.2). The caller performs the effects in order and passes
// their results to `step`, for example LogSynced. The store must outlive this object.
// Runs on: main thread, also when it reads cold cells from the store.
class Replica {
 public:
  // Reads the last checkpoint and replays the log behind it (R5.4). Also stores a new origin for
  // this start (R1.2). An error means that the directory must not be served.
  static std::expected<std::unique_ptr<Replica>, StoreError> open(Store& store, Config config,
                                                                  Now now);
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;
  ~Replica();

  void change(const RunningSettings& settings);
  // For status and heartbeats. Call it once a second.
  void set_resources(const wire::Resources& resources);
  // Allows Redis commands in native requests. Without this call they are refused.
  void serve_redis(RedisCommands& commands);
  void step(Input input, Now now);
  [[nodiscard]] Effects end_tick(Now now);
  // Ends a state transfer: puts its file into the store and reloads the memory from the new state.
  // Call this when Effects::install_state is set. Returns false if the state is unchanged; a later
  // tick tries again. An error means that the directory must not be served any longer.
  [[nodiscard]] StoreResult<bool> install_state(Now now);

  // A command that writes its own reply, such as one of the RESP listener. `run` calls it at once,
  // as a part of this tick. Its reply must not leave the node before the tick's record is written,
  // even if it only reads (R2.2).
  using CommandFn = std::function<void(Transaction&)>;
  // The keys that a command may use (R10.2).
  enum class Keys : std::uint8_t {
    any,  // for reads of the node itself
    ordinary,
    strong,    // it runs in the open batch
    reserved,  // the same, with the Reservation of Batches
  };
  struct ExecOptions {
    bool writes = false;
    std::size_t payload = 0;  // about how many bytes it may write
    // Set if the command can run cooperatively: it is stopped after it has looked at so many cells.
    std::optional<std::size_t> max_cells = {};
    // True if the command can run again: it is stopped where it would wait for the disk.
    bool stops_at_disk = false;
    // True for a read by the node itself, which also runs while the node serves no clients.
    bool is_internal = false;
    // True for a write that adds little, such as DEL. It may use a part of the free-space reserve.
    bool frees = false;
    // Set if the command can run again: it is stopped where it would build much of an index.
    BackfillWaits* backfills = nullptr;
    Keys keys = Keys::any;
  };
  enum class ExecStatus : std::uint8_t {
    done,
    wait,         // for memory (R5.2), or for a batch: try a later tick
    elsewhere,    // its writes were discarded: its keys are of the other kind
    takes_long,   // its writes were discarded: call `run_cooperatively`
    would_block,  // its writes were discarded: read `row` from the disk, then run it again
    refused,      // its writes were discarded: `refusal` says why
  };
  struct Outcome {
    ExecStatus ran = ExecStatus::done;
    std::optional<wire::Error> refusal = {};
    std::string row = {};  // of would_block; empty if it waits for a lock or a backfill
  };
  [[nodiscard]] Outcome run(const CommandFn& work, const ExecOptions& demand, Now now);
  // Prefetches keys that the next commands will probably read, and one element of each.
  struct PrefetchHint {
    std::string_view key;
    std::string_view element;  // empty: none
  };
  void prefetch(std::uint8_t db, std::span<const PrefetchHint> asked) const;
  // Runs a long command. Other commands and ticks run while it pauses, so the caller must lock the
  // keys that it reads and writes. If it is refused, a part of its writes may remain.
  [[nodiscard]] Outcome run_cooperatively(const CommandFn& work, const ExecOptions& demand, Now now,
                                          Yielder& turns);
  // Marks a write as open while the guard lives. A command that pauses and may write holds one from
  // before its first turn until its end.
  [[nodiscard]] std::unique_ptr<OpenWrites::Guard> open_write(Now now);
  // True if a state transfer waits for the end of all long commands: begin no other.
  [[nodiscard]] bool wants_no_turns() const;
  [[nodiscard]] const Backfills& backfills() const;
  [[nodiscard]] KeyLocks& locks();
  [[nodiscard]] WatchedKeys& watched_keys();
  [[nodiscard]] TrackedKeys& tracked_keys();
  [[nodiscard]] BlockedKeys& blocked_keys();
  [[nodiscard]] StreamArrivals& stream_arrivals();
  [[nodiscard]] KeyspaceEvents& keyspace_events();
  [[nodiscard]] Feed& feed();
  [[nodiscard]] FeedWaits& feed_waits();
  [[nodiscard]] Channels& channels();
  [[nodiscard]] const StrongState& strong_state() const;
  [[nodiscard]] Forwarder& forwarder();
  [[nodiscard]] CallQueue& strong_calls();
  [[nodiscard]] Batches& batches();
  [[nodiscard]] const ShardState& shard_state() const;
  [[nodiscard]] Shards& shards();
  [[nodiscard]] const FitnessMonitor& fitness() const;
  [[nodiscard]] MasterChoice& master_choice();
  // The fitness of this node, and the master that it names now.
  [[nodiscard]] wire::Standing standing(Now now);
  // False if commands that add data are refused, because the disk is nearly full.
  [[nodiscard]] bool has_room_to_grow() const;
  // True if commands that add data must be refused, because of --max-data.
  [[nodiscard]] bool is_data_full() const;
  // Null unless the eviction policy ranks keys by their use.
  [[nodiscard]] KeyUses* key_uses() { return key_uses_.is_on() ? &key_uses_ : nullptr; }
  // See MemTable::missing_rows.
  [[nodiscard]] std::optional<std::string> missing_rows(const ObjectKey& key) const;
  // True if this native request waits for a RowFetch.
  [[nodiscard]] bool is_fetching(RequestId id) const;
  // The place of this node in an order of the live members that depends on the key. The first
  // member (0) acts on the key, for example when it expires.
  [[nodiscard]] std::uint64_t rank(const ObjectKey& key) const;
  // Counts this node, too.
  [[nodiscard]] std::uint64_t live_members() const;
  // The level that a member has announced; 0 if it is not known.
  [[nodiscard]] std::uint32_t feature_level(std::uint64_t node) const;
  [[nodiscard]] std::uint64_t round_trip_us() const;  // see Replicator
  [[nodiscard]] bool is_alone() const;                // as Transaction::alone
  // A lower bound, in Unix ms, of the timestamps of all entries that this node has not seen yet. 0
  // if a member was never heard.
  [[nodiscard]] std::uint64_t horizon_ms(Now now);
  // The wall clock of this node, or that of the cluster if the two are far apart (R6.2).
  [[nodiscard]] std::uint64_t cluster_time_ms(Now now) const;
  [[nodiscard]] std::string node_name(std::uint64_t node);
  [[nodiscard]] std::uint64_t node() const;
  // V, which is also the session token.
  [[nodiscard]] const VersionVector& applied() const;
  // False while a new node copies the data of the member that it has joined.
  [[nodiscard]] bool has_joined() const;
  // Sends the latest writes to the other members in the next tick, because a client waits for that.
  void hurry();
  // Begins a sync of the log in the next tick, whatever --sync says.
  void request_sync();
  // The number of other members that have applied everything in `upto`.
  [[nodiscard]] std::size_t members_with(const VersionVector& upto) const;
  // Begins a checkpoint as soon as possible.
  void request_checkpoint();
  // True if this node has everything in `upto` on its disk.
  [[nodiscard]] bool has_synced(const VersionVector& upto) const;
  // The number of other members that have everything in `upto` on their disks.
  [[nodiscard]] std::size_t members_synced(const VersionVector& upto) const;
  // The time against which deadlines are compared (R4.4).
  [[nodiscard]] std::int64_t expiry_ms(Now now) const;
  // How the clocks of other processes differ from that of this process; null if they agree.
  [[nodiscard]] const SharedOffsets& deadline_offsets() const;
  // As JSON; see Explainer.
  [[nodiscard]] StoreResult<std::string> why(const ObjectKey& key,
                                             std::optional<std::string_view> json_path = {});
  [[nodiscard]] StoreResult<std::string> explain(const ObjectKey& key);
  // As JSON; see journal_json.
  [[nodiscard]] std::string conflicts(const ConflictQuery& query);
  [[nodiscard]] const ConflictJournal& conflict_journal() const;
  // True if something has happened since the last `end_tick` that needs another one.
  [[nodiscard]] bool wants_tick() const;
  // True if the tick has enough for one record: call `end_tick` before the next `step` (R1.4).
  [[nodiscard]] bool tick_full() const;

  [[nodiscard]] View view(Now now) const;
  [[nodiscard]] std::string status_json(Now now) const;
  // The number of keys of a database, with few reads. Keys whose creation only the disk can tell
  // may count from the next checkpoint on. nullopt while the node serves no data.
  [[nodiscard]] std::optional<std::uint64_t> key_estimate(std::uint8_t db);
  // The client addresses of all active members, that of this node first.
  [[nodiscard]] std::vector<std::string> client_addresses() const;

 private:
  class Impl;
  explicit Replica(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
  KeyUses& key_uses_;  // each command asks for it
};

}  // namespace starling::replica
