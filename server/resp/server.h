// The state that all connections of the RESP listener share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/replica/state_machine/shard_state.h"
#include "server/resp/access/users.h"
#include "server/resp/backend.h"
#include "server/resp/cluster_watch.h"
#include "server/resp/events/client_tracking.h"
#include "server/resp/events/key_events.h"
#include "server/resp/events/monitors.h"
#include "server/resp/events/pubsub.h"
#include "server/resp/key_sampler.h"
#include "server/resp/latency_monitor.h"
#include "server/resp/load_shedder.h"
#include "server/resp/long_command.h"
#include "server/resp/protocol/request_parser.h"
#include "server/resp/raw_strings.h"
#include "server/resp/redis_parameters.h"
#include "server/resp/request_traces.h"
#include "server/resp/scripting/functions.h"
#include "server/resp/scripting/script_output.h"
#include "server/resp/scripting/scripts.h"
#include "server/resp/sentinel.h"
#include "server/resp/service_reports.h"
#include "server/resp/session/waiters.h"
#include "server/resp/slow_log.h"
#include "server/resp/statistics.h"
#include "server/resp/strong/proxies.h"
#include "server/resp/table/command_table.h"

namespace starling::resp {

class Session;

inline constexpr std::size_t max_element_bytes = 1u << 20;  // of a set element, field or member

// The Redis version whose commands, replies and error texts this server has. Clients choose their
// features by it.
inline constexpr std::string_view compatible_redis_version = "7.4.0";

struct Options {
  // A client may leave `unsent` bytes of replies unread.
  static constexpr std::size_t max_reply_of(std::size_t unsent) { return unsent / 4 * 3; }

  std::uint64_t max_value_bytes = 8u << 20;
  std::size_t max_clients = 10'000;
  std::size_t max_queued_bytes = 64u << 20;  // of one MULTI
  std::size_t max_queued_commands = 1u << 20;
  std::size_t databases = 16;
  std::size_t max_reply_bytes = max_reply_of(64u << 20);
  std::size_t max_push_bytes = 64u << 20;  // of one tick (PushBudget)
  scripts::Interpreter::Limits lua = {};
  bool allow_debug = false;  // DEBUG is for tests
  bool as_cluster = false;   // answers as a Redis Cluster even without shards
  std::string cluster_name = "starling";
  std::string zone;                   // empty: none
  std::string member_address;         // under which the members name this node to clients
  std::string advertised_address;     // for clients; empty: the address that they have used
  std::size_t max_long_commands = 4;  // at a time; more of them wait
  // A command that looks at more cells runs cooperatively. Without `start_long` it runs like any
  // other.
  std::size_t long_cells = 4096;
  std::size_t long_flush_cells = 100'000;  // a flush of fewer keys and counters is one step
  LongCommand::Pace pace = {};
  LongCommand::Start start_long = {};
  AccessTools* access_tools = nullptr;  // without them no user can have a password
  RequestTraces* traces = nullptr;      // null: the node exports no traces
};

// CLIENT PAUSE: commands that arrive meanwhile are answered later, in order.
struct Pause {
  std::uint64_t until_us = 0;  // monotonic
  bool writes_only = false;
  [[nodiscard]] bool holds(bool may_write, std::uint64_t now_us) const {
    return now_us < until_us && (may_write || !writes_only);
  }
};

// Runs on: main thread.
class Server {
 public:
  Server(Backend& backend, Options options)
      : backend_(backend),
        options_(std::move(options)),
        push_budget_(backend, options_.max_push_bytes),
        pubsub_(backend, push_budget_),
        key_events_(backend, pubsub_),
        client_tracking_(*this),
        waiters_(backend),
        scripts_(*this),
        functions_(*this),
        script_log_(backend),
        users_(*this, options_.access_tools) {}

  [[nodiscard]] Backend& backend() { return backend_; }
  [[nodiscard]] const Options& options() const { return options_; }
  void change_limits(std::size_t max_clients, std::size_t max_reply_bytes) {
    options_.max_clients = max_clients;
    options_.max_reply_bytes = max_reply_bytes;
  }
  [[nodiscard]] RequestParser::Limits parser_limits() const;
  [[nodiscard]] const replica::ShardState& shard() const {
    return backend_.replica().shard_state();
  }
  [[nodiscard]] bool is_cluster() const {
    return options_.as_cluster || shard().is_redis_cluster();
  }

  // -- connections: a session enters in its constructor and leaves in its destructor --
  void enter(Session& session);
  void leave(Session& session);
  [[nodiscard]] const std::map<std::uint64_t, Session*>& sessions() const { return sessions_; }
  [[nodiscard]] std::uint64_t next_id() { return ++last_id_; }

  // -- called by the listener after each tick --
  // Sessions with new output since the last call.
  [[nodiscard]] std::vector<Session*> take_sessions_to_flush();
  void schedule_flush(Session& session);
  // Tries to resume the blocked sessions.
  void resume();
  void poll(Session& session);  // `resume` tries it again
  // The event for which the session is blocked has happened. The session may be gone.
  void wake(std::uint64_t session);

  // The number of long commands that are running.
  [[nodiscard]] std::size_t& long_commands() { return long_commands_; }

  [[nodiscard]] Pause& pause() { return pause_; }
  [[nodiscard]] ClusterWatch& cluster_watch() { return cluster_watch_; }
  [[nodiscard]] Sentinel& sentinel() { return sentinel_; }
  [[nodiscard]] LoadShedder& load_shedder() { return load_shedder_; }
  [[nodiscard]] PushBudget& push_budget() { return push_budget_; }
  [[nodiscard]] PubSub& pubsub() { return pubsub_; }
  [[nodiscard]] Monitors& monitors() { return monitors_; }
  [[nodiscard]] KeyEvents& key_events() { return key_events_; }
  [[nodiscard]] ClientTracking& client_tracking() { return client_tracking_; }
  [[nodiscard]] RawStrings& raw_strings() { return raw_strings_; }
  [[nodiscard]] Waiters& waiters() { return waiters_; }
  [[nodiscard]] Proxies& proxies() { return proxies_; }
  [[nodiscard]] Scripts& scripts() { return scripts_; }
  [[nodiscard]] Functions& functions() { return functions_; }
  [[nodiscard]] ScriptLog& script_log() { return script_log_; }
  [[nodiscard]] Users& users() { return users_; }
  [[nodiscard]] Statistics& statistics() { return statistics_; }
  [[nodiscard]] KeySampler& key_sampler() { return key_sampler_; }
  [[nodiscard]] SlowLog& slow_log() { return slow_log_; }
  [[nodiscard]] ServiceReports& services() { return services_; }
  [[nodiscard]] LatencyMonitor& latency_monitor() { return latency_monitor_; }
  [[nodiscard]] RedisParameters& redis_parameters() { return redis_parameters_; }
  // Counts all requests since the start. CONFIG RESETSTAT does not reset it.
  std::uint64_t commands_processed = 0;
  // CONFIG SET maxmemory has named the value of --memory, and has set no bound (settings.cc).
  bool is_maxmemory_pending = false;

 private:
  void wake_long_blocked();
  void wake_feed_readers();

  Backend& backend_;
  Options options_;
  Pause pause_;
  LoadShedder load_shedder_;
  PushBudget push_budget_;
  PubSub pubsub_;
  Monitors monitors_;
  KeyEvents key_events_;
  ClientTracking client_tracking_;
  RawStrings raw_strings_;
  Waiters waiters_;
  Scripts scripts_;
  Functions functions_;
  ScriptLog script_log_;
  Users users_;
  Statistics statistics_;
  KeySampler key_sampler_;
  SlowLog slow_log_;
  ServiceReports services_;
  LatencyMonitor latency_monitor_;
  RedisParameters redis_parameters_;
  std::map<std::uint64_t, Session*> sessions_;
  std::vector<Session*> to_flush_;
  std::vector<Session*> waiting_;
  std::vector<Session*> long_blocked_;  // polled less often (Session::is_long_blocked)
  std::uint64_t next_round_us_ = 0;
  ClusterWatch cluster_watch_{*this};
  Sentinel sentinel_{*this};
  std::uint64_t last_id_ = 0;
  std::size_t long_commands_ = 0;
  Proxies proxies_{*this};  // last, because its sessions use the other members
};

}  // namespace starling::resp
