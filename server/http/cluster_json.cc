#include "server/http/cluster_json.h"

#include <string>
#include <vector>

namespace starling::http {
namespace {

void write_nodes(JsonWriter& json, const std::vector<std::uint64_t>& nodes) {
  json.begin_array();
  for (const std::uint64_t node : nodes) {
    json.value(std::to_string(node));
  }
  json.end_array();
}

void write_report(JsonWriter& json, const replica::MemberReport& report) {
  write_nodes(json.key("links"), report.linked);
  json.key("leader").value(report.leads);
  json.key("lag_seconds");
  report.lag_ms ? json.value(static_cast<double>(*report.lag_ms) / 1000) : json.null();
  json.key("keys");
  report.keys ? json.value(*report.keys) : json.null();
}

void write_resources(JsonWriter& json, const wire::Resources& resources) {
  json.begin_object();
  json.key("cpu_cores").value(static_cast<double>(resources.cpu_permille) / 1000);
  json.key("resident_bytes").value(resources.resident_bytes);
  json.key("disk_free_bytes").value(resources.disk_free_bytes);
  json.key("disk_total_bytes").value(resources.disk_total_bytes);
  json.end_object();
}

void write_route(JsonWriter& json, const shard::Route& route, const NodeStatus& status) {
  json.begin_object();
  json.key("name").value(route.claim.name);
  json.key("slots").value(route.claim.slots.text());
  json.key("slot_count").value(std::uint64_t{route.claim.slots.size()});
  json.key("members").begin_array();
  for (const shard::Member& member : route.members) {
    json.begin_object();
    json.key("name").value(member.name);
    json.key("node").value(std::to_string(member.node));
    json.key("address").value(member.peer_address);
    json.key("ready").value(member.is_ready);
    json.key("fitness").value(name_of(member.fitness));
    if (const auto report = status.reports.find(member.node); report != status.reports.end()) {
      write_report(json, report->second);
    }
    json.end_object();
  }
  json.end_array();
  json.end_object();
}

}  // namespace

void write_peers(JsonWriter& json, const NodeStatus& status) {
  const auto& lags = status.measured.peer_lag_seconds;
  json.key("peers").begin_array();
  for (const replica::PeerView& peer : status.view.peers) {
    json.begin_object();
    json.key("name").value(peer.name);
    json.key("node").value(std::to_string(peer.node));
    json.key("address").value(peer.address);
    json.key("zone").value(peer.zone);
    json.key("compressed").value(peer.is_compressed);
    json.key("bytes_before_compression").value(peer.bytes_before_compression);
    json.key("bytes_after_compression").value(peer.bytes_after_compression);
    json.key("connected").value(peer.connected);
    json.key("cut").value(peer.cut);
    json.key("breaker").value(replica::name(peer.breaker));
    json.key("behind_ops").value(peer.behind_ops);
    json.key("ahead_ops").value(peer.ahead_ops);
    json.key("stalled_ms").value(peer.stall.longest_ms());
    json.key("last_heard_ms");
    peer.heard ? json.value(peer.heard->ms_ago) : json.null();
    json.key("clock_skew_ms");
    peer.heard ? json.value(peer.heard->clock_skew_ms) : json.null();
    json.key("ready");
    peer.connected ? json.value(peer.ready) : json.null();
    json.key("fitness").value(name_of(peer.fitness));
    json.key("lag_seconds");
    lags.contains(peer.node) ? json.value(lags.at(peer.node)) : json.null();
    json.key("round_trip_us");
    peer.round_trip_us ? json.value(*peer.round_trip_us) : json.null();
    if (peer.resources) {
      write_resources(json.key("load"), *peer.resources);
    } else {
      json.key("load").null();
    }
    if (peer.linked.empty()) {
      json.key("links").null();
    } else {
      write_nodes(json.key("links"), peer.linked);
    }
    json.end_object();
  }
  json.end_array();
}

void write_shards(JsonWriter& json, const NodeStatus& status) {
  if (!status.view.shard) {
    return;
  }
  json.key("shard").value(status.view.shard->claim.name);
  if (const auto& split = status.view.shard->split) {
    json.key("split").begin_object();
    json.key("step").value(split->step);
    json.key("other").value(split->other);
    json.key("waits_for").value(split->waits_for);
    json.end_object();
  }
  json.key("shards").begin_array();
  for (const shard::Route& route : status.routes) {
    write_route(json, route, status);
  }
  json.end_array();
}

}  // namespace starling::http
