// kvbench scale: does a command need more CPU with more keys, elements, connections or members?
// Redis runs beside kvd, and shows how much of a growth the caches of the processor explain.
#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/cluster.h"
#include "bench/kvbench/failure.h"
#include "bench/kvbench/pairs.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

constexpr unsigned few_connections = 50;
constexpr unsigned few_members = 3;

struct ScaleOptions {
  std::vector<std::string> parts{"keys", "connections", "members"};
  std::vector<std::string> commands{"SET", "GET", "INCR", "SADD", "HSET", "ZADD"};
  std::uint64_t keys = 1'000'000;
  unsigned connections = 5'000;
  unsigned members = 30;
  double seconds = 2;
  unsigned pairs = 3;

  [[nodiscard]] bool wants(std::string_view part) const {
    return std::ranges::find(parts, part) != parts.end();
  }
};

Trial cpu_per_op(const Server& server, const RespLoad& load, const Workload& workload) {
  return [&server, load, &workload](std::uint64_t seed) {
    const LoadCost cost = cost_of(server, load, workload.commands(seed));
    check_answered(server, cost.sent);
    return cost.cpu_us_per_op;
  };
}

ServerOptions options_of(const Context& context, ServerKind kind) {
  return kind == ServerKind::kvd ? context.kvd("kvd", context.cores.server)
                                 : context.redis(context.cores.server);
}

class Growths {
 public:
  // `redis` is empty where Redis has nothing that compares.
  void add(const std::string& name, const Contrast& kvd,
           const std::optional<Contrast>& redis = {}) {
    const auto json = [](const Contrast& growth) -> Json {
      return {{"small_us_per_op", growth.base},
              {"large_us_per_op", growth.other},
              {"ratio", growth.ratio_of_means()}};
    };
    Json row{{"name", name}, {"kvd", json(kvd)}};
    if (redis) {
      row["redis"] = json(*redis);
    }
    rows_.push_back(std::move(row));
    table_.rows.push_back({name, fmt::format("{:.2f}", kvd.base), fmt::format("{:.2f}", kvd.other),
                           fmt::format("{:.2f}", kvd.ratio_of_means()),
                           fmt::format("{:.2f}-{:.2f}", kvd.ratio.q1, kvd.ratio.q3),
                           redis ? fmt::format("{:.2f}", redis->ratio_of_means()) : ""});
    print_progress(fmt::format("{}: {:.2f} times the CPU", name, kvd.ratio_of_means()));
  }
  [[nodiscard]] Report report() const {
    return {.title = "scale", .results = {{"rows", rows_}}, .tables = {table_}};
  }

 private:
  Json rows_ = Json::array();
  Table table_{.title = "CPU for each command at two sizes",
               .columns = {"", "small µs", "large µs", "ratio", "q1-q3", "ratio of Redis"},
               .rows = {}};
};

void measure_keys(const Context& context, const ScaleOptions& options, Growths& growths) {
  const RespLoad load{.pipeline = 16, .seconds = options.seconds};
  for (const std::string& command : options.commands) {
    const Workload few = workload_named(command, {.keys = options.keys / 10});
    const Workload many = workload_named(command, {.keys = options.keys});
    const auto measure = [&](ServerKind kind) {
      Server small(context.nursery, options_of(context, kind));
      Server large(context.nursery, options_of(context, kind));
      start_with_data(small, few);
      start_with_data(large, many);
      return contrast_of(cpu_per_op(small, load, few), cpu_per_op(large, load, many),
                         options.pairs);
    };
    const Contrast kvd = measure(ServerKind::kvd);
    growths.add(fmt::format("{} P16, {} to {} keys or elements", command,
                            short_number(static_cast<double>(few.preload_count)),
                            short_number(static_cast<double>(many.preload_count))),
                kvd, measure(ServerKind::redis));
  }
}

void measure_connections(const Context& context, const ScaleOptions& options, Growths& growths) {
  allow_connections(options.connections);
  for (const char* command : {"SET", "GET"}) {
    const Workload workload = workload_named(command, {.keys = options.keys / 10});
    Server kvd(context.nursery, options_of(context, ServerKind::kvd));
    Server redis(context.nursery, options_of(context, ServerKind::redis));
    start_with_data(kvd, workload);
    start_with_data(redis, workload);
    for (const unsigned pipeline : {1U, 16U}) {
      const auto measure = [&](const Server& server) {
        const auto run = [&](unsigned connections) {
          return cpu_per_op(
              server,
              {.connections = connections, .pipeline = pipeline, .seconds = options.seconds},
              workload);
        };
        return contrast_of(run(few_connections), run(options.connections), options.pairs);
      };
      const Contrast ours = measure(kvd);
      growths.add(fmt::format("{} P{}, {} to {} connections", command, pipeline, few_connections,
                              options.connections),
                  ours, measure(redis));
    }
  }
}

// Every member writes once, so that each version vector has an origin for each of them.
void write_everywhere(Cluster& cluster) {
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    cluster.connection(i).must({"INCR", "kvbench:members"});
  }
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    wait_for_text(cluster.connection(i), {"GET", "kvbench:members"}, std::to_string(cluster.size()),
                  std::chrono::milliseconds(1));
  }
}

void measure_members(const Context& context, const ScaleOptions& options, Growths& growths) {
  const Workload set = workload_named("SET", {.keys = options.keys / 10});
  // A number of commands and not a time, because all other members share one core.
  const RespLoad load{.pipeline = 16,
                      .requests = static_cast<std::uint64_t>(options.seconds * 50'000)};
  Cluster small(context, few_members);
  Cluster large(context, options.members);
  write_everywhere(small);
  write_everywhere(large);
  Pairs first;
  Pairs others;
  const auto mean_of_others = [](const std::vector<double>& us) {
    return mean_of({us.begin() + 1, us.end()});
  };
  for (unsigned pair = 0; pair <= options.pairs; ++pair) {
    const std::vector<double> small_us = small.run(load, set.commands(pair)).cpu_us;
    const std::vector<double> large_us = large.run(load, set.commands(pair)).cpu_us;
    if (pair > 0) {  // the first is a warm-up
      first.add(small_us.front(), large_us.front());
      others.add(mean_of_others(small_us), mean_of_others(large_us));
    }
  }
  const std::string name = fmt::format("SET P16, {} to {} members", few_members, options.members);
  growths.add(name + ", the one that takes it", first.contrast());
  growths.add(name + ", each other one", others.contrast());
}

Report run_scale(const Context& context, const ScaleOptions& options) {
  pin_this_process(context.cores.load);
  Growths growths;
  if (options.wants("keys")) {
    measure_keys(context, options, growths);
  }
  if (options.wants("connections")) {
    measure_connections(context, options, growths);
  }
  if (options.wants("members")) {
    measure_members(context, options, growths);
  }
  return growths.report();
}

}  // namespace

Subcommand add_scale(CLI::App& app) {
  auto options = std::make_shared<ScaleOptions>();
  CLI::App* scale = app.add_subcommand(
      "scale", "CPU for each command with more keys, connections and members, beside Redis.");
  scale->add_option("--parts", options->parts, "keys, connections, members")
      ->delimiter(',')
      ->check(CLI::IsMember(options->parts))
      ->capture_default_str();
  scale->add_option("--commands", options->commands, "Commands of the part `keys`")
      ->delimiter(',')
      ->transform(CLI::IsMember(options->commands, CLI::ignore_case))
      ->capture_default_str();
  scale->add_option("-k,--keys", options->keys, "Keys or elements, compared with a tenth of them")
      ->check(CLI::Range(std::uint64_t{10}, std::uint64_t{1} << 32))
      ->capture_default_str();
  scale->add_option("-c,--connections", options->connections, "Connections, compared with 50")
      ->check(CLI::Range(1, 9'000))
      ->capture_default_str();
  scale->add_option("--members", options->members, "Members of a cluster, compared with 3")
      ->check(CLI::Range(2, 100))
      ->capture_default_str();
  add_seconds(scale, "-s,--seconds", options->seconds, "Length of a run");
  scale->add_option("--pairs", options->pairs, "Pairs of runs, at the small and the large size")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return {scale, [options](const Context& context) { return run_scale(context, *options); }};
}

}  // namespace starling::bench
