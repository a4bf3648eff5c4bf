// kvbench patterns: how do we compare with the best Redis or Valkey, in the patterns of
// applications? All servers run the same commands in turn, with the same durability and core.
#include <algorithm>
#include <array>
#include <deque>
#include <filesystem>
#include <memory>
#include <set>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bench/kvbench/application_workloads.h"
#include "bench/kvbench/resp.h"
#include "bench/kvbench/statistics.h"
#include "bench/kvbench/subcommands.h"

namespace starling::bench {
namespace {

struct PatternOptions {
  std::vector<std::string> patterns = pattern_names();
  std::string servers;
  std::uint64_t keys = 250'000;
  std::uint64_t requests = 120'000;
  unsigned rounds = 5;
};

// The costs of one server in one pattern. Less is better for all three.
constexpr std::array cost_names{"throughput", "cpu", "memory"};
using Costs = std::array<double, cost_names.size()>;  // seconds and CPU µs a command, bytes

struct PatternResult {
  std::string name;
  std::vector<Costs> servers;  // kvd, the reference, the others

  // To the server that is best in this cost, or to the reference alone.
  [[nodiscard]] double ratio(std::size_t cost, bool to_best) const {
    double theirs = servers[1].at(cost);
    for (std::size_t i = 2; to_best && i < servers.size(); ++i) {
      theirs = std::min(theirs, servers[i].at(cost));
    }
    return theirs / servers[0].at(cost);
  }
};

// Such as "Valkey 9.1.0". Valkey also tells the version of Redis that it imitates.
std::string product_of(const Context& context, const ServerOptions& options) {
  Server server(context.nursery, options);
  server.start();
  RespConnection connection = RespConnection::open(server.port());
  const auto valkey = server_info(connection, "valkey_version");
  return valkey ? "Valkey " + *valkey
                : "Redis " + server_info(connection, "redis_version").value_or("unknown");
}

// kvd, the Redis of --redis, and each other product under `directory`.
std::vector<ServerOptions> find_servers(const Context& context, std::filesystem::path directory) {
  if (directory.empty()) {
    directory = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "../servers";
  }
  std::set<std::string> programs{""};
  std::error_code missing;
  for (const auto& folder : std::filesystem::directory_iterator(directory, missing)) {
    for (const char* program : {"bin/redis-server", "bin/valkey-server"}) {
      if (std::filesystem::exists(folder.path() / program, missing)) {
        programs.insert(folder.path() / program);
      }
    }
  }
  std::vector servers{context.kvd("kvd", context.cores.server)};
  for (const std::string& program : programs) {
    ServerOptions options = context.redis(context.cores.server);
    if (!program.empty()) {
      options.command = {program};
    }
    options.name = product_of(context, options);
    if (std::ranges::find(servers, options.name, &ServerOptions::name) == servers.end()) {
      servers.push_back(std::move(options));
    }
  }
  return servers;
}

PatternResult measure_pattern(const Context& context, const PatternOptions& options,
                              const std::vector<ServerOptions>& programs, const Workload& pattern) {
  std::deque<Server> servers;
  for (const ServerOptions& program : programs) {
    Server& server = servers.emplace_back(context.nursery, program);
    server.start();
    fill(server, pattern.needs_preload ? pattern.preload_count : 0, pattern.preload());
    (void)cpu_us_when_quiet(server);
  }
  const RespLoad load{.pipeline = 16, .requests = options.requests};
  const auto commands = static_cast<double>(options.requests * options.rounds);
  PatternResult result{pattern.name, std::vector<Costs>(servers.size())};
  for (std::size_t round = 0; round < options.rounds; ++round) {
    for (std::size_t turn = 0; turn < servers.size(); ++turn) {
      const std::size_t i = (round + turn) % servers.size();  // a drift favours no server
      const Server& server = servers[i];
      const double before_us = server.cpu_us();
      const RespLoadReport sent = run_resp_load(server.port(), load, pattern.commands(round + 1));
      check_answered(server, sent);
      auto& [seconds, cpu_us, bytes] = result.servers[i];
      bytes = static_cast<double>(server.resident_bytes());
      seconds += sent.seconds / commands;
      cpu_us += (cpu_us_when_quiet(server) - before_us) / commands;
    }
  }
  return result;
}

// Adds a column of ratios to the table, with their geometric mean and their minimum.
void add_ratios(const std::vector<PatternResult>& results, std::size_t cost, bool to_best,
                Table& table, Json& json) {
  const char* const against = to_best ? "ratio_to_best" : "ratio_to_reference";
  const char* const name = cost_names.at(cost);
  std::vector<double> column;
  for (std::size_t i = 0; i < results.size(); ++i) {
    json["patterns"][i][against][name] = column.emplace_back(results[i].ratio(cost, to_best));
  }
  const double mean = geometric_mean_of(column);
  const double worst = std::ranges::min(column);
  json["geometric_mean"][against][name] = column.emplace_back(mean);
  json["worst"][against][name] = column.emplace_back(worst);
  for (std::size_t i = 0; i < column.size(); ++i) {
    table.rows[i].push_back(fmt::format("{:.2f}", column[i]));
  }
}

Report pattern_report(const std::vector<std::string>& servers,
                      const std::vector<PatternResult>& results) {
  Report report{.title = "patterns"};
  Table ratios{.title = fmt::format("kvd against the best of {}",
                                    fmt::join(servers.begin() + 1, servers.end(), ", ")),
               .columns = {"pattern", "throughput", "CPU", "memory",
                           servers[1] + " alone: throughput", "CPU", "memory"},
               .rows = {},
               .note = "Above 1, kvd is better. Each cell has its own best server."};
  Table figures{.title = "Each server",
                .columns = {"pattern, server", "per second", "CPU µs/op", "RSS MB"},
                .rows = {}};
  for (const PatternResult& result : results) {
    ratios.rows.push_back({result.name});
    Json pattern = {{"name", result.name}};
    for (std::size_t i = 0; i < servers.size(); ++i) {
      const auto [seconds, cpu_us, bytes] = result.servers[i];
      pattern["servers"][servers[i]] = {
          {"per_second", 1 / seconds}, {"cpu_us_per_op", cpu_us}, {"resident_bytes", bytes}};
      figures.rows.push_back({result.name + ", " + servers[i], fmt::format("{:.0f}", 1 / seconds),
                              fmt::format("{:.2f}", cpu_us), fmt::format("{:.1f}", bytes / 1e6)});
    }
    report.results["patterns"].push_back(std::move(pattern));
  }
  ratios.rows.push_back({"geometric mean"});
  ratios.rows.push_back({"worst"});
  for (const bool to_best : {true, false}) {
    for (std::size_t cost = 0; cost < cost_names.size(); ++cost) {
      add_ratios(results, cost, to_best, ratios, report.results);
    }
  }
  report.results["reference"] = servers[1];
  report.tables = {ratios, figures};
  if (servers.size() == 2) {
    report.notes.emplace_back("found no other Redis or Valkey; `./dev deps servers` installs them");
  }
  return report;
}

Report compare_patterns(const Context& context, const PatternOptions& options) {
  pin_this_process(context.cores.load);
  const std::vector<ServerOptions> servers = find_servers(context, options.servers);
  std::vector<PatternResult> results;
  for (const std::string& name : options.patterns) {
    const PatternResult& result = results.emplace_back(
        measure_pattern(context, options, servers, pattern_named(name, options.keys)));
    say_progress(fmt::format("{}: throughput {:.2f}, CPU {:.2f}, memory {:.2f} of the best", name,
                             result.ratio(0, true), result.ratio(1, true), result.ratio(2, true)));
  }
  std::vector<std::string> names(servers.size());
  std::ranges::transform(servers, names.begin(), &ServerOptions::name);
  Report report = pattern_report(names, results);
  report.results.update(
      Json{{"keys", options.keys}, {"requests", options.requests}, {"rounds", options.rounds}});
  return report;
}

}  // namespace

Subcommand add_patterns(CLI::App& app) {
  auto options = std::make_shared<PatternOptions>();
  CLI::App* patterns = app.add_subcommand(
      "patterns", "Compares kvd with the best Redis or Valkey, in the patterns of applications.");
  patterns->add_option("--only", options->patterns, "Only these patterns")
      ->delimiter(',')
      ->check(CLI::IsMember(pattern_names()));
  patterns
      ->add_option("--servers", options->servers,
                   "Has further servers as */bin/redis-server or */bin/valkey-server; default: "
                   "../servers, from the directory of kvbench")
      ->check(CLI::ExistingDirectory);
  const CLI::Range count(std::uint64_t{1}, std::uint64_t{1} << 32);
  patterns->add_option("-k,--keys", options->keys, "Different keys, or members of one key")
      ->check(count)
      ->capture_default_str();
  patterns->add_option("-n,--requests", options->requests, "Commands of a round")
      ->check(count)
      ->capture_default_str();
  patterns->add_option("--rounds", options->rounds, "Runs of each server in a pattern")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return {patterns,
          [options](const Context& context) { return compare_patterns(context, *options); }};
}

}  // namespace starling::bench
