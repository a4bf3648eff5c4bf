// kvbench patterns: how do we compare with the best Redis or Valkey, under a sustained load of the
// patterns of applications? Each server runs alone, with the same commands, durability and core.
#include <algorithm>
#include <array>
#include <memory>
#include <span>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bench/kvbench/application_workloads.h"
#include "bench/kvbench/statistics.h"
#include "bench/kvbench/sustained_load.h"

namespace starling::bench {
namespace {

std::vector<std::string> sustained_pattern_names() {
  std::vector<std::string> names = pattern_names();
  names.insert(names.end(), {"SET-GET", "LPUSH-RPOP", "XADD-capped"});
  return names;
}

struct PatternOptions {
  std::vector<std::string> patterns = sustained_pattern_names();
  SustainedOptions sustained{.min_checkpoints = 3, .servers = {}, .other_kvd = {}};
  std::uint64_t keys = 500'000;
  unsigned nodes = 1;
  unsigned rounds = 1;
};

struct PatternCost {
  const char* name;  // in JSON
  const char* column;
  double Figures::* figure;
  bool more_is_better = false;
};
constexpr std::array pattern_costs{
    PatternCost{"throughput", "throughput", &Figures::per_second, true},
    PatternCost{"cpu", "CPU", &Figures::cpu_us_per_op}, PatternCost{"p99", "p99", &Figures::p99_us},
    PatternCost{"memory", "memory", &Figures::resident_bytes}};

struct PatternResult {
  std::string name;
  std::vector<Figures> builds;  // of kvd
  std::vector<Figures> peers;   // the reference first
};

// Compares with the peer that is best in this cost. Above 1, kvd is better.
double advantage(const Figures& kvd, std::span<const Figures> peers, const PatternCost& cost) {
  double lowest = std::numeric_limits<double>::infinity();
  for (const Figures& peer : peers) {
    const double multiple = kvd.*cost.figure / peer.*cost.figure;
    lowest = std::min(lowest, cost.more_is_better ? multiple : 1 / multiple);
  }
  return lowest;
}

// The Redis of --redis, and each other installed product.
std::vector<ServerOptions> find_peers(const Context& context, const SustainedOptions& options) {
  std::vector peers{with_product_name(context, context.redis(context.cores.server))};
  for (const char* program : {"redis-server", "valkey-server"}) {
    for (ServerOptions& peer : installed_servers(context, options, program)) {
      if (std::ranges::find(peers, peer.name, &ServerOptions::name) == peers.end()) {
        peers.push_back(std::move(peer));
      }
    }
  }
  return peers;
}

std::vector<Figures> measure_pattern(const Context& context, const PatternOptions& options,
                                     const std::vector<ServerOptions>& programs,
                                     const std::string& name) {
  // Each full list has ten elements.
  const Workload pattern =
      pattern_named(name, name == "LPUSH-full" ? (options.keys + 9) / 10 : options.keys);
  SustainedOptions sustained = options.sustained;
  if (name == "XRANGE" || name == "RANDOMKEY" || name == "PFADD") {
    sustained.min_checkpoints = 0;  // these patterns change next to nothing
  }
  std::vector<Figures> means(programs.size());
  for (std::size_t round = 0; round < options.rounds; ++round) {
    for (std::size_t turn = 0; turn < programs.size(); ++turn) {
      const std::size_t i = (round + turn) % programs.size();  // a drift favours no server
      Cluster cluster(context, options.nodes, programs[i]);
      if (pattern.needs_preload) {
        fill(cluster.first(), pattern.preload_count, pattern.preload());
        cluster.converge();
      }
      means[i].add(measure_sustained(cluster, sustained, pattern.commands(round + 1)),
                   1.0 / options.rounds);
    }
  }
  return means;
}

// Compares one build with the first `peers` peers. The table has multiples, which read without a
// legend. The JSON has advantages, under the key `against`.
Table compare_build(const std::vector<PatternResult>& results, std::size_t build, std::size_t peers,
                    const std::string& against, Json& json) {
  Table table{.title = {}, .columns = {"pattern"}, .rows = {}};
  for (const PatternResult& result : results) {
    table.rows.push_back({result.name});
  }
  table.rows.push_back({"geometric mean"});
  table.rows.push_back({"worst"});
  for (const PatternCost& cost : pattern_costs) {
    std::vector<double> column;
    for (std::size_t i = 0; i < results.size(); ++i) {
      json["patterns"][i][against][cost.name] = column.emplace_back(
          advantage(results[i].builds[build], std::span(results[i].peers).first(peers), cost));
    }
    const double mean = geometric_mean_of(column);
    const double worst = std::ranges::min(column);
    json["geometric_mean"][against][cost.name] = column.emplace_back(mean);
    json["worst"][against][cost.name] = column.emplace_back(worst);
    table.columns.push_back(std::string("times the ") + cost.column);
    for (std::size_t i = 0; i < column.size(); ++i) {
      table.rows[i].push_back(
          fmt::format("{:.2f}", cost.more_is_better ? column[i] : 1 / column[i]));
    }
  }
  return table;
}

// `names` are those of the builds, then those of the peers.
Report pattern_report(const std::vector<std::string>& names,
                      const std::vector<PatternResult>& results) {
  Report report{.title = "patterns"};
  const std::size_t builds = results.front().builds.size();
  const auto peers = std::span(names).subspan(builds);
  Table figures = figures_table("pattern, server");
  for (const PatternResult& result : results) {
    Json pattern = {{"name", result.name}};
    for (std::size_t i = 0; i < names.size(); ++i) {
      const Figures& server = i < builds ? result.builds[i] : result.peers[i - builds];
      pattern["servers"][names[i]] = server.json();
      figures.rows.push_back(figures_row(result.name + ", " + names[i], server));
    }
    report.results["patterns"].push_back(std::move(pattern));
  }
  for (std::size_t build = 0; build < builds; ++build) {
    const std::string prefix = build == 0 ? "" : "other_kvd_";
    Table& to_best = report.tables.emplace_back(
        compare_build(results, build, peers.size(), prefix + "ratio_to_best", report.results));
    to_best.title = fmt::format("{} against the best of {}", names[build], fmt::join(peers, ", "));
    to_best.note = "Each cell has its own best server.";
    Table& to_reference = report.tables.emplace_back(
        compare_build(results, build, 1, prefix + "ratio_to_reference", report.results));
    to_reference.title = fmt::format("{} against {}", names[build], peers.front());
  }
  report.tables.push_back(std::move(figures));
  report.results["reference"] = peers.front();
  if (peers.size() == 1) {
    report.notes.emplace_back("found no other Redis or Valkey; `./dev deps servers` installs them");
  }
  return report;
}

Report compare_patterns(const Context& context, const PatternOptions& options) {
  pin_this_process(context.cores.load);
  std::vector<ServerOptions> programs = kvd_builds(context, options.sustained);
  const auto builds = std::ssize(programs);
  std::ranges::move(find_peers(context, options.sustained), std::back_inserter(programs));
  std::vector<PatternResult> results;
  for (const std::string& name : options.patterns) {
    const auto all = measure_pattern(context, options, programs, name);
    results.push_back(
        {name, {all.begin(), all.begin() + builds}, {all.begin() + builds, all.end()}});
    print_progress(
        fmt::format("{}: kvd answers {:.0f} commands a second", name, all[0].per_second));
  }
  std::vector<std::string> names(programs.size());
  std::ranges::transform(programs, names.begin(), &ServerOptions::name);
  Report report = pattern_report(names, results);
  const RespLoad& load = options.sustained.load;
  report.results.update(Json{{"keys", options.keys},
                             {"requests", load.requests},
                             {"seconds", load.seconds},
                             {"pipeline", load.pipeline},
                             {"nodes", options.nodes},
                             {"rounds", options.rounds}});
  return report;
}

}  // namespace

Subcommand add_patterns(CLI::App& app) {
  auto options = std::make_shared<PatternOptions>();
  CLI::App* patterns = app.add_subcommand(
      "patterns", "Compares kvd with the best Redis or Valkey, in the patterns of applications.");
  patterns->add_option("--only", options->patterns, "Only these patterns")
      ->delimiter(',')
      ->check(CLI::IsMember(sustained_pattern_names()));
  add_sustained_options(patterns, options->sustained);
  patterns
      ->add_option("--checkpoints", options->sustained.min_checkpoints,
                   "Extend a run until the server has written so many checkpoints or log rewrites")
      ->capture_default_str();
  patterns->add_option("-k,--keys", options->keys, "Different keys, or members of one key")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 32))
      ->capture_default_str();
  patterns->add_option("--nodes", options->nodes, "Members of kvd; a primary and its replicas")
      ->check(CLI::Range(1, 9))
      ->capture_default_str();
  patterns->add_option("--rounds", options->rounds, "Runs of each server in a pattern")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return {patterns,
          [options](const Context& context) { return compare_patterns(context, *options); }};
}

}  // namespace starling::bench
