// Hello and Goodbye: which nodes may replicate with this one, and over which connection.
#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/replicator.h"
#include "server/strong/raft_engine.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t conflict_memory_us = 10'000'000;
constexpr std::size_t max_conflicts = 16;

bool knows_strong_keys(const wire::Hello& hello) {
  return hello.feature_level >= wire::strong_feature && !hello.lacks_raft;
}

bool lacks_format_4(const Group& group, std::uint32_t level) {
  return level < wire::key_row_feature && group.disk_format().key_rows() == wire::KeyRows::required;
}

std::string is_outdated(const Group& group, std::uint32_t level) {
  if (lacks_format_4(group, level)) {
    return "its program is too old for this cluster, which has disk format 4; upgrade it";
  }
  return group.strong().settings() != nullptr
             ? "its program has no strong keys, which this cluster uses; upgrade it"
             : "its program is too old for this cluster, which has streams, users, functions or "
               "TTLs of hash fields; upgrade it";
}

std::string refusal_as_outdated(const std::string& name, const Group& group, std::uint32_t level) {
  return "node " + name + " is refused: " + is_outdated(group, level);
}

}  // namespace

wire::Hello Replicator::hello(Now now) const {
  wire::Hello hello;
  hello.feature_level = wire::feature_level;
  hello.lacks_raft = !strong::has_raft;
  hello.key_rows = group_.disk_format().key_rows();
  hello.cluster = config_.cluster;
  hello.shard = group_.shard_tag();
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
  hello.predecessors = predecessors_;
  return hello;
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
    note_join_to_itself(link.dialed);
    end(link, Reason::self, "this is yourself", now);
    return false;
  }
  if (!survives_wipe(hello) || !admits_shard(link, hello, now) ||
      refuses_as_restored(link, hello.name, {hello.members, hello.predecessors}, now)) {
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
  if (refuses_as_outdated(link, hello.name, hello.feature_level, knows_strong_keys(hello), now)) {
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
  return !is_stranger(hello) || admits_stranger(link, hello, now);
}

// Ends the link to a node that does not know the data of the cluster (R6.2). Such a node would
// store the users, but serve everything without a login, and its FLUSHALL would delete them
// everywhere.
bool Replicator::refuses_as_outdated(Link& link, const std::string& name, std::uint32_t level,
                                     bool has_strong_keys, Now now) {
  if ((level >= wire::format_2_feature || !group_.has_format_2()) &&
      !lacks_format_4(group_, level) &&
      (has_strong_keys || group_.strong().settings() == nullptr)) {
    return false;
  }
  const std::string text = refusal_as_outdated(name, group_, level);
  note_conflict(text, now);
  event(Severity::error, text);
  end(link, wire::Goodbye::Reason::wrong_protocol, is_outdated(group_, level), now);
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
  link.name = message.name;
  if (!link.outbound && !link.offer && is_stranger(message) && !mutant("stranger_unconfirmed")) {
    link.offer = message;
    return;
  }
  link.offer.reset();
  if (message.name == config_.name) {
    event(Severity::error, name_conflict(message.node));
  }
  link.greeted = true;
  conflicts_.erase(refusal_as_outdated(message.name, group_, 0));
  join_problems_.erase(link.dialed);
  led_to_members_.insert(link.dialed);
  link.node = message.node;
  link.origin = message.origin;
  link.ready = message.ready;
  link.shard = message.shard;
  link.floor = message.floor;
  link.resp_address = message.resp_address;
  note_clocks(link, {message.clock_ms, steady_clock_ms(message), message.clocks, 0}, now);
  if (has_our_members(link)) {
    learn(message.members);
  }
  add_predecessors(message.predecessors);
  note_features(link, message.feature_level);
  link.has_strong_keys = knows_strong_keys(message);
  note_key_rows(link, message.key_rows);
  note_vectors(link, message.applied, message.durable);
  if (members_.find(link.node) != nullptr) {  // for the reason at note_vectors
    catch_up_.greeted(link.node);
  }
  link.credit = window_;
  link.granted = window_;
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
  consider_join_goal(link);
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

void Replicator::refuse_for_good(const std::string& why, const std::string& rescue) {
  fence_ = "the other members refuse this node for good: " + why +
           ". The writes that only this node has can be saved: " + rescue +
           ". Then start with an empty directory and --join";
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
    catch_up_.stopped(link.node, link.applied);
  }
  if (message.reason == Reason::self) {
    own_addresses_.insert(link.dialed);
    note_join_to_itself(link.dialed);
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

}  // namespace starling::replica
