// The JSON of `status` and its overview (docs/internals/client-protocol.md).
#include <algorithm>
#include <string>
#include <vector>

#include "common/text/hex.h"
#include "common/text/json_writer.h"
#include "crdt/varint.h"
#include "server/replica/base/text_format.h"
#include "server/replica/replica_impl.h"

namespace starling::replica {
namespace {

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

}  // namespace

void View::write_removed(JsonWriter& json) const {
  json.key("removed").begin_array();
  for (const RemovedMember& member : removed) {
    json.begin_object().key("name").value(member.name);
    json.key("at").value(utc(member.unix_ms)).end_object();
  }
  json.end_array();
}

// Every user may read it, so it has no key, no value and no text of a problem.
std::string Replica::Impl::overview(Now now) const {
  const View view = this->view(now);
  JsonWriter json;
  json.begin_object();
  write_identity(json, config_, node_);
  json.key("ready_for_writes").value(view.ready && view.not_ready.empty());
  json.key("epoch").value(view.origin.epoch);
  json.key("corrupt").value(view.has_damaged_data);
  json.key("corrupt_at_ms").value(damage_.found_ms());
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
