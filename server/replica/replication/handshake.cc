#include "server/replica/replication/handshake.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "crdt/mutants.h"
#include "server/raft/raft_engine.h"

namespace starling::replica {

Handshake::Handshake(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
                     PeerOutbox& outbox, const Members& members, Membership& membership,
                     CatchUp& catch_up, Channels& channels, Dialer& dialer,
                     Connections& connections, ClockSync& clocks, MemberProgress& progress,
                     MemberFeatures& features, JoinState& join, PeerAdmission& admission,
                     std::optional<Origin> previous)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      catch_up_(catch_up),
      channels_(channels),
      dialer_(dialer),
      connections_(connections),
      clocks_(clocks),
      progress_(progress),
      features_(features),
      join_(join),
      admission_(admission),
      previous_(previous) {}

void Handshake::send_hello(Link& link, Now now) {
  wire::Hello hello;
  hello.feature_level = wire::feature_level;
  hello.lacks_raft = !strong::has_raft;
  hello.key_rows = group_.disk_format().key_rows();
  hello.cluster = config_.cluster;
  hello.shard = link.announced.shard = group_.shard_tag();
  hello.node = own_.node;
  hello.name = config_.name;
  hello.origin = group_.self();
  hello.previous = previous_;
  hello.applied = group_.applied();
  hello.durable = group_.durable();
  hello.floor = progress_.floor();
  for (const auto& [origin, stream] : group_.streams()) {
    if (stream.n > 0) {
      hello.hashes.push_back({origin, stream.n, stream.hash});
    }
  }
  hello.members = members_.all();
  hello.clock_ms = now.unix_ms;
  hello.ready = own_.is_ready;
  hello.deadline_clock_ms = static_cast<std::uint64_t>(group_.deadline_clocks().now_ms(now));
  hello.clocks = group_.deadline_clocks().to_send(now);
  hello.slow_clocks = group_.deadline_clocks().slow().to_send();
  hello.resp_address = config_.resp_address;
  hello.zone = config_.zone;
  hello.wants_zstd = config_.compresses_zones;
  hello.predecessors = membership_.predecessors();
  outbox_.send(link.connection, std::move(hello));
}

void Handshake::on_hello(Link& link, const wire::Hello& message, Now now) {
  if (connections_.is_cut(message.node)) {
    connections_.close(link);
    outbox_.want_tick();
    return;
  }
  if (link.greeted || !admission_.acceptable(link, message, now)) {
    return;
  }
  link.name = message.name;
  if (!link.outbound && !link.offer && admission_.is_stranger(message) &&
      !mutant("stranger_unconfirmed")) {
    link.offer = message;
    return;
  }
  link.offer.reset();
  if (message.name == config_.name) {
    outbox_.report(Severity::error, admission_.name_conflict(message.node));
  }
  link.greeted = true;
  admission_.forget_outdated(message.name);
  dialer_.note_reached_member(link.dialed, message.node);
  link.node = message.node;
  link.origin = message.origin;
  link.ready = message.ready;
  link.shard = message.shard;
  link.inflow.floor = message.floor;
  link.resp_address = message.resp_address;
  note_zone(link, message);
  clocks_.note_clocks(link, {message.clock_ms, steady_clock_ms(message), message.clocks, 0}, now);
  group_.deadline_clocks().merge_slow(message.slow_clocks);
  if (membership_.has_our_members(link)) {
    membership_.learn(message.members);
  }
  membership_.add_predecessors(message.predecessors);
  features_.note_features(link, message.feature_level);
  link.features.has_strong_keys = knows_strong_keys(message);
  features_.note_key_rows(link, message.key_rows);
  progress_.note_vectors(link, message.applied, message.durable);
  if (members_.find(link.node) != nullptr) {  // members only: their number is limited
    catch_up_.greeted(link.node);
  }
  link.outflow.credit = own_.window;
  link.inflow.granted = own_.window;
  link.outflow.cursor = link.outflow.confirmed = message.applied.at(group_.self());
  link.outflow.cursor_moved_us = now.monotonic_us;
  const bool is_second = std::ranges::any_of(links_, [&](const auto& entry) {
    const Link& other = entry.second;
    return other.connection != link.connection && other.greeted && other.node == link.node;
  });
  if (!is_second) {  // two nodes that dial each other at once have two connections for a moment
    outbox_.report(Severity::info, "connected to " + link.name);
  }
  channels_.connected(link.connection);
  if (auto interest = channels_.own_interest()) {
    outbox_.send(link.connection, std::move(*interest));
  }
  join_.consider_goal(link);
  if (const Link* later = admission_.later_process(link)) {
    outbox_.report(Severity::error, PeerAdmission::identity_conflict(link, *later));
  }
  drop_duplicates(link, now);
}

// Both sides come to the same decision about compression (R6.5).
void Handshake::note_zone(Link& link, const wire::Hello& message) {
  const bool both_have_zones = !config_.zone.empty() && !message.zone.empty();
  link.zone = message.zone;
  link.is_in_own_zone = both_have_zones && message.zone == config_.zone;
  link.is_compressed = both_have_zones && !link.is_in_own_zone && config_.compresses_zones &&
                       (message.wants_zstd || mutant("one_side_compresses"));
  if (link.is_compressed) {
    outbox_.send(link.connection, wire::Compressed{});
  }
}

void Handshake::on_goodbye(Link& link, const wire::Goodbye& message, Now now) {
  using Reason = wire::Goodbye::Reason;
  if (message.reason != Reason::duplicate && message.reason != Reason::shutting_down &&
      message.reason != Reason::self) {
    outbox_.report(Severity::error, (link.name.empty() ? "the node at " + link.dialed : link.name) +
                                        " refused this node: " + message.detail);
    dialer_.note_join_problem(link.dialed, "it refused this node: " + message.detail, true);
  }
  if (message.reason == Reason::shutting_down && link.greeted) {
    outbox_.report(Severity::info, "lost the connection to " + link.name + ": it stops");
    catch_up_.stopped(link.node, link.applied);
  }
  if (message.reason == Reason::self) {
    dialer_.note_own_address(link.dialed);
  }
  if (message.reason == Reason::ended && connections_.refused_for_good().empty()) {
    connections_.refuse_for_good(message.detail);
    return;
  }
  message.reason == Reason::duplicate ? dialer_.dial_later(link, now)
                                      : dialer_.back_off_fully(link.dialed, now);
  connections_.close(link);
  outbox_.want_tick();
}

void Handshake::drop_duplicates(Link& link, Now now) {
  for (auto next = links_.begin(); next != links_.end();) {
    Link& other = (next++)->second;
    if (other.connection == link.connection || !other.greeted || other.node != link.node ||
        link.origin < other.origin) {
      continue;
    }
    // This connection stays:
    // - Between two starts of the peer: that of the later start.
    // - If the same side dialled both: the newer one, because the dialler gave up the older one.
    // - Otherwise: the one that the node with the smaller id dialled.
    const bool keep_new =
        other.origin < link.origin ||
        (other.outbound == link.outbound
             ? link.timing.opened_us >= other.timing.opened_us
             : (link.outbound ? own_.node : link.node) < (other.outbound ? own_.node : link.node));
    connections_.end(keep_new ? other : link, wire::Goodbye::Reason::duplicate,
                     "there is another connection between us", now);
    if (!keep_new) {
      return;
    }
  }
}

}  // namespace starling::replica
