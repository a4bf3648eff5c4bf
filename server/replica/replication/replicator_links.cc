// Connections to other nodes: dialling, Hello and Goodbye, timeouts, and `kvctl partition`.
#include <algorithm>
#include <utility>

#include "server/replica/replication/replicator.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t dial_delay_us = 50'000;
constexpr std::uint64_t dial_delay_max_us = 3'000'000;
constexpr std::uint64_t conflict_memory_us = 10'000'000;
constexpr std::size_t max_conflicts = 16;

constexpr const char* is_no_peer_door =
    "name the address that a member has for other nodes (--peer)";
constexpr const char* leads_to_itself =
    "that is this node itself; name another member. A new cluster begins with a node that has "
    "an empty directory and no --join";

constexpr const char* is_outdated =
    "its program is too old for this cluster, which has streams, users, functions or deadlines of "
    "hash fields; upgrade it";

std::string refusal_as_outdated(const std::string& name) {
  return "node " + name + " is refused: " + is_outdated;
}

}  // namespace

// The delay before the next attempt to connect. It doubles with every failure, up to a limit.
// Jitter keeps nodes from dialling in step.
std::uint64_t Replicator::backoff_us(std::uint64_t failures) {
  const std::uint64_t delay =
      std::min(dial_delay_max_us, dial_delay_us << std::min<std::uint64_t>(failures, 6));
  return delay / 2 + random() % delay;
}

void Replicator::end(Link& link, wire::Goodbye::Reason reason, std::string detail, Now now) {
  ++refused_[static_cast<std::size_t>(reason)];
  say(link.connection, wire::Goodbye{reason, std::move(detail)});
  reason == wire::Goodbye::Reason::duplicate ? dial_later(link, now) : rest(link.dialed, now);
  closes_.push_back({link.connection});
  lose(link);
}

// Uses the longest delay after a refusal by either side, because the next attempt will be refused
// as well.
void Replicator::rest(const std::string& dialed, Now now) {
  if (!dialed.empty()) {
    DialState& dial = dials_[dialed];
    dial.failures = 6;
    dial.next_us = now.monotonic_us + dial_delay_max_us;
  }
}

// A connection that lasted less than a second counts as a failed attempt.
void Replicator::dial_later(const Link& link, Now now) {
  if (!link.dialed.empty()) {
    DialState& dial = dials_[link.dialed];
    dial.failures = now.monotonic_us > link.opened_us + second_us ? 0 : dial.failures + 1;
    dial.next_us = now.monotonic_us + backoff_us(dial.failures);
  }
}

void Replicator::connected(const PeerConnected& input, Now now) {
  look_around_us_ = 0;
  std::string dialed;
  for (auto& [address, state] : dials_) {
    if (input.dial && state.dial == *input.dial) {
      state.dial = 0;
      dialed = address;
    }
  }
  // A refused node has entries that no member may accept. A new node that joins through it would
  // get them.
  if (stopping_ || cut_all_ || !fence_.empty()) {
    closes_.push_back({input.connection});
    wants_tick_ = true;
    return;
  }
  Link& link = links_[input.connection];
  link.connection = input.connection;
  link.outbound = input.dial.has_value();
  link.dialed = std::move(dialed);
  link.opened_us = link.last_heard_us = now.monotonic_us;
  say(link.connection, hello(now));
}

void Replicator::dial_failed(const DialFailed& input, Now now) {
  look_around_us_ = 0;
  for (auto& [address, state] : dials_) {
    if (state.dial == input.dial) {
      state.dial = 0;
      ++state.failures;
      state.next_us = now.monotonic_us + backoff_us(state.failures);
      state.why = input.why;
      note_join_problem(address, input.why.empty() ? "nobody answers there" : input.why);
    }
  }
}

// Replaces the error of an earlier attempt to reach the node of this link.
void Replicator::note_dial_problem(const Link& link, std::string why) {
  const wire::Member* const member = link.greeted ? members_.find(link.node) : nullptr;
  const std::string& address = member != nullptr ? member->peer_address : link.dialed;
  if (!address.empty()) {
    dials_[address].why = std::move(why);
  }
}

void Replicator::note_join_problem(const std::string& address, const std::string& why,
                                   bool is_logged) {
  const bool is_known =  // a member that is away now
      led_to_members_.contains(address) ||
      std::ranges::any_of(members_.all(), [&](const wire::Member& member) {
        return member.node != node_ && member.peer_address == address;
      });
  if (is_known || std::ranges::find(config_.join, address) == config_.join.end()) {
    return;
  }
  if (std::string& known = join_problems_[address]; known != why) {
    known = why;
    if (!is_logged) {
      event(Severity::warning, "--join " + address + " has led to no member yet: " + why);
    }
  }
}

std::string Replicator::join_problems() const {
  std::string text;
  for (const auto& [address, why] : join_problems_) {
    text += (text.empty() ? "" : "; ") + address + ": " + why;
  }
  return text;
}

void Replicator::closed(const PeerClosed& input, Now now) {
  look_around_us_ = 0;
  const auto it = links_.find(input.connection);
  if (it == links_.end()) {
    return;
  }
  if (it->second.greeted) {
    event(Severity::info, "lost the connection to " + it->second.name);
  } else {
    note_join_problem(it->second.dialed, "it did not answer as a node does" +
                                             (input.why.empty() ? "" : " (" + input.why + ")") +
                                             "; " + is_no_peer_door);
  }
  note_dial_problem(it->second, input.why.empty() ? "it has closed the connection" : input.why);
  dial_later(it->second, now);
  lose(it);
  wants_tick_ = true;
}

// Keeps figures for members only, for the reason at note_vectors.
Replicator::Links::iterator Replicator::lose(Links::iterator it) {
  const Link& link = it->second;
  if (link.greeted && members_.find(link.node) != nullptr) {
    PastLinks& past = past_links_[link.node];
    if (link.last_heard_us >= past.last_heard_us) {  // of two links the older one may end later
      past.last_heard_us = link.last_heard_us;
      past.clock_skew_ms = link.clock_skew_ms;
    }
    past.sent_bytes += link.sent_bytes;
    past.received_bytes += link.received_bytes;
  }
  channels_.lost(link.connection);
  return links_.erase(it);
}

wire::Hello Replicator::hello(Now now) const {
  wire::Hello hello;
  hello.feature_level = wire::feature_level;
  hello.cluster = config_.cluster;
  hello.node = node_;
  hello.name = config_.name;
  hello.origin = group_.self();
  hello.previous = previous_;
  hello.applied = group_.applied();
  hello.durable = group_.durable();
  hello.floor = floor_;
  for (const auto& [origin, stream] : group_.streams()) {
    if (stream.n > 0) {
      hello.hashes.push_back({origin, stream.n, stream.hash});
    }
  }
  hello.members = members_.all();
  hello.clock_ms = now.unix_ms;
  hello.ready = ready_;
  hello.deadline_clock_ms = static_cast<std::uint64_t>(group_.deadline_clocks().now_ms(now));
  hello.clocks = group_.deadline_clocks().to_tell(now);
  hello.resp_address = config_.resp_address;
  return hello;
}

// Parts of a message count as signs of life, because an entry of 64 MiB on a slow link takes longer
// than the peer timeout.
void Replicator::heard(PeerHeard input, Now now) {
  if (const auto it = links_.find(input.connection); it != links_.end()) {
    it->second.last_heard_us = now.monotonic_us;
  }
}

bool Replicator::acceptable(Link& link, const wire::Hello& hello, Now now) {
  using Reason = wire::Goodbye::Reason;
  if (hello.protocol != wire::protocol_version) {
    event(Severity::error, "peer " + hello.name + " speaks protocol " +
                               std::to_string(hello.protocol) + ", this node speaks " +
                               std::to_string(wire::protocol_version) + "; upgrade the older one");
    end(link, Reason::wrong_protocol,
        "this node speaks protocol " + std::to_string(wire::protocol_version), now);
    return false;
  }
  if (hello.cluster != config_.cluster) {
    event(Severity::error, "node " + hello.name + " belongs to cluster \"" + hello.cluster +
                               "\", this node to \"" + config_.cluster +
                               "\"; check --cluster and --join");
    note_join_problem(link.dialed, "it belongs to cluster \"" + hello.cluster + "\"", true);
    end(link, Reason::wrong_cluster, "this is cluster \"" + config_.cluster + "\"", now);
    return false;
  }
  if (hello.origin == group_.self()) {
    own_addresses_.insert(link.dialed);
    note_join_problem(link.dialed, leads_to_itself);
    end(link, Reason::self, "this is yourself", now);
    return false;
  }
  if (hello.node == node_) {
    const std::string text =
        "another live process has the identity of this node (" + hello.name +
        "): its data directory was copied; stop one of them and give it an empty directory";
    note_conflict(text, now);
    has_met_twin_ = true;
    learn(hello.members);  // this node may know no other member yet
    event(Severity::error, text);
    end(link, Reason::same_node, "another live process has your node id", now);
    return false;
  }
  if (members_.has_left(hello.node) || has_ended(hello.origin)) {
    const std::string why =
        members_.has_left(hello.node)
            ? "it was forgotten (kvctl forget)"
            : "another process has taken over its data directory, or a copy of it";
    const std::string text = "node " + hello.name + " is refused for good: " + why;
    note_conflict(text, now);
    event(Severity::error, text);
    end(link, Reason::ended, why, now);
    return false;
  }
  if (refuses_as_outdated(link, hello.name, hello.feature_level, now)) {
    return false;
  }
  for (const wire::StreamHash& theirs : hello.hashes) {
    const auto stream = group_.streams().find(theirs.origin);
    if (stream != group_.streams().end() && stream->second.n == theirs.n && theirs.n > 0 &&
        stream->second.hash != theirs.hash) {
      const std::string text =
          "node " + hello.name + " holds another history of an origin than this node (a fork): " +
          "not replicating with it; restore one of the two from an empty directory";
      note_conflict(text, now);
      event(Severity::error, text);
      end(link, Reason::fork, "one origin, two histories", now);
      return false;
    }
  }
  return true;
}

// Ends the link to a node that does not know the data of the cluster (R6.2). Such a node would
// store the users, but serve everything without a login, and its FLUSHALL would delete them
// everywhere.
bool Replicator::refuses_as_outdated(Link& link, const std::string& name, std::uint32_t level,
                                     Now now) {
  if (level >= wire::format_2_feature || !group_.has_format_2()) {
    return false;
  }
  const std::string text = refusal_as_outdated(name);
  note_conflict(text, now);
  event(Severity::error, text);
  end(link, wire::Goodbye::Reason::wrong_protocol, is_outdated, now);
  return true;
}

void Replicator::on(Link& link, const wire::Hello& message, Now now) {
  if (is_cut(message.node)) {
    closes_.push_back({link.connection});
    lose(link);
    wants_tick_ = true;
    return;
  }
  if (link.greeted || !acceptable(link, message, now)) {
    return;
  }
  if (message.name == config_.name) {
    event(Severity::error, name_conflict(message.node));
  }
  link.greeted = true;
  conflicts_.erase(refusal_as_outdated(message.name));
  join_problems_.erase(link.dialed);
  led_to_members_.insert(link.dialed);
  link.node = message.node;
  link.name = message.name;
  link.origin = message.origin;
  link.ready = message.ready;
  link.floor = message.floor;
  link.resp_address = message.resp_address;
  note_clock(link, message.clock_ms, now);
  note_deadline_clocks(link, message.deadline_clock_ms, message.clocks, now);
  learn(message.members);
  note_features(link, message.feature_level);
  note_vectors(link, message.applied, message.durable);
  link.credit = window_;
  link.cursor = link.confirmed = message.applied.at(group_.self());
  link.cursor_moved_us = now.monotonic_us;
  const bool is_second = std::ranges::any_of(links_, [&](const auto& entry) {
    const Link& other = entry.second;
    return other.connection != link.connection && other.greeted && other.node == link.node;
  });
  if (!is_second) {  // two nodes that dial each other at once have two connections for a moment
    event(Severity::info, "connected to " + link.name);
  }
  channels_.connected(link.connection);
  if (auto interest = channels_.own_interest()) {
    say(link.connection, std::move(*interest));
  }
  consider_join_goal(message.ready || message.applied.empty(), message.applied);
  if (const Link* later = later_process(link)) {
    event(Severity::error, identity_conflict(link, *later));
  }
  drop_duplicates(link, now);
}

// Each start of a node has a later origin, and its connection replaces those of earlier starts. So
// if an earlier origin connects while a later one is connected, two processes run on copies of one
// data directory.
// Both links stay. The earlier process may have entries that no other node has, and its dots are
// unique, because it writes under an origin of its own (R1.2).
const Link* Replicator::later_process(const Link& link) const {
  for (const auto& [connection, other] : links_) {
    if (other.greeted && other.node == link.node && link.origin < other.origin) {
      return &other;
    }
  }
  return nullptr;
}

std::string Replicator::identity_conflict(const Link& one, const Link& other) {
  return "two live processes have the identity of one node (" + one.name + " and " + other.name +
         "): its data directory was copied; stop one of them and give it an empty directory";
}

std::string Replicator::name_conflict(std::uint64_t other) const {
  return "two live nodes are named \"" + config_.name + "\" (this one and node " +
         std::to_string(other) + "); give each its own --name";
}

// Limits the number of sentences. Each has the name of the peer, and a peer that connects with a
// new name each time must not fill the memory or the health page.
void Replicator::note_conflict(const std::string& text, Now now) {
  conflicts_[text] = now.monotonic_us;
  std::erase_if(conflicts_, [&](const auto& conflict) {
    return now.monotonic_us >= conflict.second + conflict_memory_us;
  });
  if (conflicts_.size() > max_conflicts) {
    conflicts_.erase(std::ranges::min_element(
        conflicts_, {}, [](const auto& conflict) { return conflict.second; }));
  }
}

// A refused node connects again every few seconds. If it has not done so for ten seconds, it is
// gone.
std::vector<std::string> Replicator::conflicts(Now now) const {
  std::vector<std::string> found;
  for (const auto& [text, seen_us] : conflicts_) {
    if (now.monotonic_us < seen_us + conflict_memory_us) {
      found.push_back(text);
    }
  }
  std::map<std::string_view, std::uint64_t> names;
  for (const auto& [connection, link] : links_) {
    if (!link.greeted) {
      continue;
    }
    if (link.name == config_.name) {
      found.push_back(name_conflict(link.node));
    } else if (const auto [other, is_new] = names.emplace(link.name, link.node);
               !is_new && other->second != link.node) {
      found.push_back("two live nodes are named \"" + link.name + "\" (nodes " +
                      std::to_string(other->second) + " and " + std::to_string(link.node) +
                      "); give each its own --name");
    }
    if (const Link* later = later_process(link)) {
      found.push_back(identity_conflict(link, *later));
    }
  }
  return found;
}

void Replicator::drop_duplicates(Link& link, Now now) {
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
             ? link.opened_us >= other.opened_us
             : (link.outbound ? node_ : link.node) < (other.outbound ? node_ : link.node));
    end(keep_new ? other : link, wire::Goodbye::Reason::duplicate,
        "there is another connection between us", now);
    if (!keep_new) {
      return;
    }
  }
}

void Replicator::refuse_for_good(const std::string& why) {
  fence_ = "the other members refuse this node for good: " + why +
           ". What only this node has can be saved: `kvctl salvage MEMBER` gives it to one of "
           "them. Then start with an empty directory and --join";
  fence_changed_ = wants_tick_ = true;
  for (auto it = links_.begin(); it != links_.end();) {
    closes_.push_back({it->first});
    it = lose(it);
  }
}

void Replicator::on(Link& link, const wire::Goodbye& message, Now now) {
  using Reason = wire::Goodbye::Reason;
  if (message.reason != Reason::duplicate && message.reason != Reason::shutting_down &&
      message.reason != Reason::self) {
    event(Severity::error, (link.name.empty() ? "the node at " + link.dialed : link.name) +
                               " refused this node: " + message.detail);
    note_join_problem(link.dialed, "it refused this node: " + message.detail, true);
  }
  if (message.reason == Reason::shutting_down && link.greeted) {
    event(Severity::info, "lost the connection to " + link.name + ": it stops");
  }
  if (message.reason == Reason::self) {
    own_addresses_.insert(link.dialed);
    note_join_problem(link.dialed, leads_to_itself);
  }
  if (message.reason == Reason::ended && fence_.empty()) {
    refuse_for_good(message.detail);
    return;
  }
  message.reason == Reason::duplicate ? dial_later(link, now) : rest(link.dialed, now);
  closes_.push_back({link.connection});
  lose(link);
  wants_tick_ = true;
}

void Replicator::drop_silent(Now now) {
  for (auto it = links_.begin(); it != links_.end();) {
    const Link& link = it->second;
    const std::string silence = this->silence(link, now);
    if (silence.empty()) {
      ++it;
      continue;
    }
    if (link.greeted) {
      event(Severity::warning, link.name + " has " + silence + ": reconnecting");
    } else {
      note_join_problem(link.dialed, "it has " + silence + "; " + is_no_peer_door);
    }
    note_dial_problem(link, "it has " + silence);
    closes_.push_back({link.connection});
    it = lose(it);
  }
}

// Says why the link counts as dead, or returns an empty string. If a peer acknowledges nothing
// while more entries wait for credit, the bytes in flight are lost. A new connection then starts
// from the V of the peer. Each MiB in flight adds a second to the timeout, because large entries
// take time.
std::string Replicator::silence(const Link& link, Now now) {
  const auto over = [&](std::uint64_t since_us, std::uint64_t timeout_us) {
    const bool over = now.monotonic_us >= since_us + timeout_us;
    look_again(over ? UINT64_MAX : since_us + timeout_us);
    return over;
  };
  const std::uint64_t timeout_us = static_cast<std::uint64_t>(config_.peer_timeout.count()) * 1000;
  if (over(link.last_heard_us, timeout_us)) {
    return "been silent for " + std::to_string(timeout_us / 1000) + " ms";
  }
  const std::uint64_t patience_us = timeout_us + link.under_way();
  if (link.blocked_since_us > 0 && over(link.blocked_since_us, patience_us)) {
    return "not acknowledged " + std::to_string(link.under_way()) + " bytes for " +
           std::to_string(patience_us / 1000) + " ms";
  }
  return {};
}

// Closes links to forgotten nodes. Another member may have forgotten a node that is still connected
// to this one.
void Replicator::drop_left(Now now) {
  for (auto next = links_.begin(); next != links_.end();) {
    Link& link = (next++)->second;
    if (link.greeted && members_.has_left(link.node)) {
      end(link, wire::Goodbye::Reason::ended, "it was forgotten (kvctl forget)", now);
    }
  }
}

void Replicator::dial_missing(Now now) {
  if (!fence_.empty()) {
    return;
  }
  std::set<std::string> wanted;
  for (const wire::Member& member : members_.all()) {
    if (member.node == node_ || member.state != wire::MemberState::active || is_cut(member.node)) {
      continue;
    }
    // True if the member is connected, or a node with the same address. A node that replaces a
    // member often has its address.
    const bool reached =
        is_linked(member.node) ||
        std::ranges::any_of(members_.all(), [&](const wire::Member& other) {
          return other.peer_address == member.peer_address && is_linked(other.node);
        });
    if (!reached) {
      wanted.insert(member.peer_address);
    }
  }
  // A --join address is dialled until it has led to a member. If that member has left and this node
  // has no connections, the address is dialled again, because a new node may be there.
  for (const std::string& address : config_.join) {
    if (address == config_.peer_address && config_.join.size() == 1) {
      note_join_problem(address, leads_to_itself);
    }
    const bool known = std::ranges::any_of(members_.all(), [&](const wire::Member& m) {
      return m.peer_address == address &&
             (m.state == wire::MemberState::active || !links().empty());
    });
    const bool linked =
        std::ranges::any_of(links_, [&](const auto& l) { return l.second.dialed == address; });
    if (!known && !linked && !cut_all_) {
      wanted.insert(address);
    }
  }
  for (const std::string& address : wanted) {
    if (address.empty() || own_addresses_.contains(address)) {
      continue;
    }
    const bool under_way =
        std::ranges::any_of(links_, [&](const auto& l) { return l.second.dialed == address; });
    DialState& state = dials_[address];
    if (state.dial != 0 || under_way) {
      continue;
    }
    if (now.monotonic_us < state.next_us) {
      look_again(state.next_us);
      continue;
    }
    state.dial = ++last_dial_;
    new_dials_.push_back({state.dial, address});
  }
}

void Replicator::stop(Now now) {
  stopping_ = true;
  for (auto& [connection, link] : links_) {  // writes that waited for more of them
    if (link.greeted && !is_cut(link.node) && !recent_own_.empty()) {
      push(link, recent_own_.back().last, now);
    }
  }
  while (!links_.empty()) {
    end(links_.begin()->second, wire::Goodbye::Reason::shutting_down, config_.name + " is stopping",
        now);
  }
}

void Replicator::cut(const std::vector<std::uint64_t>& nodes) {
  look_around_us_ = 0;
  cut_all_ = cut_all_ || nodes.empty();
  cut_.insert(nodes.begin(), nodes.end());
  for (auto it = links_.begin(); it != links_.end();) {
    if (it->second.greeted ? is_cut(it->second.node) : cut_all_) {
      closes_.push_back({it->first});
      it = lose(it);
    } else {
      ++it;
    }
  }
  wants_tick_ = true;
}

void Replicator::heal(const std::vector<std::uint64_t>& nodes) {
  look_around_us_ = 0;
  if (std::exchange(cut_all_, false) && !nodes.empty()) {  // all other nodes stay cut
    for (const wire::Member& member : members_.all()) {
      if (member.node != node_) {
        cut_.insert(member.node);
      }
    }
  }
  if (nodes.empty()) {
    cut_.clear();
  }
  for (const std::uint64_t node : nodes) {
    cut_.erase(node);
  }
  for (auto& [address, state] : dials_) {
    state.next_us = 0;
    state.failures = 0;
  }
  wants_tick_ = true;
}

}  // namespace starling::replica
