#include "server/node/redis_backend.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <unistd.h>

#include "server/runtime/host.h"

namespace starling {
namespace {

// A client does not know the working directory of the node.
std::string absolute_path(const std::filesystem::path& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return (error ? path : absolute).string();
}

// The options of the node, as CONFIG GET answers.
resp::Backend::NewOptions shown_options(const Config& config) {
  const std::string unsent = std::to_string(config.output_limit_bytes);
  const replica::RunningSettings running = running_settings(config);
  std::array<char, 4> mode{};
  const auto given = [&](std::string_view flag) {
    const auto found = config.given.find(flag);
    return found == config.given.end() ? std::string() : found->second.text;
  };
  return {
      {"appendfsync", fsync_name(config.sync)},
      {"availability-zone", config.zone},
      {"away-limit", std::to_string(config.away_limit_hours)},
      {"client-output-buffer-limit",
       "normal " + unsent + " 0 0 slave 0 0 0 pubsub " + unsent + " 0 0"},
      {"dir", absolute_path(config.data)},
      {"expiry-wait", std::to_string(config.expiry_wait_seconds)},
      {"feed-retention", std::to_string(config.feed_retention_seconds)},
      {"log-budget", std::to_string(running.log_budget_bytes)},
      {"max-clients", std::to_string(config.max_clients)},  // `maxclients` may be lower
      {"output-limit", unsent},
      {"overload", config.refuse_overload ? "refuse" : "wait"},
      {"rest-origin", given("--rest-origin")},
      {"rest-proxy", given("--rest-proxy")},
      {"rest-users", given("--rest-users")},
      {"unixsocket", config.unix_socket},
      {"unixsocketperm",
       {mode.begin(), std::to_chars(mode.begin(), mode.end(), config.unix_socket_mode, 8).ptr}},
  };
}

std::uint64_t microseconds_of(double seconds) { return static_cast<std::uint64_t>(seconds * 1e6); }

}  // namespace

RedisBackend::RedisBackend(NodeResources& node, Parts parts)
    : node_(node),
      parts_(std::move(parts)),
      port_(node.sockets.resp ? node.sockets.resp->address().port : std::uint16_t{0}),
      state_rewrite_(*node.store, node.log, [this] {
        replica().request_checkpoint();
        want_tick(0);
      }) {}

void RedisBackend::end_tick() {
  eviction_periods_.follow(node_.config.data_bound);
  if (state_rewrite_.is_in_progress()) {
    state_rewrite_.run();
    wake_by(now().monotonic_us + StateRewrite::poll_us);
  }
}

// Keeps only the earliest requested time. Sessions that must wait longer ask again when it has
// come.
void RedisBackend::wake_by(std::uint64_t monotonic_us) {
  if (monotonic_us >= wake_us_) {
    return;
  }
  constexpr std::uint64_t longest_us = 3'600'000'000;  // for a later time the session asks again
  monotonic_us = std::min(monotonic_us, now().monotonic_us + longest_us);
  wake_us_ = monotonic_us;
  timer_.expires_at(std::chrono::steady_clock::time_point(std::chrono::microseconds(monotonic_us)));
  timer_.async_wait([this](std::error_code error) {
    if (!error) {
      wake_us_ = never;
      want_tick(0);
    }
  });
}

resp::NodeFacts RedisBackend::facts() const {
  const Config& config = node_.config;
  resp::NodeFacts facts;
  facts.version = version_text;
  facts.name = config.name;
  facts.port = port_;
  facts.config_file = config.file;
  facts.memory_limit = config.memory_bytes;
  facts.data_bound = config.data_bound;
  facts.eviction_periods = eviction_periods_.count();
  facts.io_threads = config.io_threads;
  facts.options = shown_options(config);
  facts.rewrites = state_rewrite_.facts();
  facts.security_file_problems = parts_.user_files.problems();
  facts.security_file_problems.push_back(node_.live_config.security_file_problem());
  std::erase(facts.security_file_problems, "");
  const std::uint64_t durable_until_us =
      parts_.driver.durable_until_us();  // it reads the clock, too
  const replica::Now time = now();
  facts.durable_until_unix_s =
      (time.unix_ms - (time.monotonic_us - durable_until_us) / 1000) / 1000;
  describe_process(facts);
  describe_traffic(facts);
  return facts;
}

void RedisBackend::describe_process(resp::NodeFacts& facts) const {
  facts.process = static_cast<std::uint64_t>(::getpid());
  facts.uptime_seconds = static_cast<std::uint64_t>(
      (std::chrono::steady_clock::now() - node_.started) / std::chrono::seconds(1));
  facts.system = system_name();
  facts.system_memory_bytes = node_.live_config.system_memory_bytes();
  std::error_code unknown;
  facts.executable = std::filesystem::read_symlink("/proc/self/exe", unknown).string();
  const ProcessUsage usage = process_usage();
  facts.memory_bytes = usage.resident_bytes;
  // The kernel updates its peak only now and then, so it may be lower than the present value. The
  // figure of INFO must never fall.
  memory_peak_bytes_ =
      std::max({memory_peak_bytes_, usage.peak_resident_bytes, usage.resident_bytes});
  facts.memory_peak_bytes = memory_peak_bytes_;
  facts.user_cpu_us = microseconds_of(usage.user_cpu_seconds);
  facts.system_cpu_us = microseconds_of(usage.cpu_seconds - usage.user_cpu_seconds);
  facts.main_user_cpu_us = microseconds_of(usage.thread_user_cpu_seconds);
  facts.main_system_cpu_us =
      microseconds_of(usage.thread_cpu_seconds - usage.thread_user_cpu_seconds);
}

void RedisBackend::describe_traffic(resp::NodeFacts& facts) const {
  const ShellCounters& counters = node_.counters;
  facts.native_requests_shed = counters.client_requests_shed;
  facts.bytes_received = counters.resp_bytes_received;
  facts.bytes_sent = counters.resp_bytes_sent;
  facts.reads = counters.resp_reads;
  facts.writes = counters.resp_writes;
  facts.connections_rejected = node_.rejections.count(Port::resp, Rejection::too_many);
  const LoadSampler::Rates& rates = parts_.load.rates();
  facts.commands_per_second = static_cast<std::uint64_t>(rates.resp_commands);
  facts.kib_received_per_second = rates.resp_bytes_received / 1024;
  facts.kib_sent_per_second = rates.resp_bytes_sent / 1024;
}

}  // namespace starling
