// The parts of a Replica. Only the files that implement it include this one: replica*.cc.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/replica/admin/explain.h"
#include "server/replica/admin/salvage_session.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/command_runner.h"
#include "server/replica/feed.h"
#include "server/replica/fitness_monitor.h"
#include "server/replica/key_evictor.h"
#include "server/replica/log_truncation.h"
#include "server/replica/master_choice.h"
#include "server/replica/pending_effects.h"
#include "server/replica/readiness.h"
#include "server/replica/recovery.h"
#include "server/replica/replica.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/seal_check.h"
#include "server/replica/shards/shards.h"
#include "server/replica/snapshots/digest_rounds.h"
#include "server/replica/snapshots/file_backups.h"
#include "server/replica/snapshots/filter_walk.h"
#include "server/replica/snapshots/last_backup.h"
#include "server/replica/snapshots/last_verify.h"
#include "server/replica/snapshots/preload.h"
#include "server/replica/snapshots/self_check.h"
#include "server/replica/snapshots/snapshot_pages.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "server/replica/snapshots/snapshot_sender.h"
#include "server/replica/snapshots/state_transfer.h"
#include "server/replica/state_damage.h"
#include "server/replica/state_machine/expiry.h"
#include "server/replica/state_machine/group.h"
#include "server/replica/state_machine/removal_collector.h"
#include "server/replica/strong/strong_keys.h"
#include "server/replica/traced_writes.h"
#include "server/replica/waiting_requests.h"

namespace starling::replica {

// Passes each input to the part that it concerns, and calls the parts in a fixed order at the end
// of a tick. A part has references only to parts above it in the list of members.
// Runs on: main thread.
class Replica::Impl {
 public:
  Impl(Store& store, Config config, RecoveredNode recovered, Now now);

  void step(Input&& input, Now now) {
    pending_.want_tick();
    const auto pass_on = [&](auto& one) {
      if constexpr (requires { shards_.guests().take(one, now); }) {
        if (shards_.guests().take(one, now)) {
          return;
        }
      }
      on(std::move(one), now);
    };
    std::visit(pass_on, input);
    evictor_.renew_persists(now);
    traced_writes_.look(now);
  }

  Effects end_tick(Now now);
  StoreResult<bool> install_state(Now now) {
    const auto installed = transfer_.install(now);
    if (installed && *installed) {
      filter_walk_.begin_anew();
      preload_.begin_anew();
    }
    return installed;
  }
  Outcome run(const CommandFn& work, const ExecOptions& demand, Now now) {
    ++commands_;
    return runner_.run(work, demand, now);
  }
  Outcome run_cooperatively(const CommandFn& work, const ExecOptions& demand, Now now,
                            Yielder& turns) {
    return runner_.run_cooperatively(work, demand, now, turns);
  }
  [[nodiscard]] bool wants_no_turns() const { return transfer_.installs(); }
  [[nodiscard]] bool is_fetching(RequestId id) const { return cold_requests_.contains(id); }
  [[nodiscard]] Group& group() { return *group_; }
  [[nodiscard]] Channels& channels() { return replicator_.channels(); }
  [[nodiscard]] StrongKeys& strong() { return strong_; }
  [[nodiscard]] Feed& feed() { return feed_; }
  [[nodiscard]] Shards& shards() { return shards_; }
  [[nodiscard]] const FitnessMonitor& fitness() const { return fitness_; }
  [[nodiscard]] MasterChoice& master_choice() { return master_choice_; }
  wire::Standing standing(Now now);
  [[nodiscard]] const KeyEvictor& evictor() const { return evictor_; }
  [[nodiscard]] Batches& batches() { return batches_; }
  [[nodiscard]] std::uint64_t node() const { return node_; }
  [[nodiscard]] std::uint64_t rank(const ObjectKey& key) const;
  [[nodiscard]] std::uint64_t live_members() const;
  [[nodiscard]] std::uint32_t feature_level(std::uint64_t node) const;
  [[nodiscard]] std::uint64_t round_trip_us() const { return replicator_.round_trip_us(); }
  [[nodiscard]] bool is_alone() const { return replicator_.members().size() == 1; }
  [[nodiscard]] std::uint64_t horizon_ms(Now now) {
    return hlc_unix_ms(replicator_.clocks().horizon(now));
  }
  [[nodiscard]] bool has_joined() const { return readiness_.joined(); }
  [[nodiscard]] bool has_synced(const VersionVector& upto) const {
    return upto.leq(group_->durable());
  }
  [[nodiscard]] std::size_t members_synced(const VersionVector& upto) const {
    return replicator_.progress().members_synced(upto);
  }
  void hurry() { replicator_.pusher().hurry(); }
  void request_sync() { wants_sync_ = true; }
  [[nodiscard]] std::size_t members_with(const VersionVector& upto) const {
    return replicator_.progress().members_with(upto);
  }
  // The time against which deadlines are compared (R4.4).
  [[nodiscard]] std::int64_t expiry_ms(Now now) const {
    return group_->deadline_clocks().now_ms(now);
  }
  [[nodiscard]] Explainer explainer() { return {*group_, replicator_, config_.name}; }

  void set_resources(const wire::Resources& resources) { replicator_.set_resources(resources); }
  void change(const RunningSettings& settings) {
    static_cast<RunningSettings&>(config_) = settings;
    pending_.want_tick();
  }

  [[nodiscard]] bool wants_tick() const {
    return pending_.wants_tick() || replicator_.wants_tick() ||
           lock_releases_ != group_->locks().releases();
  }
  [[nodiscard]] bool tick_full() const {
    return group_->record_bytes() >= tick_bytes || pending_.reply_bytes() >= tick_reply_bytes;
  }
  [[nodiscard]] View view(Now now) const;
  [[nodiscard]] std::string status_json(Now now) const { return status(now, nullptr); }
  [[nodiscard]] std::optional<std::uint64_t> key_estimate(std::uint8_t db);
  [[nodiscard]] std::vector<std::string> client_addresses() const;
  void request_checkpoint() {
    checkpoints_.request();
    pending_.want_tick();
  }

 private:
  // A tick ends when its record or its replies reach this size (R1.4).
  static constexpr std::size_t tick_bytes = 1u << 20;
  static constexpr std::size_t tick_reply_bytes = 4u << 20;

  // -- inputs --
  void on(ClientRequest request, Now now);
  void on(ClientGone gone, Now now);
  void on(PeerConnected input, Now now) { replicator_.connected(input, now); }
  void on(const DialFailed& input, Now now) { replicator_.dialer().dial_failed(input, now); }
  void on(const PeerClosed& input, Now now) { replicator_.connections().closed(input, now); }
  void on(PeerReceived&& input, Now now);
  void on(PeerHeard input, Now now) { replicator_.connections().heard(input, now); }
  void on(const PeerCompressed& input, Now) { replicator_.connections().compressed(input); }
  void on(LogSynced input, Now now) {
    group_->synced(input.position);
    consensus_.synced(input.position);
    fitness_.synced(input.position);
    traced_writes_.synced(input.position, now);
  }
  void on(const CheckpointAdvanced& input, Now) { group_->checkpoint_advanced(input); }
  void on(const CheckpointDone& done, Now now);
  void on(SnapshotJobDone done, Now now) { snapshot_queue_.done(std::move(done), now); }
  void on(StateJobDone done, Now now) { transfer_.job_done(std::move(done), now); }
  void on(RowsFetched fetched, Now now);
  void on(TimerFired, Now) {}
  void on(TickRequested, Now) { pending_.want_tick(); }
  void on(StopRequested, Now now);

  // -- requests of the native protocol --
  void serve(ClientRequest request, Now now, unsigned fetches = 0);
  struct ColdRequest {
    ClientRequest request;
    unsigned fetches = 0;  // including the one that it waits for
  };
  std::optional<ColdRequest> take_cold_request(RequestId id);
  void wait(ClientRequest request, std::uint64_t until_us);
  void retry_waiting(Now now);
  bool serve_special(const ClientRequest& request, Now now);
  [[nodiscard]] wire::Result answer_at_once(const wire::Command& command, Now now);
  [[nodiscard]] wire::Result repair(const wire::Command& command);
  [[nodiscard]] wire::Result cut_or_heal(const wire::Command& command);

  // -- the end of a tick --
  [[nodiscard]] bool expiry_awaits_member() const;
  void expire(Now now);
  void collect_removals(const Expiry::Time& time);
  void release_state(Now now);
  void transfer_state(Effects& effects, Now now);
  void thaw(Now now);
  void backfill();
  void collect_facts(Effects& effects);

  // -- status; each `note_` adds reasons to the view --
  [[nodiscard]] View figures(Now now) const;
  void note_membership(View& view) const;
  void note_state_transfer(View& view) const;
  void note_storage(View& view) const;
  void note_peers(View& view) const;
  void note_fitness(View& view, Now now) const;
  void note_shard(View& view) const;
  void note_stalls(View& view) const;
  [[nodiscard]] std::string overview(Now now) const;
  [[nodiscard]] std::string status(Now now, const DigestRound* round) const;

  Store& store_;
  Config config_;
  const std::uint64_t node_;
  const std::unique_ptr<Group> group_;
  Replicator replicator_;
  TracedWrites traced_writes_;
  SealedOrigins ends_;
  PendingEffects pending_;
  Readiness readiness_;
  CheckpointScheduler checkpoints_;
  FitnessMonitor fitness_;
  MasterChoice master_choice_{config_, *group_, replicator_, fitness_};
  Handover handover_{*group_, replicator_, fitness_};
  LogTruncation truncation_;
  Feed feed_{store_, *group_, replicator_, ends_, truncation_};
  SnapshotQueue snapshot_queue_;
  SnapshotPages pages_;
  FileBackups file_backups_;
  LastBackup last_backup_{store_};
  FilterWalk filter_walk_;
  Preload preload_;
  LastVerify last_verify_{store_};
  SelfCheck self_check_{store_, snapshot_queue_};
  DigestRounds digests_;
  SnapshotSender snapshot_sender_;
  StateDamage damage_;
  SealCheck seal_check_;
  StateTransfer transfer_;
  SalvageSession salvage_;
  StrongLinks strong_links_;
  Consensus consensus_;
  Batches batches_;
  KeyEvictor evictor_;
  CommandRunner runner_;
  WaitingRequests waiting_;
  std::map<RequestId, ColdRequest> cold_requests_;
  std::size_t cold_request_bytes_ = 0;
  LockWait requests_wait_;
  Expiry expiry_;
  LockWait expiry_wait_;
  RemovalCollector removals_;
  StrongKeys strong_;
  Shards shards_;
  std::uint64_t lock_releases_ = 0;  // at the last tick
  std::uint64_t commands_ = 0;
  bool wants_sync_ = false;
  std::size_t dirty_bytes_ = 0;  // at the end of the last tick
};

}  // namespace starling::replica
