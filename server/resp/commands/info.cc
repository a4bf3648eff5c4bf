// INFO: name:value lines in Redis's sections. Figures that also exist in Redis have Redis's names.
// Figures that tools read are there even if they are always 0 here.
#include <algorithm>
#include <array>
#include <cstdio>
#include <initializer_list>
#include <string>
#include <vector>

#include "common/text/hex.h"
#include "server/replica/replication/seals/sealer.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"
#include "server/resp/values/internal_texts.h"

namespace starling::resp {
namespace {

struct Report {
  Server& server;
  NodeFacts facts;
  replica::View view;
  replica::Now now;
  std::vector<KeyFigures> keys;  // of each database
  std::string text;
  std::size_t scripts = 0;  // known on all nodes
  std::size_t libraries = 0;
  std::size_t functions = 0;  // of these libraries

  void title(std::string_view name) {
    text.append(text.empty() ? "# " : "\r\n# ").append(name).append("\r\n");
  }
  void line(std::string_view name, std::string_view value) {
    text.append(name).append(":").append(value).append("\r\n");
  }
  void line(std::string_view name, std::uint64_t value) { line(name, std::to_string(value)); }
};

std::string with_decimals(double value, int decimals) {
  std::array<char, 64> buffer{};
  const int size = std::snprintf(buffer.data(), buffer.size(), "%.*f", decimals, value);
  return {buffer.data(), static_cast<std::size_t>(size)};
}

// Formats bytes like Redis: "1.50M".
std::string for_people(std::uint64_t bytes) {
  constexpr std::array<std::string_view, 4> units{"K", "M", "G", "T"};
  if (bytes < 1024) {
    return std::to_string(bytes) + "B";
  }
  double value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  while (value >= 1024 && unit + 1 < units.size()) {
    value /= 1024;
    ++unit;
  }
  return with_decimals(value, 2) + std::string(units[unit]);
}

std::string percent(std::uint64_t part, std::uint64_t whole) {
  return with_decimals(
             whole == 0 ? 0 : 100 * static_cast<double>(part) / static_cast<double>(whole), 2) +
         "%";
}

// ---------------------------------------------------------------- sections

// Fields that tools read, and of which this server has nothing.
void zeros(Report& out, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    out.line(name, 0);
  }
}

void server_section(Report& out) {
  out.title("Server");
  out.line("redis_version", compatible_redis_version);
  out.line("redis_mode", out.server.is_cluster() ? "cluster" : "standalone");
  out.line("starling_version", out.facts.version);
  out.line("node_name", out.facts.name);
  out.line("os", out.facts.system);
  out.line("arch_bits", sizeof(void*) * 8);
  out.line("process_id", out.facts.process);
  // Redis draws a new run id at each start. Here the node id and the epoch form it.
  out.line("run_id",
           to_hex(out.view.node) + to_hex(std::uint64_t{out.view.origin.epoch}) + "00000000");
  out.line("tcp_port", out.facts.port);
  out.line("server_time_usec", out.now.unix_ms * 1000);
  out.line("uptime_in_seconds", out.facts.uptime_seconds);
  out.line("uptime_in_days", out.facts.uptime_seconds / 86'400);
  out.line("redis_git_sha1", "00000000");
  out.line("redis_git_dirty", 0);
  out.line("redis_build_id", out.facts.version);
  out.line("multiplexing_api", "epoll");
  out.line("executable", out.facts.executable);
  out.line("config_file", out.facts.config_file);
  for (std::size_t i = 0; i < out.facts.security_file_problems.size(); ++i) {
    out.line("security_file_problem_" + std::to_string(i), out.facts.security_file_problems[i]);
  }
  if (const std::size_t services = out.server.services().all().size(); services > 0) {
    out.line("known_services", services);
  }
  out.line("io_threads_active", out.facts.io_threads > 0 ? 1 : 0);
  out.line("availability_zone", out.server.options().zone);
  out.line("hz", 10);
  out.line("configured_hz", 10);
  out.line("lru_clock", out.now.unix_ms / 1000 % (1u << 24));
}

void clients_section(Report& out) {
  std::uint64_t connected = 0;
  std::uint64_t waiting = 0;
  std::uint64_t largest_input = 0;
  std::uint64_t largest_output = 0;
  for (const auto& [id, session] : out.server.sessions()) {
    if (session->proxy() != nullptr) {
      continue;
    }
    connected += session->closing() ? 0 : 1;
    waiting += session->blocked().shows_as_blocked() ? 1 : 0;
    largest_output = std::max<std::uint64_t>(largest_output, session->output().size());
    largest_input = std::max<std::uint64_t>(largest_input, session->input().size());
  }
  out.title("Clients");
  out.line("connected_clients", connected);
  out.line("maxclients", out.server.options().max_clients);
  out.line("client_recent_max_input_buffer", largest_input);
  out.line("client_recent_max_output_buffer", largest_output);
  out.line("blocked_clients", waiting);
  zeros(out, {"cluster_connections", "clients_in_timeout_table"});
  out.line("tracking_clients", out.server.client_tracking().clients());
}

void memory_section(Report& out) {
  std::uint64_t clients = 0;
  for (const auto& [id, session] : out.server.sessions()) {
    clients += session->memory_bytes();
  }
  out.title("Memory");
  // The resident memory of the process stands for all figures of the allocator.
  out.line("used_memory", out.facts.memory_bytes);
  out.line("used_memory_human", for_people(out.facts.memory_bytes));
  out.line("used_memory_rss", out.facts.memory_bytes);
  out.line("used_memory_rss_human", for_people(out.facts.memory_bytes));
  out.line("used_memory_peak", out.facts.memory_peak_bytes);
  out.line("used_memory_peak_human", for_people(out.facts.memory_peak_bytes));
  out.line("used_memory_peak_perc", percent(out.facts.memory_bytes, out.facts.memory_peak_bytes));
  out.line("used_memory_dataset", out.view.table_bytes);
  out.line("used_memory_dataset_perc", percent(out.view.table_bytes, out.facts.memory_bytes));
  out.line("total_system_memory", out.facts.system_memory_bytes);
  out.line("total_system_memory_human", for_people(out.facts.system_memory_bytes));
  out.line("mem_clients_normal", clients);
  out.line("maxmemory", out.facts.maxmemory());
  out.line("maxmemory_human", for_people(out.facts.maxmemory()));
  out.line("maxmemory_policy", replica::policy_name(out.facts.data_bound.policy));
  if (const replica::DataView& data = out.view.data; data.in_force.max_bytes > 0) {
    out.line("data_bytes", data.bytes);
    out.line("max_data_bytes", data.in_force.max_bytes);
    out.line("evictor", data.evictor);
  }
  for (const std::string_view name :
       {"allocator_allocated", "allocator_active", "allocator_resident"}) {
    out.line(name, out.facts.memory_bytes);
  }
  for (const std::string_view name : {"mem_fragmentation_ratio", "allocator_frag_ratio",
                                      "allocator_rss_ratio", "rss_overhead_ratio"}) {
    out.line(name, "1.00");
  }
  zeros(out, {"mem_fragmentation_bytes", "allocator_frag_bytes", "allocator_rss_bytes",
              "rss_overhead_bytes", "mem_clients_slaves", "mem_replication_backlog",
              "mem_total_replication_buffers", "mem_cluster_links", "mem_aof_buffer",
              "mem_not_counted_for_evict", "used_memory_overhead", "used_memory_startup",
              "used_memory_scripts", "active_defrag_running", "lazyfree_pending_objects",
              "lazyfreed_objects"});
  const std::size_t of_scripts = out.server.scripts().memory();
  const std::size_t of_functions = out.server.functions().memory();
  out.line("used_memory_lua", of_scripts);
  out.line("used_memory_vm_eval", of_scripts);
  out.line("used_memory_vm_functions", of_functions);
  out.line("used_memory_vm_total", of_scripts + of_functions);
  out.line("number_of_cached_scripts", out.scripts);
  out.line("number_of_functions", out.functions);
  out.line("number_of_libraries", out.libraries);
  out.line("mem_allocator", "mimalloc");
}

// The log takes the part of Redis's append-only file, and the checkpoint that of the RDB file.
void persistence_section(Report& out) {
  out.title("Persistence");
  out.line("loading", out.view.ready ? 0 : 1);
  out.line("rdb_last_save_time", out.facts.durable_until_unix_s);
  out.line("rdb_saves", out.view.checkpoints);
  out.line("rdb_changes_since_last_save", out.view.log_position - out.view.state_position);
  out.line("rdb_bgsave_in_progress", out.view.is_checkpointing ? 1 : 0);
  out.line("rdb_last_bgsave_status", out.view.last_checkpoint_failed ? "err" : "ok");
  const RewriteFacts& rewrites = out.facts.rewrites;
  out.line("aof_rewrite_in_progress", rewrites.current_seconds >= 0 ? 1 : 0);
  out.line("aof_rewrite_scheduled", rewrites.is_scheduled ? 1 : 0);
  out.line("aof_last_rewrite_time_sec", std::to_string(rewrites.last_seconds));
  out.line("aof_current_rewrite_time_sec", std::to_string(rewrites.current_seconds));
  out.line("aof_last_bgrewrite_status",
           rewrites.failures_in_a_row > 0 || out.view.last_checkpoint_failed ? "err" : "ok");
  out.line("aof_rewrites", rewrites.count);
  out.line("aof_rewrites_consecutive_failures", rewrites.failures_in_a_row);
  zeros(out, {"async_loading", "current_cow_size", "rdb_last_bgsave_time_sec", "rdb_last_cow_size",
              "aof_last_cow_size", "rdb_last_load_keys_expired", "current_cow_peak",
              "current_cow_size_age", "current_fork_perc", "current_save_keys_processed",
              "current_save_keys_total", "module_fork_last_cow_size", "rdb_last_load_keys_loaded",
              "module_fork_in_progress"});
  out.line("aof_current_size", out.view.log_bytes);
  out.line("aof_enabled", 1);
  out.line("rdb_current_bgsave_time_sec", "-1");
  out.line("aof_last_write_status", "ok");  // a node that cannot write its log stops (R2.4)
  out.line("log_position", out.view.log_position);
  out.line("state_position", out.view.state_position);
  out.line("checkpoint_failures", out.view.checkpoint_failures);
}

void stats_section(Report& out) {
  const Statistics& statistics = out.server.statistics();
  out.title("Stats");
  out.line("total_connections_received", statistics.connections_received);
  out.line("total_commands_processed", statistics.commands_processed);
  const Statistics::Before& before = statistics.before;
  out.line("total_net_input_bytes", out.facts.bytes_received - before.bytes_received);
  out.line("total_net_output_bytes", out.facts.bytes_sent - before.bytes_sent);
  const std::uint64_t reads = out.facts.reads - before.reads;
  const std::uint64_t writes = out.facts.writes - before.writes;
  const bool on_threads = out.facts.io_threads > 0;
  out.line("total_reads_processed", reads);
  out.line("total_writes_processed", writes);
  out.line("io_threaded_reads_processed", on_threads ? reads : 0);
  out.line("io_threaded_writes_processed", on_threads ? writes : 0);
  out.line("instantaneous_ops_per_sec", out.facts.commands_per_second);
  out.line("instantaneous_input_kbps", with_decimals(out.facts.kib_received_per_second, 2));
  out.line("instantaneous_output_kbps", with_decimals(out.facts.kib_sent_per_second, 2));
  out.line("rejected_connections", out.facts.connections_rejected - before.connections_rejected);
  out.line("rejected_native_requests",
           out.facts.native_requests_shed - before.native_requests_shed);
  out.line("rejected_redis_requests", out.server.load_shedder().refused() - before.commands_shed);
  out.line("expired_keys", out.view.expired_keys - before.expired_keys);
  out.line("evicted_keys", out.view.data.evicted_keys - before.evicted_keys);
  zeros(out, {"expired_stale_perc",
              "expired_time_cap_reached_count",
              "total_net_repl_input_bytes",
              "total_net_repl_output_bytes",
              "instantaneous_input_repl_kbps",
              "instantaneous_output_repl_kbps",
              "expire_cycle_cpu_milliseconds",
              "reply_buffer_shrinks",
              "reply_buffer_expands",
              "evicted_clients",
              "sync_full",
              "sync_partial_ok",
              "sync_partial_err",
              "latest_fork_usec",
              "total_forks",
              "migrate_cached_sockets",
              "slave_expires_tracked_keys",
              "active_defrag_hits",
              "active_defrag_misses",
              "active_defrag_key_hits",
              "active_defrag_key_misses",
              "total_active_defrag_time",
              "current_active_defrag_time",
              "total_eviction_exceeded_time",
              "current_eviction_exceeded_time",
              "unexpected_error_replies",
              "dump_payload_sanitizations"});
  out.line("keyspace_hits", statistics.looks.hits);
  out.line("keyspace_misses", statistics.looks.misses);
  out.line("pubsub_channels", out.server.pubsub().channels(Space::channel).size());
  out.line("pubsub_patterns", out.server.pubsub().patterns());
  out.line("pubsubshard_channels", out.server.pubsub().channels(Space::shard).size());
  const replica::TrackedKeys& tracked = out.server.backend().replica().tracked_keys();
  out.line("tracking_total_keys", tracked.keys());
  out.line("tracking_total_items", tracked.readers());
  out.line("tracking_total_prefixes", out.server.client_tracking().prefixes());
  out.line("total_error_replies", statistics.errors.total());
}

// Every node takes writes, so clients that look for a master find one. Peers are listed in the
// section Crdt, because they are no replicas in Redis's sense.
void replication_section(Report& out) {
  out.title("Replication");
  out.line("role", "master");
  out.line("connected_slaves", 0);
  out.line("master_replid",
           to_hex(out.view.node) + to_hex(std::uint64_t{out.view.origin.epoch}) + "00000000");
  out.line("master_repl_offset", out.view.log_position);
  out.line("master_failover_state", "no-failover");
  out.line("master_replid2", std::string(40, '0'));
  out.line("second_repl_offset", "-1");
  zeros(out, {"repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset",
              "repl_backlog_histlen"});
}

void cpu_section(Report& out) {
  out.title("CPU");
  out.line("used_cpu_sys", with_decimals(static_cast<double>(out.facts.system_cpu_us) / 1e6, 6));
  out.line("used_cpu_sys_children", "0.000000");
  out.line("used_cpu_user_children", "0.000000");
  out.line("used_cpu_user", with_decimals(static_cast<double>(out.facts.user_cpu_us) / 1e6, 6));
  out.line("used_cpu_sys_main_thread",
           with_decimals(static_cast<double>(out.facts.main_system_cpu_us) / 1e6, 6));
  out.line("used_cpu_user_main_thread",
           with_decimals(static_cast<double>(out.facts.main_user_cpu_us) / 1e6, 6));
}

void commandstats_section(Report& out) {
  out.title("Commandstats");
  for (const auto& [command, counts] : out.server.statistics().commands) {
    const double each =
        counts.calls == 0 ? 0 : static_cast<double>(counts.us) / static_cast<double>(counts.calls);
    out.line("cmdstat_" + std::string(command->name),
             "calls=" + std::to_string(counts.calls) + ",usec=" + std::to_string(counts.us) +
                 ",usec_per_call=" + with_decimals(each, 2) +
                 ",rejected_calls=" + std::to_string(counts.rejected) +
                 ",failed_calls=" + std::to_string(counts.failed));
  }
}

void latencystats_section(Report& out) {
  out.title("Latencystats");
  const RedisParameters& parameters = out.server.redis_parameters();
  const auto wanted = parse_percentages(parameters.value("latency-tracking-info-percentiles"));
  if (!wanted || parameters.value("latency-tracking") == "no") {
    return;
  }
  for (const auto& [command, counts] : out.server.statistics().commands) {
    if (counts.latency.total() == 0) {
      continue;
    }
    std::string line;
    for (const Percentage& percentage : *wanted) {
      const auto us = static_cast<double>(counts.latency.percentile(percentage.value));
      line.append(line.empty() ? "p" : ",p").append(percentage.text).append("=");
      line += with_decimals(us, 3);
    }
    out.line("latency_percentiles_usec_" + std::string(command->name), line);
  }
}

void errorstats_section(Report& out) {
  out.title("Errorstats");
  for (const auto& [code, count] : out.server.statistics().errors.by_code()) {
    out.line("errorstat_" + code, "count=" + std::to_string(count));
  }
}

void cluster_section(Report& out) {
  out.title("Cluster");
  out.line("cluster_enabled", out.server.is_cluster() ? 1 : 0);
}

// Figures that Redis does not have.
void crdt_section(Report& out) {
  const replica::View& view = out.view;
  const auto connected = std::ranges::count_if(
      view.peers, [](const replica::PeerView& peer) { return peer.connected; });
  out.title("Crdt");
  out.line("node_id", to_hex(view.node));
  out.line("epoch", view.origin.epoch);
  out.line("ready", view.ready ? 1 : 0);
  out.line("peers", view.peers.size());
  out.line("peers_connected", static_cast<std::uint64_t>(connected));
  out.line("entries_applied", view.entries_applied);
  out.line("duplicates_dropped", view.duplicates_dropped);
  out.line("held_bytes", view.held_bytes);
  out.line("quarantined", view.quarantined);
  out.line("conflicts", view.conflict_lines);
  out.line("conflicts_dropped", view.conflict_lines_dropped);
  for (const auto& [name, value] : out.facts.options) {
    if (name == "appendfsync") {  // scripts cannot call CONFIG GET
      out.line(name, value);
    }
  }
  std::string sealed_nodes;  // former members whose last writes this node has
  for (const VersionVector::Seal& seal : view.applied.seals()) {
    if (seal.epoch == replica::all_epochs) {
      sealed_nodes += (sealed_nodes.empty() ? "" : ",") + to_hex(seal.node);
    }
  }
  out.line("sealed_nodes", sealed_nodes);
  out.line("eviction_policy", view.data.in_force.max_bytes > 0
                                  ? replica::policy_name(view.data.in_force.policy)
                                  : "noeviction");
  for (std::size_t i = 0; i < view.peers.size(); ++i) {
    const replica::PeerView& peer = view.peers[i];
    std::string line = "name=" + peer.name + ",address=" + peer.address +
                       ",connected=" + (peer.connected ? "1" : "0") +
                       ",cut=" + (peer.cut ? "1" : "0") +
                       ",behind_ops=" + std::to_string(peer.behind_ops) +
                       ",ahead_ops=" + std::to_string(peer.ahead_ops);
    if (peer.heard) {
      line += ",last_heard_ms=" + std::to_string(peer.heard->ms_ago) +
              ",clock_skew_ms=" + std::to_string(peer.heard->clock_skew_ms);
    }
    out.line("peer" + std::to_string(i), line + ",node_id=" + to_hex(peer.node));
  }
}

void keyspace_section(Report& out) {
  out.title("Keyspace");
  for (std::size_t db = 0; db < out.keys.size(); ++db) {
    const KeyFigures& figures = out.keys[db];
    if (figures.keys > 0) {
      out.line("db" + std::to_string(db), "keys=" + std::to_string(figures.keys) +
                                              ",expires=" + std::to_string(figures.expires) +
                                              ",avg_ttl=" + std::to_string(figures.average_ttl_ms));
    }
  }
}

struct Section {
  std::string_view name;
  bool by_default;
  void (*write)(Report&);
};
constexpr Section keyspace{"KEYSPACE", true, keyspace_section};
constexpr Section memory_figures{"MEMORY", true, memory_section};
constexpr std::array sections{
    Section{"SERVER", true, server_section},
    Section{"CLIENTS", true, clients_section},
    memory_figures,
    Section{"PERSISTENCE", true, persistence_section},
    Section{"STATS", true, stats_section},
    Section{"REPLICATION", true, replication_section},
    Section{"CPU", true, cpu_section},
    Section{"COMMANDSTATS", false, commandstats_section},
    Section{"ERRORSTATS", true, errorstats_section},
    Section{"LATENCYSTATS", false, latencystats_section},
    Section{"CLUSTER", true, cluster_section},
    keyspace,
    Section{"CRDT", true, crdt_section},
};

bool asks_for(const Call& call, const Section& section) {
  if (call.size() == 1) {
    return section.by_default;
  }
  return std::ranges::any_of(call.args.subspan(1), [&](std::string_view word) {
    return is_word(word, section.name) || is_word(word, "ALL") || is_word(word, "EVERYTHING") ||
           (is_word(word, "DEFAULT") && section.by_default);
  });
}

void info(Call& call) {
  Backend& backend = call.server.backend();
  const replica::Now now = backend.now();
  Report report{call.server, backend.facts(), backend.replica().view(now), now, {}, {}};
  constexpr std::uint64_t timeout_us = 1000;  // all other clients wait meanwhile
  const auto late = [&] { return backend.now().monotonic_us >= now.monotonic_us + timeout_us; };
  const auto count = [&](replica::Transaction& transaction) {
    for (std::size_t db = 0; db < call.server.options().databases; ++db) {
      report.keys.push_back(call.server.key_sampler().figures(
          transaction, static_cast<std::uint8_t>(db), now.monotonic_us, late));
    }
  };
  const auto count_texts = [&](replica::Transaction& transaction) {
    report.scripts = InternalTexts(transaction, InternalTexts::scripts).count();
    report.libraries = InternalTexts(transaction, InternalTexts::functions).count();
    Call on_data{call.server, call.session, call.info, call.args,
                 call.reply,  &transaction, call.db};
    report.functions = call.server.functions().count(on_data);
  };
  // Returns false if the node does not serve data yet. INFO still works then.
  const auto read = [&](const auto& work) {
    if (call.tx != nullptr) {
      work(*call.tx);
      return true;
    }
    return backend.replica().run(work, {}, now).ran == replica::Replica::ExecStatus::done;
  };
  if (asks_for(call, keyspace) && !read(count)) {
    report.keys.clear();
  }
  if (asks_for(call, memory_figures)) {
    (void)read(count_texts);
  }
  for (const Section& section : sections) {
    if (asks_for(call, section)) {
      section.write(report);
    }
  }
  call.reply.verbatim(report.text);
}

}  // namespace

CommandRows info_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"info", info, -1, loading | stale | acl_dangerous, no_keys,
     Group::server, "1.0.0", ReplyShape::text, "[section [section ...]]",
     "Information and statistics of the server", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
