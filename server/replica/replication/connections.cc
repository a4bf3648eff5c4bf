#include "server/replica/replication/connections.h"

#include <algorithm>
#include <utility>

namespace starling::replica {
namespace {

constexpr const char* is_no_peer_port =
    "name the address that a member has for other nodes (--peer)";

}  // namespace

Connections::Connections(const Config& config, const OwnStatus& own, LinkTable& links,
                         PeerOutbox& outbox, const Members& members, CatchUp& catch_up,
                         Channels& channels, Dialer& dialer, std::string refusal)
    : config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      catch_up_(catch_up),
      channels_(channels),
      dialer_(dialer),
      refusal_(std::move(refusal)) {
  if (!refusal_.empty()) {
    outbox_.report(Severity::error, refusal_);
  }
}

Link* Connections::open(const PeerConnected& input, Now now) {
  std::string dialed = dialer_.finish_dial(input);
  // A refused node has entries that no member may accept. A new node that joins through it would
  // get them.
  if (own_.is_stopping || partition_.is_total() || !refusal_.empty()) {
    outbox_.close(input.connection);
    outbox_.want_tick();
    return nullptr;
  }
  Link& link = links_.add(input.connection);
  link.outbound = input.dial.has_value();
  link.dialed = std::move(dialed);
  link.timing.opened_us = link.timing.last_heard_us = now.monotonic_us;
  return &link;
}

void Connections::closed(const PeerClosed& input, Now now) {
  outbox_.check_now();
  const auto it = links_.find(input.connection);
  if (it == links_.end()) {
    return;
  }
  if (it->second.greeted) {
    outbox_.report(Severity::info, "lost the connection to " + it->second.name);
  } else {
    dialer_.note_join_problem(it->second.dialed,
                              "it did not answer as a node does" +
                                  (input.why.empty() ? "" : " (" + input.why + ")") + "; " +
                                  is_no_peer_port);
  }
  dialer_.note_dial_problem(it->second,
                            input.why.empty() ? "it has closed the connection" : input.why);
  dialer_.dial_later(it->second, now);
  remove_link(it);
  outbox_.want_tick();
}

// Parts of a message count as signs of life, because an entry of 64 MiB on a slow link takes longer
// than the peer timeout.
void Connections::heard(PeerHeard input, Now now) {
  if (const auto it = links_.find(input.connection); it != links_.end()) {
    it->second.timing.last_heard_us = now.monotonic_us;
  }
}

void Connections::compressed(const PeerCompressed& input) {
  if (const auto it = links_.find(input.connection); it != links_.end()) {
    it->second.outflow.plain_bytes += input.plain_bytes;
    it->second.outflow.compressed_bytes += input.compressed_bytes;
  }
}

void Connections::end(Link& link, wire::Goodbye::Reason reason, std::string detail, Now now) {
  ++goodbyes_[static_cast<std::size_t>(reason)];
  outbox_.send(link.connection, wire::Goodbye{reason, std::move(detail)});
  reason == wire::Goodbye::Reason::duplicate ? dialer_.dial_later(link, now)
                                             : dialer_.back_off_fully(link.dialed, now);
  close(link);
}

void Connections::disconnect(const Link& link, Now now) {
  dialer_.dial_later(link, now);
  close(link);
  outbox_.check_now();
  outbox_.want_tick();
}

void Connections::close(const Link& link) {
  outbox_.close(link.connection);
  remove_link(links_.find(link.connection));
}

bool Connections::release(ConnectionId connection) {
  const auto link = links_.find(connection);
  if (link == links_.end() || link->second.greeted || link->second.outbound) {
    return false;
  }
  links_.erase(link);
  return true;
}

void Connections::close_silent_links(Now now) {
  for (auto it = links_.begin(); it != links_.end();) {
    const Link& link = it->second;
    const std::string silence = this->silence(link, now);
    if (silence.empty()) {
      ++it;
      continue;
    }
    if (link.greeted) {
      outbox_.report(Severity::warning, link.name + " has " + silence + ": reconnecting");
    } else {
      dialer_.note_join_problem(link.dialed, "it has " + silence + "; " + is_no_peer_port);
    }
    dialer_.note_dial_problem(link, "it has " + silence);
    outbox_.close(link.connection);
    it = remove_link(it);
  }
}

// Closes links to forgotten nodes. Another member may have forgotten a node that is still connected
// to this one.
void Connections::close_links_to_forgotten(Now now) {
  for (auto next = links_.begin(); next != links_.end();) {
    Link& link = (next++)->second;
    if (link.greeted && members_.has_left(link.node)) {
      end(link, wire::Goodbye::Reason::ended,
          "it was forgotten (after --away-limit, or by kvctl forget)", now);
    }
  }
}

void Connections::cut(const std::vector<std::uint64_t>& nodes) {
  outbox_.check_now();
  partition_.cut(nodes);
  for (auto it = links_.begin(); it != links_.end();) {
    if (it->second.greeted ? is_cut(it->second.node) : partition_.is_total()) {
      outbox_.close(it->first);
      it = remove_link(it);
    } else {
      ++it;
    }
  }
  outbox_.want_tick();
}

void Connections::heal(const std::vector<std::uint64_t>& nodes) {
  outbox_.check_now();
  partition_.heal(nodes, members_, own_.node);
  dialer_.reset_backoff();
  outbox_.want_tick();
}

void Connections::refuse_for_good(const std::string& why, const std::string& rescue) {
  refusal_ = "the other members refuse this node for good: " + why +
             ". The writes that only this node has can be saved: " + rescue +
             ". Then start with an empty directory and --join";
  refusal_changed_ = true;
  outbox_.want_tick();
  for (auto it = links_.begin(); it != links_.end();) {
    outbox_.close(it->first);
    it = remove_link(it);
  }
}

bool Connections::take_refusal_changed() { return std::exchange(refusal_changed_, false); }

bool Connections::exceeds_away_limit(std::uint64_t node, Now now) const {
  return until_away_limit_us(node, now) == 0;
}

std::optional<std::uint64_t> Connections::until_away_limit_us(std::uint64_t node, Now now) const {
  if (config_.away_limit.count() == 0 || links_.has_link_to(node)) {
    return std::nullopt;
  }
  const auto past = past_links_.find(node);
  const std::uint64_t heard_us =
      std::max(own_.first_tick_us, past == past_links_.end() ? 0 : past->second.last_heard_us);
  const std::uint64_t away_us = now.monotonic_us - std::min(now.monotonic_us, heard_us);
  const auto limit_us = static_cast<std::uint64_t>(config_.away_limit.count()) * second_us;
  return limit_us - std::min(limit_us, away_us);
}

const Connections::PastLinks* Connections::past_links(std::uint64_t node) const {
  const auto past = past_links_.find(node);
  return past == past_links_.end() ? nullptr : &past->second;
}

// Keeps figures for members only, because any number of other nodes may connect.
LinkTable::Iterator Connections::remove_link(LinkTable::Iterator it) {
  const Link& link = it->second;
  if (link.greeted && members_.find(link.node) != nullptr) {
    PastLinks& past = past_links_[link.node];
    if (link.timing.last_heard_us >=
        past.last_heard_us) {  // of two links the older one may end later
      past.last_heard_us = link.timing.last_heard_us;
      past.clock_skew_ms = link.timing.clock_skew_ms;
      past.zone = link.zone;
    }
    past.sent_bytes += link.outflow.sent_bytes;
    past.received_bytes += link.inflow.received_bytes;
    past.plain_bytes += link.outflow.plain_bytes;
    past.compressed_bytes += link.outflow.compressed_bytes;
  }
  channels_.lost(link.connection);
  const std::uint64_t node = link.node;
  const auto next = links_.erase(it);
  if (!links_.has_link_to(node)) {
    catch_up_.disconnected(node);
  }
  return next;
}

// Returns why the link has timed out; empty if it has not. If a peer acknowledges nothing
// while more entries wait for credit, the bytes in flight are lost. A new connection then starts
// from the V of the peer. Each MiB in flight adds a second to the timeout, because large entries
// take time.
std::string Connections::silence(const Link& link, Now now) {
  const auto over = [&](std::uint64_t since_us, std::uint64_t timeout_us) {
    const bool over = now.monotonic_us >= since_us + timeout_us;
    outbox_.check_at(over ? UINT64_MAX : since_us + timeout_us);
    return over;
  };
  const std::uint64_t timeout_us = static_cast<std::uint64_t>(config_.peer_timeout.count()) * 1000;
  if (over(link.timing.last_heard_us, timeout_us)) {
    return "been silent for " + std::to_string(timeout_us / 1000) + " ms";
  }
  const std::uint64_t send_timeout_us = timeout_us + link.in_flight();
  if (link.outflow.blocked_since_us > 0 && over(link.outflow.blocked_since_us, send_timeout_us)) {
    return "not acknowledged " + std::to_string(link.in_flight()) + " bytes for " +
           std::to_string(send_timeout_us / 1000) + " ms";
  }
  return {};
}

}  // namespace starling::replica
