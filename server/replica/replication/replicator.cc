#include "server/replica/replication/replicator.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {

Replicator::Replicator(Group& group, const Config& config, std::uint64_t node, Known known)
    : group_(group),
      config_(config),
      own_{.node = node, .window = config.window()},
      catch_up_(node, group.applied(), config),
      membership_(group_, config_, own_, links_, outbox_, std::move(known.members),
                  std::move(known.predecessors)),
      dialer_(group_, config_, own_, links_, outbox_, members()),
      connections_(config_, own_, links_, outbox_, members(), catch_up_, channels_, dialer_,
                   std::move(known.fence)),
      clocks_(group_, own_, links_, members()),
      progress_(group_, own_, links_, members()),
      features_(group_, own_, links_, members(), std::move(known.features)),
      join_(group_, config_, own_, links_, outbox_, members(), membership_, dialer_, known.joined,
            known.join_fact),
      sealer_(group_, own_, links_, outbox_, members(), membership_, connections_,
              std::move(known.promises)),
      removal_(group_, own_, links_, outbox_, members(), membership_, connections_, sealer_),
      admission_(group_, config_, own_, links_, outbox_, members(), membership_, dialer_,
                 connections_, join_, sealer_),
      handshake_(group_, config_, own_, links_, outbox_, members(), membership_, catch_up_,
                 channels_, dialer_, connections_, clocks_, progress_, features_, join_, admission_,
                 known.previous),
      heartbeats_(group_, config_, own_, links_, outbox_, members(), membership_, catch_up_,
                  channels_, clocks_, progress_, features_, join_),
      pusher_(group_, config_, own_, links_, outbox_, heartbeats_),
      puller_(group_, config_, own_, links_, outbox_, membership_, sealer_, admission_),
      usage_(group_, links_, outbox_) {}

void Replicator::connected(const PeerConnected& input, Now now) {
  admission_.follow_shard(now);
  outbox_.check_now();
  if (Link* const link = connections_.open(input, now)) {
    handshake_.send_hello(*link, now);
  }
}

const Link* Replicator::received(PeerReceived& input, Now now) {
  admission_.follow_shard(now);
  const auto it = links_.find(input.connection);
  if (it == links_.end()) {
    return nullptr;
  }
  Link& link = it->second;
  link.timing.last_heard_us = now.monotonic_us;
  const bool is_routine = std::holds_alternative<wire::Push>(input.message) ||
                          std::holds_alternative<wire::Ack>(input.message) ||
                          std::holds_alternative<wire::Heartbeat>(input.message) ||
                          std::holds_alternative<wire::Strong>(input.message) ||
                          std::holds_alternative<wire::Usage>(input.message);
  if (!is_routine) {
    outbox_.check_now();
  }
  if (const auto* hello = std::get_if<wire::Hello>(&input.message)) {
    if (!link.offer) {
      handshake_.on_hello(link, *hello, now);
    }
    return nullptr;
  }
  if (const auto* goodbye = std::get_if<wire::Goodbye>(&input.message)) {
    handshake_.on_goodbye(link, *goodbye, now);
    return nullptr;
  }
  if (link.offer) {
    handshake_.on_hello(link, wire::Hello(*link.offer), now);
    outbox_.check_now();
    if (!links_.contains(input.connection)) {
      return nullptr;
    }
  }
  if (!link.greeted || admission_.refuses_as_outdated(link, link.name, link.features.level,
                                                      link.features.has_strong_keys, now)) {
    return nullptr;
  }
  if (auto* push = std::get_if<wire::Push>(&input.message)) {
    puller_.on_push(link, *push, now);
  } else if (const auto* pull = std::get_if<wire::Pull>(&input.message)) {
    pusher_.on_pull(link, *pull, now);
  } else if (const auto* nack = std::get_if<wire::PullNack>(&input.message)) {
    puller_.on_pull_nack(link, *nack, now);
  } else if (const auto* ack = std::get_if<wire::Ack>(&input.message)) {
    heartbeats_.on_ack(link, *ack);
  } else if (const auto* heartbeat = std::get_if<wire::Heartbeat>(&input.message)) {
    heartbeats_.on_heartbeat(link, *heartbeat, now);
  } else if (const auto* facts = std::get_if<wire::MemberFacts>(&input.message)) {
    on_member_facts(link, *facts, now);
  } else if (const auto* closed = std::get_if<wire::Closed>(&input.message)) {
    sealer_.on_closed(link, *closed, now);
  } else if (const auto* usage = std::get_if<wire::Usage>(&input.message)) {
    usage_.on_usage(link, *usage);
  } else if (const auto* interest = std::get_if<wire::Interest>(&input.message)) {
    channels_.interest(link.connection, *interest);
    if (channels_.any_waits()) {
      outbox_.want_tick();
    }
  } else if (auto* messages = std::get_if<wire::Messages>(&input.message)) {
    channels_.heard(link.inflow.messages.receive(std::move(*messages)));
    link.inflow.ack_due = link.inflow.ack_due || link.inflow.messages.is_ack_due();
    outbox_.want_tick();  // the next tick passes them to the listener
  } else if (const auto* answer = std::get_if<wire::DigestReply>(&input.message)) {
    link.applied.join(answer->applied);  // newer than the last Ack
    link.inflow.may_offer = true;
    return &link;
  } else if (!std::holds_alternative<wire::Compressed>(input.message)) {  // that is for the shell
    return &link;
  }
  return nullptr;
}

void Replicator::on_member_facts(Link& link, const wire::MemberFacts& message, Now now) {
  if ((membership_.has_our_members(link) || mutant("other_half_forgotten")) &&
      !admission_.refuses_as_restored(link, link.name, message, now)) {
    membership_.learn(message.members);
    membership_.add_predecessors(message.predecessors);
  }
}

void Replicator::stop(Now now) {
  own_.is_stopping = true;
  pusher_.flush(now);
  while (!links_.empty()) {
    connections_.end(links_.begin()->second, wire::Goodbye::Reason::shutting_down,
                     config_.name + " is stopping", now);
  }
}

void Replicator::collect(PeerEffects& effects, bool ready, Now now) {
  own_.is_ready = ready;
  admission_.follow_shard(now);
  own_.first_tick_us = std::min(own_.first_tick_us, now.monotonic_us);
  outbox_.set_wake(now.monotonic_us + second_us);
  own_.is_full = group_.full() || group_.admission().is_paused();
  if (!own_.is_stopping) {
    if (now.monotonic_us >= outbox_.check_us()) {
      run_periodic_checks(now);
    }
    outbox_.wake_at(outbox_.check_us());
    admission_.drop_predecessors(now);
    // A peer's client that reads a write and then publishes reaches a client that has subscribed
    // before that write. And a subscriber that is notified of a write can nearly always read it.
    channels_.send_changes(outbox_.sends());
    pusher_.push_all(channels_.any_waits(), now);
    channels_.send_messages(outbox_.sends(), now.monotonic_us);
    channels_.forget_recent(now.monotonic_us);
    puller_.pull_missing(now);
    heartbeats_.send_due(now);
  }
  outbox_.move_to(effects);
  if (pusher_.take_has_more()) {
    outbox_.want_tick();
  }
}

// Checks links and members: closes silent links, forgets members that are away for too long, and
// dials members that are not connected. Entries, acknowledgements and heartbeats change none of
// this. So the checks run after every other input, once a second, and at the times that they ask
// for themselves (PeerOutbox::check_at).
void Replicator::run_periodic_checks(Now now) {
  outbox_.set_check(now.monotonic_us + second_us);
  clocks_.update_cluster_time(now);
  for (auto& [connection, link] : links_) {
    link.inflow.breaker.look(now.monotonic_us);
  }
  connections_.close_silent_links(now);
  removal_.forget_long_away(now);
  connections_.close_links_to_forgotten(now);
  if (connections_.refused_for_good().empty()) {
    dialer_.dial_missing(connections_.partition(), now);
  }
}

void Replicator::follow_members(bool copies_state, Now now) {
  for (const std::uint64_t node : catch_up_.update(members(), copies_state, now.monotonic_us)) {
    outbox_.report(Severity::info, "expired keys are not deleted until the writes of " +
                                       members().find(node)->name +
                                       " arrive, or it has been unreachable for " +
                                       std::to_string(config_.expiry_wait.count()) +
                                       " s (--expiry-wait); reads hide them");
  }
}

std::uint64_t Replicator::round_trip_us() const {
  std::uint64_t longest_us = 0;
  for (const auto& [connection, link] : links_) {
    longest_us = std::max(longest_us, link.timing.round_trip.min_us().value_or(0));
  }
  return longest_us;
}

std::vector<PeerView> Replicator::views(Now now) const {
  std::vector<PeerView> views;
  for (const wire::Member& member : members().all()) {
    if (member.node == own_.node || member.state != wire::MemberState::active) {
      continue;
    }
    PeerView view;
    view.node = member.node;
    view.name = member.name;
    view.address = member.peer_address;
    view.cut = connections_.is_cut(member.node);
    view.is_voter = removal_.is_voter(member.node);
    if (const auto* past = connections_.past_links(member.node)) {
      view.heard = {(now.monotonic_us - past->last_heard_us) / 1000, past->clock_skew_ms};
      view.bytes_sent = past->sent_bytes;
      view.bytes_received = past->received_bytes;
      view.bytes_before_compression = past->plain_bytes;
      view.bytes_after_compression = past->compressed_bytes;
      view.zone = past->zone;
    }
    for (const auto& [connection, link] : links_) {
      if (link.greeted && link.node == member.node) {
        view.connected = true;
        view.resp_address = link.resp_address;
        view.ready = link.ready;
        view.breaker = link.inflow.breaker.state(now.monotonic_us);
        view.behind_ops = missing_ops(group_.applied(), link.applied);
        view.ahead_ops = missing_ops(link.applied, group_.applied());
        view.applied = link.applied;
        view.linked = link.linked;
        view.resources = link.resources;
        view.stall = {link.inflow.stall.stalled_ms(), link.outflow.stall.stalled_ms()};
        view.heard = {(now.monotonic_us - link.timing.last_heard_us) / 1000,
                      link.timing.clock_skew_ms};
        view.bytes_sent += link.outflow.sent_bytes;
        view.bytes_received += link.inflow.received_bytes;
        view.bytes_under_way = link.in_flight();
        view.zone = link.zone;
        view.is_compressed = link.is_compressed;
        view.bytes_before_compression += link.outflow.plain_bytes;
        view.bytes_after_compression += link.outflow.compressed_bytes;
        view.round_trip_us = link.timing.round_trip.min_us();
      }
    }
    if (!view.connected) {
      view.behind_ops = missing_ops(group_.applied(), progress_.durable_at(member.node));
      view.sign_of_life = removal_.sign_of_life(member.node);
      view.removal_in_ms = removal_.removal_in_ms(member.node, now);
      view.dial_problem = dialer_.dial_problem(member.peer_address);
    }
    views.push_back(std::move(view));
  }
  return views;
}

}  // namespace starling::replica
