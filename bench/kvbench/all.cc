// kvbench all: does Starling meet its targets for speed and memory? Runs the subcommands that
// measure them, and gives no figures if other programs used the machine meanwhile.
#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <iterator>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/machine_load.h"
#include "bench/kvbench/subcommands.h"

namespace starling::bench {
namespace {

struct AllOptions {
  double max_busy_percent = 5;
  bool is_trial = false;
};

// A figure and its bound.
struct Target {
  std::string name;
  double value = 0;
  double bound = 0;
  enum class Is : std::uint8_t { at_least, at_most } is = Is::at_most;

  [[nodiscard]] bool is_met() const { return is == Is::at_least ? value >= bound : value <= bound; }
};
using Targets = std::vector<Target>;

Targets speed_targets(const Json& results) {
  constexpr std::array<std::string_view, 4> fastest{"SET", "GET", "HSET", "ZADD"};
  Targets targets;
  for (const Json& cell : results.at("cells")) {
    const std::string workload = cell.at("workload");
    const unsigned pipeline = cell.at("pipeline");
    const bool is_fastest = std::ranges::find(fastest, workload) != fastest.end();
    const double bound_of_pipelines = is_fastest ? 1.5 : 1.2;
    targets.push_back({.name = fmt::format("{} -P {}: CPU of Redis to kvd", workload, pipeline),
                       .value = cell.at("ratio").at("cpu").at("of_means"),
                       .bound = pipeline == 1 ? 1.1 : bound_of_pipelines,
                       .is = Target::Is::at_least});
  }
  return targets;
}

Targets replication_targets(const Json& results) {
  return {{.name = "SET: CPU with two peers to CPU alone",
           .value = results.at("cpu").at("ratio").at("of_means"),
           .bound = 1.2},
          {.name = "SET -P 16: CPU with two peers to CPU alone",
           .value = results.at("cpu").at("pipelined").at("ratio").at("of_means"),
           .bound = 1.2},
          {.name = "visible on another node at half load: p99, ms",
           .value = results.at("visible").at("loaded").at("p99_us").get<double>() / 1000,
           .bound = 10},
          {.name = "the same with pipelines",
           .value = results.at("visible").at("pipelined").at("p99_us").get<double>() / 1000,
           .bound = 10},
          {.name = "the same while checkpoints run",
           .value = results.at("visible").at("checkpoints").at("p99_us").get<double>() / 1000,
           .bound = 20}};
}

Targets memory_targets(const Json& results) {
  Targets targets;
  for (const Json& measured : results.at("types")) {
    const std::string type = measured.at("type");
    targets.push_back({.name = type + ": memory of kvd to Redis",
                       .value = measured.at("resident_ratio"),
                       .bound = type.starts_with("string") ? 1.15 : 1.3});
    targets.push_back({.name = type + ": disk of kvd to Redis",
                       .value = measured.at("disk_ratio"),
                       .bound = 1.2});
  }
  return targets;
}

// If Redis needs more CPU with more keys, too, the caches of the processor explain that part.
Targets scale_targets(const Json& results) {
  Targets targets;
  for (const Json& row : results.at("rows")) {
    const double of_redis = row.contains("redis") ? row["redis"].at("ratio").get<double>() : 1;
    targets.push_back({.name = row.at("name").get<std::string>() + ": growth of CPU",
                       .value = row.at("kvd").at("ratio"),
                       .bound = std::round(115 * std::max(of_redis, 1.0)) / 100});
  }
  return targets;
}

Targets cold_targets(const Json& results) {
  const Json& writes = results.at("writes");
  return {{.name = "beyond memory: writes of kvd to RocksDB",
           .value = writes.at("ratio"),
           .bound = 1,
           .is = Target::Is::at_least},
          {.name = "beyond memory: longest stall, ms",
           .value = writes.at("others").at("max_us").get<double>() / 1000,
           .bound = 50},
          {.name = "new member: time to a copy of the files",
           .value = results.at("new_member").at("ratio"),
           .bound = 2}};
}

Targets threads_targets(const Json& results) {
  Targets targets;
  for (const Json& row : results.at("rows")) {
    if (row.at("connections") > 1) {
      targets.push_back(
          {.name = row.at("name").get<std::string>() + ": with an I/O thread to without",
           .value = row.at("ratio"),
           .bound = row.at("pipeline") == 1 ? 1.6 : 1,
           .is = Target::Is::at_least});
    }
  }
  return targets;
}

// A subcommand with its arguments, and the targets that its results answer.
struct Part {
  Subcommand (*add)(CLI::App&);
  const char* arguments;
  const char* trial_arguments;
  Targets (*targets)(const Json& results);
};

constexpr std::array parts{
    Part{add_redis,
         "--commands SET,GET,INCR,SADD,SADD-many,HSET,ZADD,EVALSHA,XADD,LPUSH,LPOP,LRANGE "
         "-P 1,16,64 -s 2 --pairs 3",
         "--commands SET,INCR -P 1,16 -n 200 -k 100 -c 5 --pairs 1", speed_targets},
    Part{add_converge, "--parts visible,cpu --compare -s 4",
         "--parts visible,cpu --compare --samples 20 --load-rate 100 --cpu-rate 200 -s 0.2 "
         "--pairs 1 -k 100",
         replication_targets},
    Part{add_memory, "-k 1000000", "-k 1000 --idle 0", memory_targets},
    Part{add_scale, "", "--commands SET -k 100 -c 60 --members 4 -s 0.1 --pairs 1", scale_targets},
    Part{add_cold, "", "-k 1000", cold_targets},
    Part{add_threads, "", "-k 100 -s 0.1 --pairs 1", threads_targets}};

// Throws Failure if the load of other programs is too high.
void check_quiet(double percent, const AllOptions& options, const std::string& when) {
  if (percent > options.max_busy_percent) {
    throw Failure(
        fmt::format("the machine was busy {}: other programs and machines used {:.0f} % of its "
                    "processors, so there are no figures",
                    when, percent),
        fmt::format("stop them and run it again; --most-busy allows more than {} %",
                    options.max_busy_percent));
  }
}

void add_targets(const Targets& targets, Report& report) {
  Table table{.title = "Targets", .columns = {"", "measured", "target", "met"}, .rows = {}};
  for (const Target& target : targets) {
    const bool is_least = target.is == Target::Is::at_least;
    table.rows.push_back({target.name, fmt::format("{:.2f}", target.value),
                          fmt::format("at {} {}", is_least ? "least" : "most", target.bound),
                          target.is_met() ? "yes" : "no"});
    report.results["targets"].push_back({{"name", target.name},
                                         {"value", target.value},
                                         {is_least ? "at_least" : "at_most", target.bound},
                                         {"met", target.is_met()}});
  }
  table.note = fmt::format("{} of {} are met.", std::ranges::count_if(targets, &Target::is_met),
                           targets.size());
  report.tables.insert(report.tables.begin(), std::move(table));
}

void add_part(Report part, Report& report) {
  report.results[part.title] = std::move(part.results);
  std::ranges::move(part.tables, std::back_inserter(report.tables));
  std::ranges::move(part.bars, std::back_inserter(report.bars));
  std::ranges::move(part.notes, std::back_inserter(report.notes));
  report.failed = report.failed || part.failed;
}

// The results of a part, and the load of other programs meanwhile.
struct PartRun {
  Report report;
  double busy_percent = 0;
};

// One disturbance must not cost the figures of all parts, so its part runs once more.
PartRun run_part(const Part& part, const Context& context, const AllOptions& options) {
  CLI::App app;
  const Subcommand subcommand = part.add(app);
  const std::string name = subcommand.app->get_name();
  const std::string command =
      name + " " + (options.is_trial ? part.trial_arguments : part.arguments);
  app.parse(command);
  const auto attempt = [&] {
    print_progress("kvbench " + command);
    const LoadMeter meter;
    return PartRun{subcommand.run(context), meter.foreign_percent()};
  };
  PartRun run = attempt();
  if (run.busy_percent > options.max_busy_percent) {
    print_progress(fmt::format("other programs used {:.0f} % of the processors, so `{}` runs again",
                               run.busy_percent, name));
    run = attempt();
  }
  check_quiet(run.busy_percent, options, "during both runs of `" + name + "`");
  return run;
}

Report run_all(const Context& context, const AllOptions& options) {
  const LoadMeter before;
  std::this_thread::sleep_for(std::chrono::seconds(1));
  check_quiet(before.foreign_percent(), options, "at the start");
  Report report{.title = "all"};
  Targets targets;
  double busy_percent = 0;
  std::vector<std::string> loads;
  for (const Part& part : parts) {
    PartRun run = run_part(part, context, options);
    busy_percent = std::max(busy_percent, run.busy_percent);
    loads.push_back(fmt::format("{} {:.1f} %", run.report.title, run.busy_percent));
    std::ranges::move(part.targets(run.report.results), std::back_inserter(targets));
    add_part(std::move(run.report), report);
  }
  add_targets(targets, report);
  report.results["busy_percent"] = busy_percent;
  report.notes.push_back(fmt::format("The load of other programs and machines in each part: {}.",
                                     fmt::join(loads, ", ")));
  if (options.is_trial) {
    report.notes.emplace_back("warning: the runs of a trial are too short for true figures");
  }
  return report;
}

}  // namespace

Subcommand add_all(CLI::App& app) {
  auto options = std::make_shared<AllOptions>();
  CLI::App* all = app.add_subcommand("all",
                                     "Speed, replication, memory and scale against their targets, "
                                     "on a quiet machine: 50 minutes.");
  all->add_option("--most-busy", options->max_busy_percent,
                  "Give no figures if other programs use more percent of all processors")
      ->check(CLI::Range(0.0, 100.0))
      ->capture_default_str();
  all->add_flag("--trial", options->is_trial, "Very short runs, to see whether the command works");
  return {all, [options](const Context& context) { return run_all(context, *options); }};
}

}  // namespace starling::bench
