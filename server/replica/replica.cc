#include "server/replica/replica.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/base/facts.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/replica_impl.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t thaw_again_us = 500;

}  // namespace

Replica::Impl::Impl(Store& store, Config config, RecoveredNode recovered, Now now)
    : store_(store),
      config_(std::move(config)),
      node_(recovered.node),
      group_(std::move(recovered.group)),
      replicator_(*group_, config_, node_, std::move(recovered.known)),
      traced_writes_(*group_, replicator_),
      ends_(std::move(recovered.ends)),
      pending_(*group_),
      readiness_(*group_, replicator_, pending_),
      checkpoints_(store_, *group_, replicator_, config_, pending_),
      fitness_(store_, config_, *group_, replicator_, readiness_, checkpoints_, now),
      truncation_(store_, *group_, replicator_, config_, checkpoints_, now),
      snapshot_queue_(*group_, checkpoints_),
      pages_(store_, *group_, snapshot_queue_, pending_,
             [this] { return transfer_.awaits_repair(); }),
      file_backups_(store_, *group_, snapshot_queue_, pending_),
      filter_walk_(store_, config_, *group_, snapshot_queue_, checkpoints_),
      preload_(store_, config_, *group_, snapshot_queue_, checkpoints_, pending_),
      digests_(node_, config_, *group_, replicator_, snapshot_queue_, pending_),
      snapshot_sender_(*group_, store_, config_, ends_, replicator_, snapshot_queue_, pending_),
      damage_(store_, pending_, recovered.damaged),
      seal_check_(*group_, replicator_, pending_),
      transfer_(store_, config_, *group_, replicator_, ends_, seal_check_, readiness_, damage_,
                checkpoints_, pending_),
      salvage_(node_, store_, *group_, ends_),
      strong_links_(replicator_, group_->self()),
      consensus_(store_, *group_, replicator_, strong_links_, pending_, config_.random_seed),
      batches_(*group_, consensus_, strong_links_, pending_),
      evictor_(config_, *group_, replicator_, readiness_, pending_),
      runner_(*group_, batches_, readiness_, handover_, evictor_, checkpoints_, pending_),
      waiting_(config_.max_waiting()),
      strong_({config_, *group_, replicator_, pending_, strong_links_, consensus_, batches_,
               runner_, expiry_, removals_}),
      shards_(store_, config_, *group_, replicator_, readiness_, fitness_, handover_, pending_) {
  group_->set_single_node(is_alone());
  group_->set_feature_rules(*replicator_.features().take_new_rules());
  // Deadlines that S has written mean nothing without its clock, even if no rule is left.
  if (group_->strong().settings() != nullptr && !mutant("expiry_before_strong_clock")) {
    batches_.follow_clock(now);
  }
}

// ---------------------------------------------------------------- the tick

// Turns all changes of the tick into one record. Replies and messages are effects of the same tick,
// so they leave the node only after that record (R2.2).
Effects Replica::Impl::end_tick(Now now) {
  pending_.reset_wake(now);
  group_->deadline_clocks().follow(now, /*must_be_steady=*/strong_.leads());
  Effects effects;
  const std::uint64_t releases = group_->locks().releases();
  const bool released = std::exchange(lock_releases_, releases) != releases;
  if (transfer_.take_finished() || released || group_->admission().has_more_to_admit()) {
    group_->admit_held(group_->stamp_ms(now));
  }
  if (group_->admission().has_more_to_admit()) {
    pending_.want_tick();
  }
  evictor_.renew_persists(now);
  transfer_.announce_repair(effects, now);
  retry_waiting(now);
  checkpoints_.note_memory();
  replicator_.follow_members(transfer_.is_under_way(), now);
  expire(now);
  evictor_.run(now);
  shards_.run(effects, now);
  if (!transfer_.is_under_way()) {
    replicator_.sealer().seal_ended(now);
  }
  strong_.end_tick(effects, now);
  effects.sync_soon = std::exchange(wants_sync_, false) || effects.sync_soon;
  if (group_->has_record() && !(mutant("reply_before_commit") && pending_.has_replies())) {
    auto written = group_->take_record();
    for (Run& own : written.own) {
      replicator_.pusher().wrote(std::move(own));
    }
    for (const Run& run : strong_.has_led() ? std::span(written.strong) : std::span<Run>()) {
      replicator_.pusher().push_strong(run);
    }
    effects.record = LogWrite{written.position, std::move(written.bytes)};
    effects.sync_first = config_.sync == SyncMode::always && !mutant("always_unsynced");
  }
  if (readiness_.stopping() && !replicator_.is_stopping() && strong_.may_disconnect(now)) {
    replicator_.stop(now);
  }
  if (transfer_.installs_replacement() && !mutant("reads_hold_state")) {
    release_state(now);
  }
  digests_.run(now);
  group_->memtable().scan_cursors().expire(now.monotonic_us);
  checkpoints_.run(transfer_.blocks_checkpoints(), effects, now);
  if (effects.checkpoint != nullptr) {
    truncation_.add_point(now);
    filter_walk_.renew_if_stale();
  }
  if (!transfer_.is_under_way()) {  // its end brings a new memtable
    preload_.run();
  }
  if (!transfer_.installs_replacement()) {
    filter_walk_.run();
    snapshot_queue_.start_jobs(effects, now);
  }
  transfer_state(effects, now);
  if (truncation_.is_due(now)) {
    truncation_.run(std::min({transfer_.needed_position(), consensus_.needed_position(),
                              snapshot_sender_.needed_position(truncation_.max_bytes())}),
                    effects, now);
  }
  if (auto fact = replicator_.join().update(now)) {
    effects.facts.push_back({std::string(fact_joined), std::move(*fact)});
  }
  readiness_.update(now);
  if (readiness_.joined()) {
    group_->disk_format().note_joined();
  }
  const bool has_rules = group_->strong().rules() != nullptr;
  fitness_.update(effects, has_rules ? strong_.forwarder().without_leader_us(now) : 0, now);
  replicator_.heartbeats().set_standing(standing(now));
  for (const DigestRound& round : digests_.take_finished(now)) {
    pending_.reply(round.client, round.client_request, {wire::Result(status(now, &round))});
  }
  shards_.collect(effects, now);
  replicator_.collect(effects, readiness_.joined() && !readiness_.stopping() && !damage_.is_noted(),
                      now);
  // Set this before messages of this tick leave: until then no other node has seen an entry that
  // was written as the only member.
  group_->set_single_node(is_alone());
  if (auto rules = replicator_.features().take_new_rules()) {
    group_->set_feature_rules(std::move(*rules));
  }
  collect_facts(effects);
  pending_.move_to(effects);
  traced_writes_.end_tick(effects, now);
  thaw(now);
  backfill();
  group_->memtable().eviction().evict();
  group_->memtable().free_buffers();
  file_backups_.end_idle(now);
  effects.garbage = group_->memtable().garbage().take();
  pages_.unpin_idle(now);
  effects.wake_at_us = std::min(pending_.wake_at_us(), replicator_.next_due_us());
  return effects;
}

wire::Standing Replica::Impl::standing(Now now) {
  const auto& leader = strong_.forwarder().leader();
  return master_choice_.update(leader && group_->strong().rules() != nullptr ? leader->node : 0,
                               now);
}

// Works in small steps, because clients wait for each. The next checkpoint waits for the end. So a
// step is the larger the more this tick has written, and steps follow each other at once if that
// checkpoint is due.
void Replica::Impl::thaw(Now now) {
  constexpr std::size_t if_due = 16;         // some 0.5 ms
  constexpr std::size_t bytes_for_one = 16;  // so a third of the writes of a checkpoint end it
  const std::size_t before = std::exchange(dirty_bytes_, group_->dirty_bytes());
  if (!group_->memtable().checkpoints().thawing()) {
    return;
  }
  const bool is_due = checkpoints_.is_behind() || checkpoints_.is_requested();
  group_->memtable().checkpoints().thaw(config_.thawed_per_tick * (is_due ? if_due : 1) +
                                        (dirty_bytes_ - std::min(dirty_bytes_, before)) /
                                            bytes_for_one);
  // Also after the last step, because the checkpoint begins in a tick.
  if (is_due) {
    pending_.want_tick();
  } else {
    pending_.wake_at(now.monotonic_us + thaw_again_us);
  }
}

// The tick after the last step wakes the clients that wait.
void Replica::Impl::backfill() {
  Backfills& backfills = group_->memtable().backfills();
  if (backfills.empty()) {
    return;
  }
  if (!readiness_.cannot_serve()) {
    backfills.tick();
    pending_.want_tick();
  } else if (backfills.cancel()) {
    pending_.want_tick();
  }
}

// A replacement of the state waits for the end of all reads. So no read may go on, and none begins
// until the new state is there.
void Replica::Impl::release_state(Now now) {
  pages_.unpin_all();
  group_->memtable().scan_cursors().clear();
  snapshot_sender_.end_all();
  filter_walk_.begin_anew();
  self_check_.cancel();
  digests_.release_snapshot();
  snapshot_queue_.release_snapshots(now);
}

// Sends our state to peers that need it, and takes over the state of a peer if this node needs it.
void Replica::Impl::transfer_state(Effects& effects, Now now) {
  snapshot_sender_.run(group_->memtable().garbage(), now);
  seal_check_.run(now);
  damage_.update(effects, now);
  transfer_.run(runner_.in_turns(), effects, now);
}

// Writes the facts that have changed in this tick.
void Replica::Impl::collect_facts(Effects& effects) {
  DiskFormat& format = group_->disk_format();
  if (group_->has_format_2()) {
    format.note_data(group_->strong().settings() != nullptr ? strong_format : format_2);
  }
  effects.format = format.of_directory();
  if (effects.format == key_row_format && store_.format() < key_row_format) {
    pending_.report(Severity::info, "the data directory has format 4 now");
  }
  if (auto fact = format.take_fact()) {
    effects.facts.push_back({std::string(fact_format), std::move(*fact)});
  }
  if (replicator_.features().take_changed()) {
    effects.facts.push_back(
        {std::string(fact_features), encode_features(replicator_.features().levels())});
  }
  // Facts are written before the record, and the list must not lose a half before `part` is safe.
  if (store_.has_room(0) && group_->has_synced_shard() &&
      replicator_.membership().take_members_changed()) {
    effects.facts.push_back({std::string(fact_members), replicator_.members().encode()});
  }
  if (store_.has_room(0) && replicator_.membership().take_predecessors_changed()) {
    effects.facts.push_back(
        {std::string(fact_predecessors), encode_node_ids(replicator_.membership().predecessors())});
  }
  if (replicator_.sealer().take_promises_changed()) {
    effects.facts.push_back({std::string(fact_promises), replicator_.sealer().promises().encode()});
  }
  if (DeadlineClocks& clocks = group_->deadline_clocks(); clocks.changed()) {
    effects.facts.push_back({std::string(fact_clocks), clocks.encode()});
    effects.facts.push_back({std::string(fact_slow_clocks), clocks.slow().encode()});
  }
  if (const auto ended = group_->take_ended(); transfer_.ends_changed() || !ended.empty()) {
    for (const auto& [seal, before] : ended) {
      ends_.note(seal, before);
    }
    effects.facts.push_back({std::string(fact_ends), ends_.encode()});
  }
  last_backup_.collect(effects);
  last_verify_.collect(effects);
  if (replicator_.connections().take_refusal_changed()) {
    effects.facts.push_back(
        {std::string(fact_fence), replicator_.connections().refused_for_good()});
  }
}

void Replica::Impl::on(PeerReceived&& input, Now now) {
  const Link* const from = replicator_.received(input, now);
  if (from == nullptr) {
    return;
  }
  if (auto* strong = std::get_if<wire::Strong>(&input.message)) {
    strong_links_.received(*from, std::move(*strong));
  } else if (const auto* request = std::get_if<wire::DigestRequest>(&input.message)) {
    digests_.received(*from, *request);
  } else if (auto* reply = std::get_if<wire::DigestReply>(&input.message)) {
    digests_.received(*from, std::move(*reply));
  } else if (auto* pull = std::get_if<wire::StatePull>(&input.message)) {
    snapshot_sender_.received(*from, std::move(*pull));
  } else if (auto* rows = std::get_if<wire::StateRows>(&input.message)) {
    transfer_.received(*from, std::move(*rows));
  } else {
    return;
  }
  pending_.want_tick();
}

void Replica::Impl::on(StopRequested, Now now) {
  readiness_.stop();
  while (waiting_.size() > 0) {
    pending_.refuse(waiting_.take().request,
                    {wire::ErrorCode::not_ready, "this node is shutting down"});
  }
  strong_.stop(now);
  if (strong_.may_disconnect(now)) {
    replicator_.stop(now);
  }
}

void Replica::Impl::on(const CheckpointDone& done, Now now) {
  checkpoints_.done(done, now);
  if (!done.error) {
    removals_.begin(done.removals);
  }
  group_->admit_held(group_->stamp_ms(now));
}

// ---------------------------------------------------------------- expiry

// A member that has stopped gracefully knows all other deadlines, but not those of later evictions.
bool Replica::Impl::expiry_awaits_member() const {
  const CatchUp& catch_up = replicator_.catch_up();
  const EvictionMarks& evictions = group_->evictions().marks();
  return catch_up.delays_expiry() ||
         (!evictions.empty() && catch_up.absent_member_lacks(evictions.latest()) &&
          !mutant("eviction_ignores_stopped"));
}

void Replica::Impl::expire(Now now) {
  constexpr std::size_t entry_bytes = 1u << 20;
  if (TrackedKeys& tracked = group_->observers().tracked_keys(); tracked.has_deadlines()) {
    const std::int64_t wait_ms = std::min<std::int64_t>(tracked.report_ended(expiry_ms(now)), 1000);
    pending_.wake_at(now.monotonic_us + static_cast<std::uint64_t>(wait_ms) * 1000);
  }
  const CatchUp& catch_up = replicator_.catch_up();
  const bool is_behind = expiry_awaits_member() && !mutant("expires_while_behind");
  const bool frees_evicted =
      evictor_.has_too_many_hidden_keys() && !catch_up.awaits_connected_member();
  if (readiness_.cannot_serve() || group_->full() || !group_->has_room_to_delete(entry_bytes) ||
      !replicator_.clocks().knows_clocks(now) || (is_behind && !frees_evicted)) {
    // No key can expire now. Trying again at once would keep the processor busy.
    constexpr std::uint64_t later_us = 100'000;
    pending_.wake_at(now.monotonic_us + (mutant("expiry_spins") ? 1 : later_us));
    expiry_wait_.leave();
    return;
  }
  const std::int64_t now_ms = expiry_ms(now);
  const std::int64_t lag_ms = mutant("expires_at_once") ? 0 : catch_up.expiry_lag_ms();
  if (OrphanSweep& orphans = group_->conflicts().orphans(); orphans.has_work() && !is_behind)
      [[unlikely]] {
    constexpr std::uint64_t pause_us = 10'000;
    orphans.step(*group_, now, now_ms);
    pending_.wake_at(now.monotonic_us + pause_us);
  }
  const Expiry::Time time{
      .now = now,
      .now_ms = now_ms,
      .due_ms = now_ms - lag_ms,
      .leads = strong_.leads(),
      .members_have = [&catch_up](const Dot& dot) { return catch_up.members_have(dot); },
      .is_only_for_evicted = is_behind && !mutant("hidden_keys_end_all_waits")};
  const auto stepped = expiry_.step(*group_, [&](const ObjectKey& key) { return rank(key); }, time);
  expiry_wait_.set_blocked(group_->locks(),
                           stepped && expiry_.is_blocked() && !mutant("expiry_starves"));
  if (!stepped) {
    pending_.report(Severity::error, "keys could not be expired: " + stepped.error().message);
  }
  pending_.wake_at(std::max(expiry_.due_us(), now.monotonic_us + 1));
  if (removals_.has_work() && !is_behind) {
    collect_removals(time);
  }
}

void Replica::Impl::collect_removals(const Expiry::Time& time) {
  constexpr std::uint64_t step_us = 2'000;
  if (const auto stepped = removals_.step(*group_, time); !stepped) {
    pending_.report(Severity::error, "tombstones could not be deleted: " + stepped.error().message);
    removals_.begin({});
  }
  pending_.wake_at(time.now.monotonic_us + step_us);
}

// Rendezvous hashing (Thaler, Ravishankar 1998): every node computes the same order of the live
// members. A member that comes or goes does not change the order of the others.
std::uint64_t Replica::Impl::rank(const ObjectKey& key) const {
  if (const auto* rules = group_->strong().rules();
      rules != nullptr && rules->rule_of(key) != nullptr) {
    return strong_.leads() ? 0 : 1;
  }
  const std::uint64_t key_hash = hash_key(key);
  const auto weight = [&](std::uint64_t node) { return splitmix64(splitmix64(key_hash) ^ node); };
  return static_cast<std::uint64_t>(std::ranges::count_if(
      replicator_.links(),
      [&](const Link* link) { return link->ready && weight(link->node) > weight(node_); }));
}

std::uint32_t Replica::Impl::feature_level(std::uint64_t node) const {
  const auto level = replicator_.features().levels().find(node);
  return level == replicator_.features().levels().end() ? 0 : level->second;
}

std::uint64_t Replica::Impl::live_members() const {
  return 1 + static_cast<std::uint64_t>(std::ranges::count_if(replicator_.links(), &Link::ready));
}

// ---------------------------------------------------------------- the public interface

Replica::Replica(std::unique_ptr<Impl> impl)
    : impl_(std::move(impl)), key_uses_(impl_->group().evictions().key_uses()) {}
Replica::~Replica() = default;

std::expected<std::unique_ptr<Replica>, StoreError> Replica::open(Store& store, Config config,
                                                                  Now now) {
  auto recovered = TRY(recover_node(store, config, now));
  return std::unique_ptr<Replica>(
      new Replica(std::make_unique<Impl>(store, std::move(config), std::move(recovered), now)));
}

void Replica::serve_redis(RedisCommands& commands) { impl_->group().serve_redis(commands); }
void Replica::change(const RunningSettings& settings) { impl_->change(settings); }
void Replica::set_resources(const wire::Resources& resources) { impl_->set_resources(resources); }
void Replica::step(Input input, Now now) { impl_->step(std::move(input), now); }
Effects Replica::end_tick(Now now) { return impl_->end_tick(now); }
StoreResult<bool> Replica::install_state(Now now) { return impl_->install_state(now); }
Replica::Outcome Replica::run(const CommandFn& work, const ExecOptions& demand, Now now) {
  return impl_->run(work, demand, now);
}
std::optional<std::string> Replica::missing_rows(const ObjectKey& key) const {
  return impl_->group().memtable().loader().missing_rows(key);
}
bool Replica::is_fetching(RequestId id) const { return impl_->is_fetching(id); }

void Replica::prefetch(std::uint8_t db, std::span<const PrefetchHint> asked) const {
  SmallVector<MemTable::PrefetchHint, 32> places;
  for (const auto& [key, element] : asked) {
    places.push_back(MemTable::PrefetchHint::of(db, key, element));
  }
  impl_->group().memtable().prefetch({places.data(), places.size()});
}
Replica::Outcome Replica::run_cooperatively(const CommandFn& work, const ExecOptions& demand,
                                            Now now, Yielder& turns) {
  return impl_->run_cooperatively(work, demand, now, turns);
}
std::unique_ptr<OpenWrites::Guard> Replica::open_write(Now now) {
  Group& group = impl_->group();
  return std::make_unique<OpenWrites::Guard>(
      group.open_writes(), OpenWrites::Start{group.clock().last(), now.monotonic_us});
}
void Replica::request_checkpoint() { impl_->request_checkpoint(); }
bool Replica::wants_no_turns() const { return impl_->wants_no_turns(); }
const Backfills& Replica::backfills() const { return impl_->group().memtable().backfills(); }
KeyLocks& Replica::locks() { return impl_->group().locks(); }
WatchedKeys& Replica::watched_keys() { return impl_->group().observers().watched_keys(); }
TrackedKeys& Replica::tracked_keys() { return impl_->group().observers().tracked_keys(); }
BlockedKeys& Replica::blocked_keys() { return impl_->group().observers().blocked_keys(); }
StreamArrivals& Replica::stream_arrivals() { return impl_->group().observers().stream_arrivals(); }
KeyspaceEvents& Replica::keyspace_events() { return impl_->group().observers().keyspace_events(); }
Feed& Replica::feed() { return impl_->feed(); }
FeedWaits& Replica::feed_waits() { return impl_->group().observers().feed_waits(); }
Channels& Replica::channels() { return impl_->channels(); }
const StrongState& Replica::strong_state() const { return impl_->group().strong(); }
Forwarder& Replica::forwarder() { return impl_->strong().forwarder(); }
CallQueue& Replica::strong_calls() { return impl_->strong().calls(); }
Batches& Replica::batches() { return impl_->batches(); }
const ShardState& Replica::shard_state() const { return impl_->group().shard(); }
Shards& Replica::shards() { return impl_->shards(); }
const FitnessMonitor& Replica::fitness() const { return impl_->fitness(); }
MasterChoice& Replica::master_choice() { return impl_->master_choice(); }
wire::Standing Replica::standing(Now now) { return impl_->standing(now); }
bool Replica::has_room_to_grow() const { return impl_->group().has_room_to_grow(0); }
bool Replica::is_data_full() const { return impl_->evictor().is_full(); }
std::uint64_t Replica::rank(const ObjectKey& key) const { return impl_->rank(key); }
std::uint64_t Replica::live_members() const { return impl_->live_members(); }
std::uint32_t Replica::feature_level(std::uint64_t node) const {
  return impl_->feature_level(node);
}
std::uint64_t Replica::round_trip_us() const { return impl_->round_trip_us(); }
bool Replica::is_alone() const { return impl_->is_alone(); }
std::uint64_t Replica::horizon_ms(Now now) { return impl_->horizon_ms(now); }
std::uint64_t Replica::cluster_time_ms(Now now) const {
  return impl_->group().deadline_clocks().stamp_ms(now);
}
std::uint64_t Replica::node() const { return impl_->node(); }
const VersionVector& Replica::applied() const { return impl_->group().applied(); }
bool Replica::has_joined() const { return impl_->has_joined(); }
bool Replica::has_synced(const VersionVector& upto) const { return impl_->has_synced(upto); }

std::size_t Replica::members_synced(const VersionVector& upto) const {
  return impl_->members_synced(upto);
}

void Replica::hurry() { impl_->hurry(); }

void Replica::request_sync() { impl_->request_sync(); }

std::size_t Replica::members_with(const VersionVector& upto) const {
  return impl_->members_with(upto);
}
std::int64_t Replica::expiry_ms(Now now) const { return impl_->expiry_ms(now); }
const SharedOffsets& Replica::deadline_offsets() const {
  return impl_->group().deadline_clocks().shared_offsets();
}
StoreResult<std::string> Replica::why(const ObjectKey& key,
                                      std::optional<std::string_view> json_path) {
  return impl_->explainer().why(key, json_path);
}
StoreResult<std::string> Replica::explain(const ObjectKey& key) {
  return impl_->explainer().explain(key);
}
std::string Replica::node_name(std::uint64_t node) { return impl_->explainer().names()(node); }
std::string Replica::conflicts(const ConflictQuery& query) {
  return journal_json(impl_->group().conflicts().journal(), query, impl_->explainer().names());
}
const ConflictJournal& Replica::conflict_journal() const {
  return impl_->group().conflicts().journal();
}
bool Replica::wants_tick() const { return impl_->wants_tick(); }
bool Replica::tick_full() const { return impl_->tick_full(); }
View Replica::view(Now now) const { return impl_->view(now); }
std::string Replica::status_json(Now now) const { return impl_->status_json(now); }
std::optional<std::uint64_t> Replica::key_estimate(std::uint8_t db) {
  return impl_->key_estimate(db);
}
std::vector<std::string> Replica::client_addresses() const { return impl_->client_addresses(); }

}  // namespace starling::replica
