// kvbench overload: what do clients get from a node to which they send more than it can serve?
#include <algorithm>
#include <cctype>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

struct OverloadOptions {
  std::string command = "SET";
  unsigned clients = 50;
  double seconds = 5;
  double warm_up_seconds = 3;
  std::vector<double> loads{0.5, 1, 1.5, 2, 3};
};

const Workload& chosen_workload(const std::vector<Workload>& all, const std::string& name) {
  const auto same = [&](const Workload& workload) {
    return std::ranges::equal(workload.name, name, [](unsigned char a, unsigned char b) {
      return std::toupper(a) == std::toupper(b);
    });
  };
  const auto found = std::ranges::find_if(all, same);
  if (found == all.end()) {
    throw Failure("no workload '" + name + "'", "kvbench redis --help names them");
  }
  return *found;
}

struct OverloadRun {
  double load = 0;      // as a part of the capacity; 0: idle
  double capacity = 0;  // just before this run, because the speed of a machine may change
  double sent_per_second = 0;
  RespLoadReport report;

  [[nodiscard]] double goodput() const {
    return static_cast<double>(report.replies - report.errors) / report.seconds;
  }
  [[nodiscard]] double refused_percent() const {
    return 100.0 * static_cast<double>(report.errors) /
           static_cast<double>(std::max<std::uint64_t>(report.replies, 1));
  }
};

class OverloadMeasurement {
 public:
  OverloadMeasurement(const Context& context, const OverloadOptions& options)
      : options_(options),
        all_(workloads({.keys = 100'000})),
        workload_(chosen_workload(all_, options.command)),
        server_(context.nursery, context.kvd("kvd", context.cores.server)) {
    pin_this_process(context.cores.load);
    server_.start();
    fill(server_, workload_.preload_count, workload_.preload());
    server_.settle();
  }

  Report run() {
    runs_.push_back(measure(0));
    for (const double load : options_.loads) {
      runs_.push_back(measure(load));
    }
    return report();
  }

 private:
  // The throughput of clients that wait for their replies, sixteen commands at a time.
  double capacity() {
    const NextCommand next = workload_.commands(1);
    const double per_second =
        run_resp_load(server_.port(),
                      {.connections = options_.clients, .pipeline = 16, .seconds = 3}, next)
            .per_second();
    print_progress(fmt::format("capacity: {:.0f} commands per second", per_second));
    return per_second;
  }

  OverloadRun measure(double load) {
    server_.settle();
    const double max = capacity();
    const double rate = load > 0 ? load * max : std::min(1000.0, max / 100);
    server_.settle();
    const NextCommand next = workload_.commands(runs_.size() + 2);
    OverloadRun run{.load = load, .capacity = max, .sent_per_second = rate, .report = {}};
    run.report = run_resp_load(server_.port(),
                               {.connections = options_.clients,
                                .rate = rate,
                                .seconds = options_.warm_up_seconds + options_.seconds,
                                .warm_up_seconds = options_.warm_up_seconds},
                               next);
    print_progress(fmt::format("{:.0f} sent per second: {:.0f} served, p99 {} µs, {:.1f} % refused",
                               rate, run.goodput(), run.report.latency_us.quantile(0.99),
                               run.refused_percent()));
    return run;
  }

  [[nodiscard]] Report report() const {
    Report report{.title = "overload"};
    const OverloadRun& idle = runs_.front();
    Table table{.title = fmt::format("{} from {} clients that do not wait for replies",
                                     workload_.name, options_.clients),
                .columns = {"load", "sent per second", "served per second", "of the capacity",
                            "p50 µs", "p99 µs", "of the idle p99", "refused"},
                .rows = {}};
    Json list = Json::array();
    for (const OverloadRun& run : runs_) {
      const Histogram& latency = run.report.latency_us;
      const double of_capacity = run.goodput() / run.capacity;
      const double of_idle = p99_ratio(latency, idle.report.latency_us);
      table.rows.push_back(
          {run.load == 0 ? "idle" : fmt::format("{:g}", run.load),
           fmt::format("{:.0f}", run.sent_per_second), fmt::format("{:.0f}", run.goodput()),
           fmt::format("{:.0f} %", 100 * of_capacity), std::to_string(latency.quantile(0.5)),
           std::to_string(latency.quantile(0.99)), fmt::format("{:.1f}", of_idle),
           fmt::format("{:.1f} %", run.refused_percent())});
      list.push_back({{"load", run.load},
                      {"capacity", run.capacity},
                      {"sent_per_second", run.sent_per_second},
                      {"served_per_second", run.goodput()},
                      {"of_capacity", of_capacity},
                      {"of_idle_p99", of_idle},
                      {"refused_percent", run.refused_percent()},
                      {"first_error", run.report.first_error}});
      list.back().update(latency_json(latency));
    }
    table.note =
        "Load 1 is the capacity: the throughput of clients that wait, just before the run. "
        "Latencies are those of served commands, counted from when each was due.";
    report.results = {{"command", workload_.name}, {"runs", list}};
    report.tables.push_back(std::move(table));
    return report;
  }

  const OverloadOptions& options_;
  std::vector<Workload> all_;
  const Workload& workload_;
  Server server_;
  std::vector<OverloadRun> runs_;
};

}  // namespace

Subcommand add_overload(CLI::App& app) {
  auto options = std::make_shared<OverloadOptions>();
  CLI::App* overload = app.add_subcommand(
      "overload", "Goodput and latency of a node that gets more than it can serve.");
  overload->add_option("--command", options->command, "A workload of `kvbench redis`")
      ->capture_default_str();
  overload->add_option("-c,--clients", options->clients, "Connections")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  add_seconds(overload, "-s,--seconds", options->seconds, "Measured for each load");
  add_seconds(overload, "--warm-up", options->warm_up_seconds, "Seconds before that");
  overload->add_option("--loads", options->loads, "Loads, as parts of the node's capacity")
      ->delimiter(',')
      ->check(check_positive)
      ->capture_default_str();
  return {overload, [options](const Context& context) {
            return OverloadMeasurement(context, *options).run();
          }};
}

}  // namespace starling::bench
