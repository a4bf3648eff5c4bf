// The figures and problems of this node and its peers, as a View.
#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "crdt/hybrid_clock.h"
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
  view.held_origins = group_->admission().held().origins();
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

}  // namespace starling::replica
