#include "server/http/pages.h"

#include <algorithm>
#include <numeric>

#include "common/text/json_writer.h"
#include "server/config/config.h"
#include "server/http/cluster_json.h"

namespace starling::http {
namespace {

using Answer = StatusBoard::Answer;

constexpr std::chrono::seconds stuck{30};
constexpr std::chrono::seconds silent{2};  // a core that is silent for longer is not ready

double seconds_of(std::uint64_t microseconds) { return static_cast<double>(microseconds) / 1e6; }

void write_problems(JsonWriter& json, const replica::View& view) {
  json.key("problems").begin_array();
  for (const replica::Problem& problem : view.problems()) {
    json.begin_object();
    json.key("code").value(code_name(problem.code));
    json.key("text").value(problem.text);
    json.end_object();
  }
  json.end_array();
}

std::string_view brief_text(const replica::Problem& problem) {
  using enum replica::Problem::Code;
  return problem.code == corrupt                 ? "stored data is corrupt"
         : problem.code == checkpoint_failed     ? "the last checkpoint failed"
         : problem.code == state_transfer_failed ? "the last state transfer failed"
         : problem.code == expelled              ? "the other members refuse this node for good"
                                                 : std::string_view(problem.text);
}

std::vector<std::string> reasons_not_ready(const Answer& answer, Detail detail = Detail::full) {
  if (!answer.snapshot) {
    return {"starting: recovering what the data directory holds"};
  }
  std::vector<std::string> reasons;
  for (const replica::Problem& problem : answer.snapshot->view.not_ready) {
    reasons.emplace_back(detail == Detail::full ? problem.text : brief_text(problem));
  }
  if (answer.age > silent) {
    reasons.emplace_back("the core does not answer");
  }
  if (answer.snapshot->stopping && reasons.empty()) {
    reasons.emplace_back("shutting down");
  }
  if (!answer.snapshot->view.ready && reasons.empty()) {
    reasons.emplace_back("not ready");
  }
  return reasons;
}

void write_load(JsonWriter& json, const Facts& facts) {
  const NodeStatus& snapshot = *facts.answer.snapshot;
  const ShellCounters& counters = snapshot.counters;
  json.key("load").begin_object();
  json.key("requests_per_second").value(snapshot.requests_per_second);
  json.key("clients").value(counters.clients + counters.resp_clients);
  json.key("resp_clients").value(counters.resp_clients);
  json.key("requests_in_flight").value(counters.requests_in_flight + counters.resp_clients_waiting);
  json.key("client_buffered_bytes")
      .value(counters.client_buffered_bytes + counters.resp_buffered_bytes);
  json.key("peer_buffered_bytes").value(counters.peer_buffered_bytes);
  json.key("cpu_cores").value(snapshot.cpu_cores);
  json.key("cpu_seconds").value(facts.process.cpu_seconds);
  json.key("resident_bytes").value(facts.process.resident_bytes);
  json.key("memory_limit_bytes").value(facts.memory_limit_bytes);
  json.key("table_bytes").value(snapshot.view.table_bytes);
  json.key("disk_free_bytes").value(facts.disk.free_bytes);
  json.key("disk_total_bytes").value(facts.disk.total_bytes);
  json.key("unsaved_records").value(snapshot.view.log_position - snapshot.view.state_position);
  json.end_object();
}

void write_data(JsonWriter& json, const NodeStatus& status) {
  const Measurements& measured = status.measured;
  const auto& backup_age_ms = status.view.backup_age_ms;
  json.key("lag_seconds");
  measured.lag_seconds ? json.value(*measured.lag_seconds) : json.null();
  json.key("keys");
  measured.keys.empty() ? json.null()
                        : json.value(std::reduce(measured.keys.begin(), measured.keys.end()));
  json.key("backup_age_seconds");
  backup_age_ms ? json.value(*backup_age_ms / 1000) : json.null();
}

// Writes one sample for each peer. The label `node` is needed because a replaced member stays
// listed beside its successor of the same name.
template <typename Value>
void per_peer(MetricsText& text, const replica::View& view, Value value) {
  for (const replica::PeerView& peer : view.peers) {
    text.sample(value(peer), {{"peer", peer.name}, {"node", std::to_string(peer.node)}});
  }
}

// Writes a time in seconds for each peer that has ever sent a message. The other peers get no
// sample, because a 0 would mean "just now".
template <typename Number>
void per_heard_peer(MetricsText& text, const replica::View& view,
                    Number replica::PeerView::Heard::* milliseconds) {
  for (const replica::PeerView& peer : view.peers) {
    if (peer.heard) {
      text.sample(static_cast<double>((*peer.heard).*milliseconds) / 1e3,
                  {{"peer", peer.name}, {"node", std::to_string(peer.node)}});
    }
  }
}

void write_peer_metrics(MetricsText& text, const replica::View& view) {
  using replica::PeerView;
  text.gauge("starling_peer_connected", "1 if there is a connection to this member.");
  per_peer(text, view, [](const PeerView& p) { return std::uint64_t{p.connected ? 1u : 0u}; });
  text.gauge("starling_peer_breaker_open",
             "1 if this member answers too late, so that others are asked for missing entries.");
  per_peer(text, view, [](const PeerView& p) {
    return std::uint64_t{p.breaker == replica::Breaker::open ? 1u : 0u};
  });
  text.gauge("starling_peer_behind_ops",
             "Replication lag: operations held here that this member has not confirmed.");
  per_peer(text, view, [](const PeerView& p) { return p.behind_ops; });
  text.gauge("starling_peer_ahead_ops", "Operations this member has that are not here yet.");
  per_peer(text, view, [](const PeerView& p) { return p.ahead_ops; });
  text.gauge("starling_peer_stalled_seconds",
             "Time for which replication from or to this connected member has made no progress.");
  per_peer(text, view, [](const PeerView& p) { return p.stall.longest_ms() / 1000; });
  text.gauge("starling_peer_last_heard_seconds",
             "Time since the last message of this member; absent if none came since the start.");
  per_heard_peer(text, view, &PeerView::Heard::ms_ago);
  text.gauge("starling_peer_clock_skew_seconds",
             "Clock of this member minus ours, at its last message.");
  per_heard_peer(text, view, &PeerView::Heard::clock_skew_ms);
  text.gauge("starling_peer_round_trip_seconds",
             "Round trip to this member, the least of the last 16 heartbeats. It includes the time "
             "that they wait behind entries on a link that is too slow.");
  for (const PeerView& peer : view.peers) {
    if (peer.round_trip_us) {
      text.sample(static_cast<double>(*peer.round_trip_us) / 1e6,
                  {{"peer", peer.name}, {"node", std::to_string(peer.node)}});
    }
  }
  text.counter("starling_peer_push_sent_bytes_total", "Bytes of entries sent to this member.");
  per_peer(text, view, [](const PeerView& p) { return p.bytes_sent; });
  text.counter("starling_peer_push_received_bytes_total",
               "Bytes of entries received from this member.");
  per_peer(text, view, [](const PeerView& p) { return p.bytes_received; });
  text.gauge("starling_peer_push_under_way_bytes",
             "Bytes of entries sent to this member that it has not acknowledged yet.");
  per_peer(text, view, [](const PeerView& p) { return p.bytes_under_way; });
  text.gauge("starling_peer_info",
             "Always 1; the label is the zone of this member, and empty if none is known.");
  for (const PeerView& peer : view.peers) {
    text.sample(std::uint64_t{1},
                {{"peer", peer.name}, {"node", std::to_string(peer.node)}, {"zone", peer.zone}});
  }
  text.counter("starling_peer_compression_input_bytes_total",
               "Bytes of messages to this member that were compressed: --compress-zones.");
  per_peer(text, view, [](const PeerView& p) { return p.bytes_before_compression; });
  text.counter("starling_peer_compression_output_bytes_total",
               "Size of the same messages after compression.");
  per_peer(text, view, [](const PeerView& p) { return p.bytes_after_compression; });
  text.gauge("starling_peer_log_bytes",
             "Log behind what this member has on its disk: kept for it while it is unreachable.");
  per_peer(text, view, [](const PeerView& p) { return p.log_bytes; });
  text.gauge("starling_peer_below_log",
             "1 if the log no longer reaches back to this member: it needs a state transfer.");
  per_peer(text, view, [](const PeerView& p) { return std::uint64_t{p.below_log ? 1u : 0u}; });
}

void write_lag_metrics(MetricsText& text, const NodeStatus& status) {
  const Measurements& measured = status.measured;
  text.gauge("starling_replication_lag_seconds",
             "Age of the oldest write that a connected member has and this node lacks; absent "
             "while it reaches none of its members.");
  if (measured.lag_seconds) {
    text.sample(*measured.lag_seconds);
  }
  text.gauge("starling_peer_lag_seconds",
             "Age of the oldest write known here that this member lacks; absent while it is "
             "unreachable.");
  for (const replica::PeerView& peer : status.view.peers) {
    if (const auto lag = measured.peer_lag_seconds.find(peer.node);
        lag != measured.peer_lag_seconds.end()) {
      text.sample(lag->second, {{"peer", peer.name}, {"node", std::to_string(peer.node)}});
    }
  }
}

void write_data_metrics(MetricsText& text, const NodeStatus& status) {
  const Measurements& measured = status.measured;
  text.gauge("starling_keys",
             "Keys in database 0, and in each of the databases 1 to 15 that has any. New keys may "
             "count only from the next checkpoint on.");
  for (std::size_t db = 0; db < measured.keys.size(); ++db) {
    if (db == 0 || measured.keys[db] > 0) {
      text.sample(measured.keys[db], {{"db", std::to_string(db)}});
    }
  }
  text.counter("starling_keyspace_hits_total", "Keys that reads of Redis commands have found.")
      .sample(measured.hits);
  text.counter("starling_keyspace_misses_total", "Keys that reads of Redis commands have missed.")
      .sample(measured.misses);
  text.histogram("starling_command_duration_seconds",
                 "Time that commands of Redis clients took to run, as in LATENCY HISTOGRAM.");
  for (const auto& [command, durations] : measured.command_durations) {
    text.sample(durations, {"command", command});
  }
  text.gauge("starling_last_backup_age_seconds",
             "Age of the data in the last complete `kvctl backup` of any member; absent if there "
             "was none.");
  if (const auto& age_ms = status.view.backup_age_ms) {
    const std::string shard = status.view.shard ? status.view.shard->claim.name : "";
    text.sample(*age_ms / 1000, {{"shard", shard}});
  }
}

void write_service_metrics(MetricsText& text, const std::vector<ServiceFigures>& services) {
  const auto per_service = [&](auto ServiceFigures::* figure) {
    for (const ServiceFigures& one : services) {
      text.sample(one.*figure, {{"service", one.service},
                                {"direction", one.direction},
                                {"db", one.db},
                                {"subject", one.subject}});
    }
  };
  text.gauge(
      "starling_service_up",
      "1 if this mirror or MQTT bridge has reported in the last 10 seconds, and has not stopped.");
  per_service(&ServiceFigures::up);
  text.gauge("starling_service_lag_seconds",
             "Time since the service last had all changes of its source.");
  per_service(&ServiceFigures::lag_seconds);
  text.gauge("starling_service_backlog_changes",
             "Changes that the service knows of and has not copied yet.");
  per_service(&ServiceFigures::backlog);
  text.counter("starling_service_sent_bytes_total", "Bytes sent to the hub or broker.");
  per_service(&ServiceFigures::sent_bytes);
  text.counter("starling_service_received_bytes_total", "Bytes received from the hub or broker.");
  per_service(&ServiceFigures::received_bytes);
  text.gauge("starling_service_failing_keys",
             "Keys that the service cannot copy; `kvctl doctor` names some.");
  per_service(&ServiceFigures::failing_keys);
  text.counter("starling_service_dropped_messages_total",
               "MQTT messages that the node refused, or that the broker is known to have dropped.");
  per_service(&ServiceFigures::dropped);
}

void write_strong_metrics(MetricsText& text, const replica::StrongView& strong) {
  const auto flag = [](bool is_on) { return std::uint64_t{is_on ? 1U : 0U}; };
  text.gauge("starling_strong_quorum", "1 if this node hears a leader of strong keys.")
      .sample(flag(!strong.leader.empty()));
  text.gauge("starling_strong_leader", "1 if this node is the leader of strong keys.")
      .sample(flag(strong.leads));
  text.gauge("starling_strong_term", "Term of the leader; it grows with each election.")
      .sample(strong.term);
  text.gauge("starling_strong_voters", "Voters of strong keys.").sample(strong.voters.size());
  text.gauge("starling_strong_voters_connected", "Voters that this node reaches, with itself.")
      .sample(strong.connected_voters());
  text.gauge("starling_strong_commit_seconds",
             "Time from the proposal of a batch to its commit; a moving average of the leader.")
      .sample(seconds_of(strong.recent_commit_us));
  text.counter("starling_strong_commits_total", "Batches that this node has committed as leader.")
      .sample(strong.commits);
  text.counter("starling_strong_commit_seconds_total",
               "Total time from proposal to commit of the batches that this node has led.")
      .sample(seconds_of(strong.commit_us));
  text.counter("starling_strong_calls_total",
               "Requests or pipelines of this node's clients for strong keys, by outcome.")
      .sample(strong.calls_answered, {{"outcome", "answered"}})
      .sample(strong.calls_refused, {{"outcome", "no_quorum"}})
      .sample(strong.calls_unknown, {{"outcome", "unknown"}});
}

void write_core_metrics(MetricsText& text, const NodeStatus& snapshot) {
  const replica::View& view = snapshot.view;
  text.counter("starling_commands_total", "Commands of clients that were run or refused.")
      .sample(view.commands);
  text.counter("starling_entries_applied_total", "Entries of other members applied here.")
      .sample(view.entries_applied);
  text.counter("starling_cells_visited_total",
               "Cells that commands and entries of other members have read or skipped in memory.")
      .sample(view.cells_visited);
  text.counter("starling_write_stalls_total",
               "Times that writes had to wait until a checkpoint made room in memory.")
      .sample(view.write_stalls);
  text.counter("starling_write_stall_seconds_total",
               "Time in which writes had to wait for a checkpoint.")
      .sample(seconds_of(view.write_stall_us));
  text.counter("starling_duplicates_dropped_total", "Entries that arrived more than once.")
      .sample(view.duplicates_dropped);
  text.counter("starling_messages_sent_total",
               "Published messages sent to other members, once for each.")
      .sample(view.messages.sent);
  text.counter("starling_messages_received_total", "Published messages of other members.")
      .sample(view.messages.received);
  text.counter("starling_messages_dropped_total",
               "Published messages that found no room on their way to a member, or here.")
      .sample(view.messages.dropped);
  text.counter("starling_expired_keys_total", "Expired keys that this node has deleted.")
      .sample(view.expired_keys);
  text.counter("starling_evicted_keys_total",
               "Keys that any member has evicted because of --max-data.")
      .sample(view.data.evicted_keys);
  text.gauge("starling_data_bytes", "Estimated size of the data; 0 without --max-data.")
      .sample(view.data.bytes);
  text.gauge("starling_max_data_bytes",
             "The smallest --max-data of the connected members; 0: none.")
      .sample(view.data.in_force.max_bytes);
  text.counter("starling_conflicts_total",
               "Values that lost to a write that had not seen them, by type; lines of the conflict "
               "journal.");
  for (std::size_t i = 0; i < replica::conflict_classes; ++i) {
    text.sample(view.conflicts[i],
                {{"type", replica::name(static_cast<replica::ConflictClass>(i))}});
  }
  text.gauge("starling_conflict_lines", "Lines in the conflict journal.")
      .sample(view.conflict_lines);
  text.counter("starling_conflict_lines_dropped_total",
               "Lines that left the conflict journal because it was full.")
      .sample(view.conflict_lines_dropped);
  text.gauge("starling_held_bytes", "Bytes of entries that wait for entries on which they depend.")
      .sample(view.held_bytes);
  text.gauge("starling_table_bytes", "Memory that the data takes.").sample(view.table_bytes);
  text.gauge("starling_markers",
             "Deletes of whole databases whose stored rows are still being removed.")
      .sample(view.range_tombstones);
  text.gauge("starling_quarantined_cells", "Stored cells that do not decode.")
      .sample(view.quarantined);
  text.gauge("starling_data_damaged",
             "1 if the node has found corruption in its state files, such as a wrong checksum.")
      .sample(std::uint64_t{view.has_damaged_data ? 1u : 0u});
  text.gauge(
      "starling_last_verify_age_seconds",
      "Time since `kvctl verify` last found this node intact and equal to a majority; absent "
      "if it never has.");
  if (view.verify_age_ms) {
    text.sample(*view.verify_age_ms / 1000);
  }
  text.gauge("starling_disk_low",
             "1 if the node will refuse writes before another tenth of its disk is used.")
      .sample(std::uint64_t{view.is_disk_low ? 1u : 0u});
  text.gauge("starling_log_position", "Number of the last record of the log.")
      .sample(view.log_position);
  text.gauge("starling_log_bytes", "Size of the log on the disk, about.").sample(view.log_bytes);
  text.gauge("starling_log_budget_bytes", "Log to keep for unreachable members: --log-budget.")
      .sample(view.log_budget_bytes);
  text.gauge(
          "starling_state_sync_progress",
          "How much of the state of another member was compared with ours; 1 if there is no need.")
      .sample(view.state_sync ? view.state_sync->permille / 1000.0 : 1.0);
  text.counter("starling_state_syncs_total",
               "Times that the state of another member was taken over.")
      .sample(view.state_syncs);
  text.counter("starling_state_sent_bytes_total", "State sent to members that needed it.")
      .sample(view.state_bytes_sent);
  text.gauge("starling_state_position", "Log position of the last checkpoint.")
      .sample(view.state_position);
  text.counter("starling_checkpoints_total", "Checkpoints ingested.").sample(view.checkpoints);
  text.counter("starling_checkpoint_failures_total", "Checkpoints that failed.")
      .sample(view.checkpoint_failures);
}

void write_shell_metrics(MetricsText& text, const ShellCounters& c) {
  text.gauge("starling_clients", "Client connections.").sample(c.clients);
  text.counter("starling_clients_accepted_total", "Client connections ever accepted.")
      .sample(c.clients_accepted);
  text.counter("starling_client_requests_total", "Requests received.").sample(c.client_requests);
  text.gauge("starling_client_requests_in_flight", "Requests not answered yet.")
      .sample(c.requests_in_flight);
  text.counter("starling_overload_refused_total",
               "Requests that were refused because clients sent more than the node can serve.")
      .sample(c.client_requests_shed, {{"door", "client"}})
      .sample(c.resp_commands_shed, {{"door", "resp"}});
  text.counter("starling_client_received_bytes_total", "Bytes received from clients.")
      .sample(c.client_bytes_received);
  text.counter("starling_client_sent_bytes_total", "Bytes sent to clients.")
      .sample(c.client_bytes_sent);
  text.gauge("starling_resp_clients", "Redis clients connected.").sample(c.resp_clients);
  text.counter("starling_resp_commands_total", "Commands of Redis clients.")
      .sample(c.resp_commands);
  text.counter("starling_resp_received_bytes_total", "Bytes received from Redis clients.")
      .sample(c.resp_bytes_received);
  text.counter("starling_resp_sent_bytes_total", "Bytes sent to Redis clients.")
      .sample(c.resp_bytes_sent);
  text.gauge("starling_resp_clients_waiting",
             "Redis clients whose request waits for memory, a time slice, other nodes or a pause.")
      .sample(c.resp_clients_waiting);
  text.gauge("starling_resp_buffered_bytes", "Bytes of Redis clients held, both directions.")
      .sample(c.resp_buffered_bytes);
  text.gauge("starling_client_buffered_bytes", "Bytes of clients held, both directions.")
      .sample(c.client_buffered_bytes);
  text.gauge("starling_peer_connections", "Connections to and from members.").sample(c.peers);
  text.counter("starling_peer_dials_failed_total", "Attempts to connect to a member that failed.")
      .sample(c.peer_dials_failed);
  text.counter("starling_peer_received_bytes_total", "Bytes received from members.")
      .sample(c.peer_bytes_received);
  text.counter("starling_peer_sent_bytes_total", "Bytes sent to members.")
      .sample(c.peer_bytes_sent);
  text.gauge("starling_peer_buffered_bytes", "Bytes to members not sent yet.")
      .sample(c.peer_buffered_bytes);
  text.counter("starling_disk_fetches_total",
               "Times that a request waited for the disk while others ran.")
      .sample(c.disk_fetches);
  text.counter("starling_state_searches_total",
               "Lookups and seeks in the state database, by commands and background work.")
      .sample(c.state_searches);
  text.counter("starling_ticks_total",
               "Iterations of the event loop in which commands ran or messages came.")
      .sample(c.ticks);
  text.counter("starling_tick_seconds_total", "Time spent ending ticks, log writes included.")
      .sample(seconds_of(c.tick_us));
  text.counter("starling_log_records_total", "Records appended to the log.").sample(c.log_records);
  text.counter("starling_log_bytes_total", "Bytes appended to the log.").sample(c.log_bytes);
  text.counter("starling_log_syncs_total", "Syncs of the log.").sample(c.log_syncs);
  text.counter("starling_log_sync_seconds_total", "Time spent syncing the log.")
      .sample(seconds_of(c.log_sync_us));
  text.counter("starling_checkpoint_seconds_total", "Time spent writing checkpoints.")
      .sample(seconds_of(c.checkpoint_us));
  text.counter("starling_checkpoint_bytes_total", "Bytes written by checkpoints.")
      .sample(c.checkpoint_bytes);
  text.counter("starling_checkpoint_cells_total", "Key rows and cell rows of checkpoints.")
      .sample(c.checkpoint_cells);
  text.counter("starling_checkpoint_rows_total",
               "Rows written or deleted by checkpoints, without the log index.")
      .sample(c.checkpoint_rows);
  text.counter("starling_trace_spans_sent_total", "Spans that the collector of traces has taken.")
      .sample(c.trace_spans_sent);
  text.counter("starling_trace_spans_dropped_total",
               "Spans that the collector has refused, or for which there was no room meanwhile.")
      .sample(c.trace_spans_dropped);
}

// Writes the peers that the core refused. They spoke the protocol correctly, but for example belong
// to another cluster.
void write_refused_peers(MetricsText& text, const replica::View& view) {
  using enum wire::Goodbye::Reason;
  for (const auto& [reason, label] :
       {std::pair{wrong_cluster, "wrong_cluster"}, std::pair{wrong_protocol, "wrong_protocol"},
        std::pair{same_node, "same_node"}, std::pair{fork, "fork"}, std::pair{ended, "ended"}}) {
    text.sample(view.peers_refused[static_cast<std::size_t>(reason)],
                {{"door", "peer"}, {"reason", label}});
  }
}

void write_rejections(MetricsText& text, const Rejections& rejections, const NodeStatus* snapshot) {
  text.counter("starling_rejected_total", "Rejected connections and requests.");
  const auto list = [&](Port port, std::initializer_list<Rejection> reasons) {
    for (const Rejection reason : reasons) {
      text.sample(rejections.count(port, reason), {{"door", name(port)}, {"reason", name(reason)}});
    }
  };
  using enum Rejection;
  list(Port::client, {bad_frame, bad_message, wrong_protocol, no_hello, too_many, slow_reader,
                      memory, tls, login, abandoned});
  list(Port::peer, {bad_frame, bad_message, no_hello, too_many, slow_reader, tls});
  if (snapshot != nullptr) {
    write_refused_peers(text, snapshot->view);
  }
  list(Port::resp, {bad_frame, wrong_protocol, no_hello, too_many, slow_reader, memory, slow_sender,
                    tls, login, abandoned});
  list(Port::rest, {bad_request, bad_method, no_hello, too_many, slow_reader, memory, slow_sender,
                    tls, login, abandoned});
  list(Port::http, {bad_request, unknown_path, bad_method, slow_sender, tls, login});
}

}  // namespace

Page livez(const Answer& answer) {
  if (answer.snapshot && answer.age > stuck) {
    return {.status = 503, .body = "the core has not answered for 30 seconds\n"};
  }
  return {.body = "alive\n"};
}

Page readyz(const Answer& answer, Detail detail) {
  const auto reasons = reasons_not_ready(answer, detail);
  if (reasons.empty()) {
    return {.body = "ready\n"};
  }
  Page page{.status = 503, .body = {}};
  for (const std::string& reason : reasons) {
    page.body += reason + "\n";
  }
  return page;
}

Page readyz_for_reads(const Answer& answer, Detail detail) {
  const NodeStatus* const status = answer.snapshot.get();
  if (status != nullptr && status->view.ready_for_reads && !status->stopping &&
      answer.age <= silent) {
    return {.body = "ready for reads\n"};
  }
  return readyz(answer, detail);
}

Page readyz_for_strong(const Answer& answer, Detail detail) {
  const NodeStatus* const status = answer.snapshot.get();
  if (status != nullptr && status->view.strong) {
    for (const replica::Problem& problem : status->view.strong->problems()) {
      if (problem.code == replica::Problem::Code::no_quorum) {
        return {.status = 503, .body = "strong keys are unavailable\n"};
      }
    }
  }
  return readyz(answer, detail);
}

Page health(const Facts& facts) {
  const NodeStatus* snapshot = facts.answer.snapshot.get();
  std::vector<std::string> reasons = reasons_not_ready(facts.answer);
  if (snapshot != nullptr) {
    const auto degraded = snapshot->view.degraded_reasons();
    reasons.insert(reasons.end(), degraded.begin(), degraded.end());
  }
  const bool draining = snapshot != nullptr && snapshot->stopping;
  JsonWriter json;
  json.begin_object();
  json.key("status").value(draining ? "draining" : reasons.empty() ? "ok" : "degraded");
  json.key("ready").value(reasons_not_ready(facts.answer).empty());
  json.key("reasons").begin_array();
  for (const std::string& reason : reasons) {
    json.value(reason);
  }
  json.end_array();
  json.key("version").value(version_text);
  json.key("uptime_seconds").value(facts.uptime_seconds);
  if (snapshot != nullptr) {
    json.key("name").value(snapshot->name);
    json.key("cluster").value(snapshot->cluster);
    json.key("zone").value(snapshot->view.zone);
    json.key("node").value(std::to_string(snapshot->view.node));
    json.key("fitness").value(name_of(snapshot->view.fitness));
    write_problems(json, snapshot->view);
    write_load(json, facts);
    write_peers(json, *snapshot);
    snapshot->view.write_removed(json);
    write_data(json, *snapshot);
    write_shards(json, *snapshot);
    if (snapshot->view.strong) {
      snapshot->view.strong->write(json.key("strong"));
    }
  }
  json.end_object();
  return {.content_type = "application/json", .body = json.take() + "\n"};
}

Page faults(const Answer& answer) {
  return {.content_type = "application/json",
          .body = to_json(answer.snapshot ? answer.snapshot->faults : std::deque<Fault>{}) + "\n"};
}

Page history(const Answer& answer) {
  const Measurements none;
  const Measurements& measured = answer.snapshot ? answer.snapshot->measured : none;
  return {.content_type = "application/json",
          .body = measured.history.to_json(measured.monotonic_us) + "\n"};
}

Page metrics(const Facts& facts, const Rejections& rejections) {
  MetricsText text;
  const NodeStatus* snapshot = facts.answer.snapshot.get();
  if (snapshot != nullptr) {
    text.gauge("starling_info", "Always 1; the labels name this node.")
        .sample(std::uint64_t{1}, {{"name", snapshot->name},
                                   {"cluster", snapshot->cluster},
                                   {"version", version_text},
                                   {"zone", snapshot->view.zone}});
  }
  text.gauge("starling_ready", "1 if clients are served here.")
      .sample(std::uint64_t{reasons_not_ready(facts.answer).empty() ? 1u : 0u});
  text.gauge("starling_memory_limit_bytes", "Bound for tables and caches: --memory.")
      .sample(facts.memory_limit_bytes);
  text.gauge("starling_disk_free_bytes", "Free space where the data directory is.")
      .sample(facts.disk.free_bytes);
  text.gauge("starling_disk_size_bytes", "Size of the disk where the data directory is.")
      .sample(facts.disk.total_bytes);
  if (snapshot != nullptr) {
    write_core_metrics(text, *snapshot);
    if (snapshot->view.strong) {
      write_strong_metrics(text, *snapshot->view.strong);
    }
    write_peer_metrics(text, snapshot->view);
    write_lag_metrics(text, *snapshot);
    write_data_metrics(text, *snapshot);
    write_service_metrics(text, snapshot->measured.services);
    write_shell_metrics(text, snapshot->counters);
  }
  if (snapshot != nullptr && !snapshot->certificates.empty()) {
    text.gauge("starling_tls_certificate_expiry_time_seconds",
               "When a certificate of this node expires, since the Unix epoch.");
    for (const auto& file : snapshot->certificates) {
      text.sample(static_cast<std::uint64_t>(file.expiry.time_since_epoch().count()),
                  {{"file", file.path}});
    }
    text.gauge("starling_tls_certificate_renewal_time_seconds",
               "When a certificate enters the last tenth of its lifetime, since the Unix epoch.");
    for (const auto& file : snapshot->certificates) {
      text.sample(static_cast<std::uint64_t>(file.renewal.time_since_epoch().count()),
                  {{"file", file.path}});
    }
  }
  write_rejections(text, rejections, snapshot);
  text.counter("process_cpu_seconds_total", "User and system CPU time.")
      .sample(facts.process.cpu_seconds);
  text.gauge("process_resident_memory_bytes", "Resident memory.")
      .sample(facts.process.resident_bytes);
  text.gauge("process_open_fds", "Open file descriptors.").sample(facts.files.open);
  text.gauge("process_max_fds", "Limit of open file descriptors.").sample(facts.files.max);
  text.gauge("process_start_time_seconds", "Start time since the Unix epoch.")
      .sample(facts.start_unix_seconds);
  return {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = text.take()};
}

}  // namespace starling::http
