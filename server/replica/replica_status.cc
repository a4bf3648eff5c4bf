// The figures of this node and its peers, and the JSON of `status` and its overview.
#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "common/text/hex.h"
#include "common/text/json_writer.h"
#include "crdt/hybrid_clock.h"
#include "crdt/varint.h"
#include "server/replica/base/text_format.h"
#include "server/replica/replica_impl.h"

namespace starling::replica {
namespace {

std::string size_text(std::uint64_t bytes) {
  return bytes >= 1u << 20   ? std::to_string(bytes >> 20) + " MiB"
         : bytes >= 1u << 10 ? std::to_string(bytes >> 10) + " KiB"
                             : std::to_string(bytes) + " bytes";
}

// Describes the cost of a member that is away (R9.3).
std::string cost_of(const PeerView& away, const std::string& advice) {
  return away.name + " is unreachable" +
         (away.dial_problem.empty() ? "" : " (" + away.address + ": " + away.dial_problem + ")") +
         ": " +
         (away.below_log
              ? "the log no longer reaches back to it, so it needs a state transfer when it returns"
              : size_text(away.log_bytes) + " of log are kept for it") +
         (away.tombstone_bytes > 0 ? ", and " + size_text(away.tombstone_bytes) + " of tombstones"
                                   : "") +
         "; " + advice;
}

// A node that misses most members cannot know whether they still hear each other.
bool may_forget(const PeerView& peer, const std::vector<PeerView>& peers) {
  const auto missed = std::ranges::count(peers, false, &PeerView::connected);
  const bool misses_most = missed > 1 && 2 * missed > std::ssize(peers);
  return !peer.connected && !peer.cut && peer.sign_of_life.empty() && !misses_most &&
         !peer.is_voter;
}

std::string advice_about(const PeerView& away, const std::vector<PeerView>& peers) {
  if (!away.sign_of_life.empty()) {
    return away.sign_of_life + ", so check the network";
  }
  if (away.is_voter) {
    return "it is a voter, so if it will not return, replace it with `kvctl strong voters`";
  }
  return may_forget(away, peers) ? "if it will not return, run `kvctl forget " + away.name + "`"
                                 : "this node may be partitioned, so check the network";
}

std::string removal_warning(const std::string& name, std::uint64_t in_ms) {
  const std::uint64_t minutes = in_ms / 60'000;
  const std::string when = minutes >= 120 ? "in " + std::to_string(minutes / 60) + " h"
                           : minutes > 0  ? "in " + std::to_string(minutes) + " min"
                                          : "at any moment";
  return name + " will be removed permanently (--away-limit), at the earliest " + when +
         ": start it, or raise the limit at all members";
}

// The revision of a removed member is the time of its removal.
std::vector<View::RemovedMember> recently_removed(const Members& members, Now now) {
  constexpr std::uint64_t week_ms = 7 * 86'400'000;
  std::vector<View::RemovedMember> removed;
  for (const wire::Member& member : members.all()) {
    if (const std::uint64_t unix_ms = hlc_unix_ms(member.revision);
        member.state == wire::MemberState::left && unix_ms + week_ms > now.unix_ms) {
      removed.push_back({member.name, unix_ms});
    }
  }
  return removed;
}

// Pairs of connected members that are not connected to each other. A member that has just started
// is still dialling, and one before 0.3.0 reports no links.
void write_broken_links(JsonWriter& json, const std::vector<const Link*>& links, Now now) {
  const auto lacks = [&](const Link& from, const Link& to) {
    return now.monotonic_us > from.timing.opened_us + 3 * second_us && !from.linked.empty() &&
           std::ranges::count(from.linked, to.node) == 0;
  };
  json.key("broken_links").begin_array();
  for (const Link* one : links) {
    for (const Link* other : links) {
      if (one->name < other->name && lacks(*one, *other) && lacks(*other, *one)) {
        json.begin_array().value(one->name).value(other->name).end_array();
      }
    }
  }
  json.end_array();
}

std::string not_joined(const Replicator& replicator) {
  const std::string problems = replicator.dialer().join_problems();
  return "no member of --join was reached yet" + (problems.empty() ? "" : " (" + problems + ")");
}

// Describes clocks that differ by more than the delay of a heartbeat explains. If all peers agree
// with each other, the clock of this node is the wrong one.
std::vector<Problem> wrong_clocks(const std::vector<PeerView>& peers) {
  constexpr std::int64_t much_ms = 2000;
  std::vector<std::pair<std::string, std::int64_t>> skews;
  for (const PeerView& peer : peers) {
    if (peer.connected && peer.heard) {
      skews.emplace_back(peer.name, peer.heard->clock_skew_ms);
    }
  }
  const auto shown = [](std::int64_t skew_ms) {
    return std::to_string(std::abs(skew_ms) / 1000) + " s " +
           (skew_ms > 0 ? "ahead of " : "behind ");
  };
  const auto [lowest, greatest] =
      std::ranges::minmax_element(skews, {}, &std::pair<std::string, std::int64_t>::second);
  if (skews.size() > 1 && std::abs(lowest->second) > much_ms &&
      greatest->second - lowest->second <= much_ms) {
    return {{Problem::Code::clock_skew, "the clock of this node is " + shown(-lowest->second) +
                                            "those of all other members: correct it (NTP)"}};
  }
  std::vector<Problem> found;
  for (const auto& [name, skew_ms] : skews) {
    if (std::abs(skew_ms) > much_ms) {
      found.push_back({Problem::Code::clock_skew,
                       "the clock of " + name + " is " + shown(skew_ms) +
                           "this node's: correct the wrong one (NTP)",
                       name});
    }
  }
  return found;
}

// The answer of a node in a round of digests; null if there is none.
const wire::DigestReply* digest_in(const DigestRound* round, std::uint64_t node) {
  if (round == nullptr) {
    return nullptr;
  }
  const auto found = round->answers.find(node);
  return found == round->answers.end() ? nullptr : &found->second;
}

std::string version_text(const VersionVector& v) {
  std::string bytes;
  put_version_vector(bytes, v);
  return to_hex(std::uint64_t{roll_hash(0, bytes)});
}

void write_readiness(JsonWriter& json, const View& view, const DigestRound* round) {
  json.key("ready").value(view.ready);
  json.key("ready_for_writes").value(view.ready && view.not_ready.empty());  // as /readyz
  json.key("fitness").value(name_of(view.fitness));
  json.key("reasons").begin_array();
  for (const Problem& problem : view.problems()) {
    json.value(problem.text);
  }
  if (round != nullptr && !round->failure.empty()) {
    json.value(round->failure);
  }
  json.end_array();
}

void write_progress(JsonWriter& json, const View& view) {
  json.key("position").value(view.log_position);
  json.key("checkpoint").value(view.state_position);
  json.key("memory_bytes").value(view.table_bytes);
  json.key("log_bytes").value(view.log_bytes);
  json.key("log_budget_bytes").value(view.log_budget_bytes);
  if (view.state_sync) {
    json.key("state_sync").begin_object();
    json.key("from").value(view.state_sync->name);
    json.key("permille").value(view.state_sync->permille);
    json.key("bytes").value(view.state_sync->bytes);
    json.key("different_rows").value(view.state_sync->different);
    json.end_object();
  }
  json.key("version").value(version_text(view.applied));
  std::uint64_t ops = 0;
  for (const auto& c : view.applied.components()) {
    ops += c.n;
  }
  json.key("ops").value(ops);
}

void write_data(JsonWriter& json, const DataView& data) {
  json.begin_object();
  json.key("bytes").value(data.bytes);
  json.key("max_bytes").value(data.in_force.max_bytes);
  json.key("policy").value(policy_name(data.in_force.policy));
  json.key("evictor").value(data.evictor);
  json.key("evicted_keys").value(data.evicted_keys);
  json.end_object();
}

void write_shard(JsonWriter& json, const ShardView& shard) {
  json.begin_object();
  json.key("id").value(to_hex(shard.claim.id));
  json.key("name").value(shard.claim.name);
  json.key("slots").value(shard.claim.slots.text());
  json.key("epoch").value(shard.claim.epoch());
  json.key("problems").begin_array();
  for (const Problem& problem : shard.problems) {
    json.value(problem.text);
  }
  json.end_array();
  if (shard.split) {
    json.key("split").begin_object();
    json.key("step").value(shard.split->step);
    json.key("other").value(shard.split->other);
    json.key("waits_for").value(shard.split->waits_for);
    json.key("permille").value(shard.split->permille);
    json.end_object();
  }
  json.end_object();
}

void write_identity(JsonWriter& json, const Config& config, std::uint64_t node) {
  json.key("cluster").value(config.cluster);
  json.key("name").value(config.name);
  json.key("node").value(std::to_string(node));
  json.key("client").value(config.client_address);
  json.key("redis").value(config.resp_address);
}

void write_predecessors(JsonWriter& json, const Replicator& replicator) {
  json.key("predecessors").begin_array();
  for (const std::uint64_t node : replicator.membership().predecessors()) {
    json.value(std::to_string(node));
  }
  json.end_array();
}

void write_peer_overview(JsonWriter& json, const PeerView& peer, const View& view,
                         const Replicator& replicator) {
  const wire::Member* const member = replicator.members().find(peer.node);
  const bool is_refused = !replicator.connections().refused_for_good().empty();
  json.key("name").value(peer.name);
  json.key("node").value(std::to_string(peer.node));
  json.key("client").value(member != nullptr ? member->client_address : "");
  json.key("state").value(peer.cut ? "cut" : peer.connected ? "up" : "down");
  json.key("ahead_ops").value(peer.ahead_ops);
  json.key("may_forget").value(!is_refused && may_forget(peer, view.peers));
}

void write_peer_details(JsonWriter& json, const PeerView& peer) {
  json.key("peer").value(peer.address);
  json.key("zone").value(peer.zone);
  json.key("fitness").value(name_of(peer.fitness));
  json.key("breaker").value(name(peer.breaker));
  json.key("behind_ops").value(peer.behind_ops);
  json.key("stalled_ms").value(peer.stall.longest_ms());
  json.key("log_bytes").value(peer.log_bytes);
  json.key("below_log").value(peer.below_log);
  json.key("residue_bytes").value(peer.tombstone_bytes);
  json.key("compressed").value(peer.is_compressed);
  json.key("bytes_before_compression").value(peer.bytes_before_compression);
  json.key("bytes_after_compression").value(peer.bytes_after_compression);
  if (peer.heard) {
    json.key("last_heard_ms").value(peer.heard->ms_ago);
    json.key("clock_skew_ms").value(peer.heard->clock_skew_ms);
    json.key("bytes_sent").value(peer.bytes_sent);
    json.key("bytes_received").value(peer.bytes_received);
  }
}

// Returns true if both nodes have answered, and have the same data.
bool write_comparison(JsonWriter& json, const wire::DigestReply* own,
                      const wire::DigestReply* theirs) {
  const bool equal_v = own != nullptr && theirs != nullptr && theirs->applied == own->applied;
  const bool agrees = equal_v && theirs->digest == own->digest;
  if (theirs != nullptr) {
    json.key("digest").value(digest_text(theirs->digest));
  }
  json.key("version_equal").value(equal_v);
  json.key("converged").value(agrees);
  if (equal_v && !agrees) {
    json.key("alarm").value("equal versions, different content: stored data is corrupt");
  }
  return agrees;
}

std::vector<std::string> texts_of(const std::vector<Problem>& problems) {
  std::vector<std::string> texts(problems.size());
  std::ranges::transform(problems, texts.begin(), &Problem::text);
  return texts;
}

}  // namespace

std::vector<Problem> View::problems() const {
  std::vector<Problem> all = not_ready;
  all.insert(all.end(), degraded.begin(), degraded.end());
  return all;
}

void View::write_removed(JsonWriter& json) const {
  json.key("removed").begin_array();
  for (const RemovedMember& member : removed) {
    json.begin_object().key("name").value(member.name);
    json.key("at").value(utc(member.unix_ms)).end_object();
  }
  json.end_array();
}

std::vector<std::string> View::not_ready_reasons() const { return texts_of(not_ready); }
std::vector<std::string> View::degraded_reasons() const { return texts_of(degraded); }

std::vector<std::string> Replica::Impl::client_addresses() const {
  std::vector<std::string> addresses{config_.client_address};
  for (const wire::Member& member : replicator_.members().all()) {
    if (member.node != node_ && member.state == wire::MemberState::active &&
        !member.client_address.empty()) {
      addresses.push_back(member.client_address);
    }
  }
  return addresses;
}

std::optional<std::uint64_t> Replica::Impl::key_estimate(std::uint8_t db) {
  constexpr std::size_t few_reads = 64;
  if (readiness_.cannot_serve()) {
    return std::nullopt;
  }
  KeyCounts& counts = group_->memtable().key_counts();
  const auto estimate = counts.estimate(db);
  if (!estimate) {
    return std::nullopt;
  }
  const bool can_be_exact = estimate->reads > 0 && estimate->reads <= few_reads;
  const std::int64_t keys =
      can_be_exact ? counts.exact(db).value_or(estimate->keys) : estimate->keys;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(keys, 0));
}

View Replica::Impl::view(Now now) const {
  View view = figures(now);
  view.ready_for_reads = view.fitness != Fitness::not_serving;
  view.ready =
      view.ready_for_reads && !checkpoints_.started_full() && checkpoints_.failure().empty();
  note_membership(view);
  note_state_transfer(view);
  note_storage(view);
  note_fitness(view, now);
  for (const std::string& conflict : replicator_.admission().conflicts(now)) {
    view.degraded.push_back({Problem::Code::member_refused, conflict, conflict});
  }
  for (const std::string& stall : replicator_.puller().stalls()) {
    view.degraded.push_back({Problem::Code::replication_stalled, stall, stall});
  }
  if (checkpoints_.quarantined() > 0) {
    view.degraded.push_back({Problem::Code::corrupt,
                             std::to_string(checkpoints_.quarantined()) +
                                 " stored cells did not decode and were left alone",
                             "cells"});
  }
  note_peers(view);
  for (const std::string& warning : config_.certificate_warnings) {
    view.degraded.push_back({Problem::Code::certificate, warning, warning});
  }
  note_stalls(view);
  note_shard(view);
  std::ranges::move(evictor_.problems(), std::back_inserter(view.degraded));
  view.strong = strong_.view(now);
  if (view.strong) {
    std::ranges::move(view.strong->problems(), std::back_inserter(view.degraded));
  }
  return view;
}

View Replica::Impl::figures(Now now) const {
  View view;
  view.node = node_;
  view.zone = config_.zone;
  view.fitness = fitness_.own(now);
  view.origin = group_->self();
  view.applied = group_->applied();
  view.durable = group_->durable();
  view.log_position = group_->log_position();
  view.state_position = store_.state_position();
  view.table_bytes = group_->memtable().bytes();
  view.evicted_bytes = group_->memtable().eviction().evicted_bytes();
  view.held_bytes = group_->admission().held().bytes();
  view.waiting_bytes = waiting_.bytes();
  view.waiting_requests = waiting_.size();
  view.checkpoints = checkpoints_.ingested();
  view.checkpoint_failures = checkpoints_.failures();
  view.last_checkpoint_failed = !checkpoints_.failure().empty();
  view.is_checkpointing =
      group_->checkpointing() || (checkpoints_.is_requested() && !view.last_checkpoint_failed);
  view.commands = commands_;
  view.cells_visited = group_->memtable().cells_visited();
  view.entries_applied = group_->admission().entries_from_peers();
  view.write_stalls = runner_.stalls();
  view.write_stall_us = runner_.stall_us(now);
  view.peers_refused = replicator_.connections().goodbyes();
  view.duplicates_dropped = group_->admission().duplicates();
  view.runs_dropped = group_->admission().held().runs_dropped();
  view.messages = replicator_.channels().counts();
  view.range_tombstones = group_->memtable().generations().tombstones().size();
  view.quarantined = checkpoints_.quarantined();
  view.expired_keys = expiry_.expired();
  view.data = evictor_.view();
  view.conflict_lines = group_->conflicts().journal().size();
  view.conflict_lines_dropped = group_->conflicts().journal().dropped();
  for (std::size_t i = 0; i < conflict_classes; ++i) {
    view.conflicts[i] = group_->conflicts().journal().count(static_cast<ConflictClass>(i));
  }
  view.log_bytes = store_.log_bytes(0);
  view.log_budget_bytes = config_.log_budget_bytes;
  view.has_damaged_data = store_.known_damage().any();
  view.state_sync = transfer_.progress();
  view.state_syncs = transfer_.completed();
  view.state_bytes_sent = snapshot_sender_.bytes_sent();
  view.backup_age_ms = last_backup_.age_ms(now);
  view.verify_age_ms = last_verify_.age_ms(now);
  view.resources = replicator_.resources();
  view.is_disk_low =
      !store_.has_room_to_grow(view.resources ? view.resources->disk_total_bytes / 10 : 0);
  view.removed = recently_removed(replicator_.members(), now);
  view.peers = replicator_.views(now);
  for (PeerView& peer : view.peers) {
    if (const Link* link = replicator_.link_to(peer.node)) {
      peer.fitness = fitness_.of(*link, now);
    }
    const VersionVector& durable = replicator_.progress().durable_at(peer.node);
    peer.log_bytes = truncation_.bytes_kept_for(durable);
    peer.below_log = !replicator_.progress().floor().leq(durable);
    if (!peer.cut && !peer.connected) {
      peer.tombstone_bytes = digests_.tombstone_bytes();
    }
  }
  return view;
}

void Replica::Impl::note_membership(View& view) const {
  const std::string& refused = replicator_.connections().refused_for_good();
  if (!refused.empty()) {
    view.not_ready.push_back({Problem::Code::expelled, refused});
  }
  if (readiness_.stopping()) {
    view.not_ready.push_back({Problem::Code::stopping, "shutting down"});
  }
  if (!readiness_.joined()) {
    view.not_ready.push_back(
        {Problem::Code::joining,
         replicator_.join().goal() || !view.peers.empty() ? "catching up with the member it joined"
         : config_.join.empty() ? "its first start had --join, and it has not joined yet: start it "
                                  "with --join, or empty the directory to begin a new cluster"
                                : not_joined(replicator_)});
  }
}

void Replica::Impl::note_state_transfer(View& view) const {
  if (view.state_sync) {
    const std::string& name = view.state_sync->name;
    const std::string percent = std::to_string(view.state_sync->permille / 10);
    if (transfer_.replaces()) {
      view.not_ready.push_back(
          {Problem::Code::state_transfer,
           "the corrupt state is replaced by that of " + name + ", " + percent + " % copied",
           name});
    } else {
      (readiness_.joined() ? view.degraded : view.not_ready)
          .push_back({Problem::Code::state_transfer,
                      "no log reaches back to what this node lacks: it takes over the state of " +
                          name + ", " + percent +
                          (transfer_.copies() ? " % copied" : " % compared"),
                      name});
    }
  }
  const std::string& failure = transfer_.failure();
  if (!view.has_damaged_data && !failure.empty() &&
      (view.state_sync || !replicator_.puller().state_sources().empty())) {
    (readiness_.joined() ? view.degraded : view.not_ready)
        .push_back({Problem::Code::state_transfer_failed,
                    "the last attempt failed to take over the state of " + failure});
  }
  if (view.has_damaged_data) {
    const std::string next = view.state_sync ? ""
                             : failure.empty()
                                 ? "; the state of another member replaces it once one is connected"
                                 : "; it could not be replaced yet by the state of " + failure;
    view.not_ready.push_back({Problem::Code::corrupt, damage_.text() + next});
  }
}

void Replica::Impl::note_storage(View& view) const {
  if (!checkpoints_.failure().empty()) {
    view.not_ready.push_back({Problem::Code::checkpoint_failed,
                              "the last checkpoint failed: " + checkpoints_.failure()});
  }
  const std::string writes_wait =
      "writes wait for a checkpoint: memory is full of what is not on disk yet (--memory)";
  if (checkpoints_.started_full()) {
    view.not_ready.push_back({Problem::Code::memory_full, writes_wait});
  } else if (group_->full()) {
    view.degraded.push_back({Problem::Code::memory_full, writes_wait});
  }
  if (store_.has_room_to_grow(0)) {
    return;
  }
  if (view.resources && view.resources->disk_total_bytes == 0) {
    view.not_ready.push_back({Problem::Code::directory_missing,
                              "the data directory was deleted or moved: writes are refused; move "
                              "it back, or replace this node"});
  } else {
    view.not_ready.push_back(
        {Problem::Code::disk_full, "the disk is nearly full: writes are refused"});
  }
}

// A node that is only slow stays ready unless clients have a fit one to go to (R14.3).
void Replica::Impl::note_fitness(View& view, Now now) const {
  if (view.fitness == Fitness::fit || view.fitness == Fitness::not_serving) {
    return;
  }
  const bool is_probing = fitness_.is_probing(now);
  const bool sends_away = is_probing || fitness_.hears_fit_member(now);
  std::vector<Problem>& problems = sends_away ? view.not_ready : view.degraded;
  view.ready_for_reads = fitness_.has_caught_up() || !sends_away;
  if (is_probing) {
    problems.push_back({Problem::Code::behind, "asking the other members for missed writes"});
  } else if (const Link* ahead = fitness_.member_ahead(now)) {
    problems.push_back({Problem::Code::behind, "catching up with the writes of " + ahead->name});
  } else if (fitness_.lacks_leader() && sends_away) {
    problems.push_back({Problem::Code::behind,
                        "another member hears the leader of strong keys, but this node does not"});
  }
  if (view.fitness == Fitness::certificate_expired && sends_away) {
    problems.push_back({Problem::Code::certificate,
                        "the certificate has expired: replace the file, which needs no restart"});
  }
  if (fitness_.is_disk_stalled(now)) {
    problems.push_back({Problem::Code::disk_stalled,
                        "the disk has not finished a write for 5 s: check the disk and its load"});
  }
}

void Replica::Impl::note_peers(View& view) const {
  // Do not advise the operator of a refused node to forget the other members.
  const bool is_refused = !replicator_.connections().refused_for_good().empty();
  for (const PeerView& peer : view.peers) {
    if (peer.cut) {
      view.degraded.push_back({Problem::Code::member_unreachable,
                               "the link to " + peer.name + " is cut on purpose",
                               "link to " + peer.name});
    } else if (!peer.connected && !is_refused) {
      view.degraded.push_back({Problem::Code::member_unreachable,
                               cost_of(peer, advice_about(peer, view.peers)), peer.name});
    }
    constexpr std::uint64_t day_ms = 86'400'000;
    if (peer.removal_in_ms && *peer.removal_in_ms <= day_ms) {
      view.degraded.push_back(
          {Problem::Code::removal_due, removal_warning(peer.name, *peer.removal_in_ms), peer.name});
    }
  }
  // A node whose first start had no --join serves at once, also if a later start has it.
  if (readiness_.joined() && replicator_.members().all().size() == 1 && !config_.join.empty() &&
      group_->shard().departed().empty()) {
    view.degraded.push_back(
        {Problem::Code::joining, not_joined(replicator_) + "; this node serves only its own data"});
  }
  for (Problem& clock : wrong_clocks(view.peers)) {
    view.degraded.push_back(std::move(clock));
  }
}

void Replica::Impl::note_stalls(View& view) const {
  constexpr std::uint64_t reported_ms = 5000;
  const auto stalled = [](const std::string& way, std::uint64_t ms) {
    return way + " has made no progress for " + std::to_string(ms / 1000) + " s: ";
  };
  const char* const cause =
      group_->locks().entries_wait()
          ? "a long command or script locks the keys; see CLIENT LIST and SCRIPT KILL"
          : "check the disk, the memory and the log of this node";
  for (const PeerView& peer : view.peers) {
    if (peer.stall.inbound_ms >= reported_ms && !view.state_sync) {
      view.degraded.push_back(
          {Problem::Code::replication_stalled,
           stalled("replication from " + peer.name, peer.stall.inbound_ms) + cause,
           "from " + peer.name});
    }
    if (peer.stall.outbound_ms >= reported_ms && peer.ready) {
      view.degraded.push_back({Problem::Code::replication_stalled,
                               stalled("replication to " + peer.name, peer.stall.outbound_ms) +
                                   "run `kvctl doctor` at that member",
                               "to " + peer.name});
    }
  }
}

void Replica::Impl::note_shard(View& view) const {
  view.shard = shards_.view();
  if (!view.shard) {
    return;
  }
  for (const Problem& problem : view.shard->problems) {
    (problem.code == Problem::Code::no_slots ? view.not_ready : view.degraded).push_back(problem);
  }
}

// Every user may read it, so it has no key, no value and no text of a problem.
std::string Replica::Impl::overview(Now now) const {
  const View view = this->view(now);
  JsonWriter json;
  json.begin_object();
  write_identity(json, config_, node_);
  json.key("ready_for_writes").value(view.ready && view.not_ready.empty());
  json.key("corrupt").value(view.has_damaged_data);
  json.key("corruptions").value(store_.known_damage().findings());
  if (view.shard) {
    json.key("shard").begin_object();
    json.key("name").value(view.shard->claim.name);
    json.key("slots").value(view.shard->claim.slots.text());
    json.end_object();
  }
  if (view.data.in_force.max_bytes > 0) {
    json.key("data").begin_object().key("evicted_keys").value(view.data.evicted_keys).end_object();
  }
  write_predecessors(json, replicator_);
  json.key("members").begin_array();
  for (const PeerView& peer : view.peers) {
    json.begin_object();
    write_peer_overview(json, peer, view, replicator_);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return json.take();
}

std::string Replica::Impl::status(Now now, const DigestRound* round) const {
  const View view = this->view(now);
  const wire::DigestReply* const own = digest_in(round, node_);
  // Of two processes with one identity only one answers for the member. The other may have more.
  const std::vector<std::string> stalls = replicator_.puller().stalls();
  bool converged = own != nullptr && stalls.empty();
  JsonWriter json;
  json.begin_object();
  write_identity(json, config_, node_);
  json.key("zone").value(config_.zone);
  json.key("peer").value(config_.peer_address);
  json.key("has_join")
      .value(std::ranges::count(config_.join, config_.peer_address) < std::ssize(config_.join));
  write_readiness(json, view, round);
  json.key("disk_format").value(store_.format());
  json.key("disk_full").value(!store_.has_room_to_grow(0));
  json.key("disk_low").value(view.is_disk_low);
  if (view.resources) {
    json.key("disk_free_bytes").value(view.resources->disk_free_bytes);
    json.key("disk_total_bytes").value(view.resources->disk_total_bytes);
  }
  const std::string& expelled = replicator_.connections().refused_for_good();
  if (!expelled.empty()) {
    json.key("expelled").value(expelled);
  }
  if (!stalls.empty()) {
    json.key("stalled").value(stalls.front());
  }
  if (config_.certificate_ends_ms > 0) {
    json.key("certificate_expires").value(utc(config_.certificate_ends_ms));
  }
  write_progress(json, view);
  if (own != nullptr) {
    json.key("digest").value(digest_text(own->digest));
    json.key("cells").value(own->cells);
  }
  if (view.strong) {
    view.strong->write(json.key("strong"));
  }
  if (view.shard) {
    write_shard(json.key("shard"), *view.shard);
  }
  if (view.data.in_force.max_bytes > 0) {
    write_data(json.key("data"), view.data);
  }
  write_predecessors(json, replicator_);
  view.write_removed(json);
  write_broken_links(json, replicator_.links(), now);
  json.key("members").begin_array();
  for (const PeerView& peer : view.peers) {
    json.begin_object();
    write_peer_overview(json, peer, view, replicator_);
    write_peer_details(json, peer);
    if (const Link* link = replicator_.link_to(peer.node)) {
      json.key("has_format_4").value(has_key_rows(link->features.key_rows));
    }
    if (round != nullptr && round->asked.contains(peer.node)) {
      converged = write_comparison(json, own, digest_in(round, peer.node)) && converged;
    } else if (peer.connected && !peer.cut) {
      converged = false;  // it has connected since the question was asked
    }
    json.end_object();
  }
  json.end_array();
  if (round != nullptr) {
    json.key("converged").value(converged);
  }
  json.end_object();
  return json.take();
}

}  // namespace starling::replica
