#include "server/replica/replication/heartbeats.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {

Heartbeats::Heartbeats(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
                       PeerOutbox& outbox, const Members& members, const Membership& membership,
                       CatchUp& catch_up, Channels& channels, ClockSync& clocks,
                       MemberProgress& progress, MemberFeatures& features, JoinState& join)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      catch_up_(catch_up),
      channels_(channels),
      clocks_(clocks),
      progress_(progress),
      features_(features),
      join_(join) {}

void Heartbeats::on_heartbeat(Link& link, const wire::Heartbeat& message, Now now) {
  const std::uint64_t sent_us =
      link.timing.send_times.of(steady_clock_ms(message), link.timing.opened_us, now.monotonic_us);
  const std::uint64_t delay_us = link.timing.round_trip.heard(message.echo, now.monotonic_us)
                                     .value_or(now.monotonic_us - sent_us);
  const bool takes_writes =
      message.ready && (!message.standing || message.standing->fitness <= Fitness::behind);
  catch_up_.heard(link.node, message.applied, {sent_us, message.open_write_us}, takes_writes);
  link.inflow.stall.update(message.applied, group_.applied(), sent_us);
  link.outflow.stall.update(group_.applied(), message.applied, sent_us);
  progress_.note_vectors(link, message.applied, message.durable);
  link.ready = message.ready;
  link.has_heartbeat = true;
  link.standing = message.standing;
  link.resources = message.resources ? message.resources : link.resources;
  link.shard = message.shard;
  features_.note_key_rows(link, message.key_rows);
  join_.consider_goal(link);
  clocks_.note_clocks(link, {message.clock_ms, steady_clock_ms(message), message.clocks, delay_us},
                      now);
  group_.deadline_clocks().merge_slow(message.slow_clocks);
  link.members_hash = message.members_hash;
  link.linked = message.linked;
  clocks_.note_horizon(link, message.hlc, now);
  group_.clock().observe(message.hlc, group_.stamp_ms(now));
  outbox_.want_tick();
}

void Heartbeats::on_ack(Link& link, const wire::Ack& message) {
  progress_.note_vectors(link, message.applied, message.durable);
  if (message.received_bytes > link.outflow.acknowledged_bytes) {
    link.outflow.acknowledged_bytes = message.received_bytes;
    link.outflow.blocked_since_us = 0;
  }
  link.outflow.credit = message.credit_bytes;
  channels_.acknowledged(link.connection, message.message_bytes);
  outbox_.want_tick();
}

void Heartbeats::send_due(Now now) {
  const std::uint64_t interval_us = heartbeat_us(config_);
  const std::uint64_t members_hash = members_.hash();
  for (auto& [connection, link] : links_) {
    if (!link.greeted) {
      continue;
    }
    // The peer may wait for credit, and then sends nothing that would bring an Ack.
    const std::uint64_t credit = credit_for(link);
    link.inflow.ack_due =
        link.inflow.ack_due || (credit > 2 * link.inflow.granted && !mutant("credit_not_renewed"));
    if (link.inflow.ack_due ||
        (link.inflow.late_ack_us && *link.inflow.late_ack_us <= now.monotonic_us)) {
      link.inflow.ack_due = false;
      link.inflow.late_ack_us.reset();
      wire::Ack ack;
      ack.applied = group_.applied();
      ack.durable = mutant("ack_volatile") ? group_.applied() : group_.durable();
      ack.received_bytes = link.inflow.received_bytes;
      ack.message_bytes = link.inflow.messages.acknowledge();
      ack.credit_bytes = link.inflow.granted = credit;
      outbox_.send(connection, std::move(ack));
    } else if (link.inflow.late_ack_us) {
      outbox_.wake_at(*link.inflow.late_ack_us);
    }
    if (link.members_hash != 0 && link.members_hash != members_hash &&
        now.monotonic_us >= link.announced.members_us + second_us) {
      link.announced.members_us = now.monotonic_us;
      outbox_.send(connection, wire::MemberFacts{members_.all(), membership_.predecessors()});
    }
    // All heartbeats are due at the same moments, so that one tick sends them. A lost link is
    // told at once, because `kvctl forget` may follow the stop of a node immediately. So is a
    // new format, because it decides whether this node gets files, and all that moves clients.
    const std::uint64_t period = now.monotonic_us / interval_us;
    if (period > link.announced.heartbeat_us / interval_us ||
        links_.size() < link.announced.linked ||
        link.announced.key_rows != group_.disk_format().key_rows() ||
        link.announced.shard != group_.shard_tag() || link.announced.standing != standing_) {
      send_heartbeat(link, now);
    }
    outbox_.wake_at((period + 1) * interval_us);
  }
}

void Heartbeats::send_new_clocks(ConnectionId to, Now now) {
  if (const auto link = links_.find(to);
      link != links_.end() &&
      link->second.announced.clocks != group_.deadline_clocks().revision()) {
    send_heartbeat(link->second, now);
  }
}

void Heartbeats::send_heartbeat(Link& link, Now now) {
  link.announced.heartbeat_us = now.monotonic_us;
  wire::Heartbeat heartbeat;
  const DeadlineClocks& clocks = group_.deadline_clocks();
  if (std::exchange(link.announced.clocks, clocks.revision()) != clocks.revision()) {
    heartbeat.slow_clocks = clocks.slow().to_send();
  }
  heartbeat.applied = group_.applied();
  heartbeat.durable = group_.durable();
  heartbeat.hlc = clocks_.promised_time(now);
  heartbeat.clock_ms = now.unix_ms;
  heartbeat.members_hash = members_.hash();
  heartbeat.ready = own_.is_ready;
  heartbeat.standing = link.announced.standing = standing_;
  if (std::exchange(link.announced.resources, own_.resources) != own_.resources) {
    heartbeat.resources = own_.resources;
  }
  heartbeat.shard = link.announced.shard = group_.shard_tag();
  heartbeat.key_rows = link.announced.key_rows = group_.disk_format().key_rows();
  heartbeat.deadline_clock_ms = static_cast<std::uint64_t>(clocks.now_ms(now));
  heartbeat.clocks = clocks.to_send(now);
  heartbeat.echo = link.timing.round_trip.echo(now.monotonic_us);
  for (const auto& [connection, other] : links_) {
    if (other.greeted && heartbeat.linked.size() < wire::max_members) {
      heartbeat.linked.push_back(other.node);
    }
  }
  link.announced.linked = heartbeat.linked.size();
  if (const auto* open = group_.open_writes().oldest();
      open != nullptr && !mutant("expiry_passes_script")) {
    heartbeat.open_write_us = now.monotonic_us - open->monotonic_us;
  }
  outbox_.send(link.connection, std::move(heartbeat));
}

// A peer whose entries wait in the hold buffer may push only what fits there (R6.1).
std::uint64_t Heartbeats::credit_for(const Link& link) const {
  if (own_.is_full) {
    return 0;
  }
  const auto room =
      group_.admission().held().room_for(link.origin, group_.applied().at(link.origin) + 1);
  return mutant("credit_beyond_room") ? own_.window
                                      : std::min(own_.window, room.value_or(own_.window));
}

}  // namespace starling::replica
