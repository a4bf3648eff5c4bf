// kvbench threads: how many more commands does a node serve with a thread for its sockets?
#include <memory>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/pairs.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

struct ThreadsOptions {
  unsigned threads = 1;
  std::uint64_t keys = 100'000;
  double seconds = 2;
  unsigned pairs = 3;
};

Trial per_second(const Server& server, const RespLoad& load, const Workload& workload) {
  return [&server, load, &workload](std::uint64_t seed) {
    const RespLoadReport sent = cost_of(server, load, workload.commands(seed)).sent;
    check_answered(server, sent);
    return sent.per_second();
  };
}

Report run_threads(const Context& context, const ThreadsOptions& options) {
  unpin_this_process(context.cores);
  const auto node = [&](const std::string& name, unsigned threads) {
    ServerOptions server = context.kvd(name, std::nullopt);
    server.flags.insert(server.flags.end(), {"--io-threads", std::to_string(threads)});
    return server;
  };
  Server plain(context.nursery, node("plain", 0));
  Server threaded(context.nursery, node("threaded", options.threads));
  const Workload data = workload_named("SET", {.keys = options.keys});
  start_with_data(plain, data);
  start_with_data(threaded, data);
  Report report{.title = "threads", .results = {{"threads", options.threads}}};
  Table table{.title = fmt::format("Commands a second with --io-threads {}", options.threads),
              .columns = {"", "without", "with", "ratio", "q1-q3"},
              .rows = {}};
  for (const char* command : {"SET", "GET"}) {
    const Workload workload = workload_named(command, {.keys = options.keys});
    for (const auto& [connections, pipeline] : {std::pair{1U, 1U}, {50U, 1U}, {50U, 16U}}) {
      const RespLoad load{
          .connections = connections, .pipeline = pipeline, .seconds = options.seconds};
      const Contrast gain = contrast_of(per_second(plain, load, workload),
                                        per_second(threaded, load, workload), options.pairs);
      const std::string name =
          fmt::format("{} P{}{}", command, pipeline, connections == 1 ? ", one client" : "");
      report.results["rows"].push_back({{"name", name},
                                        {"connections", connections},
                                        {"pipeline", pipeline},
                                        {"without_per_second", gain.base},
                                        {"with_per_second", gain.other},
                                        {"ratio", gain.ratio_of_means()}});
      table.rows.push_back({name, fmt::format("{:.0f}", gain.base),
                            fmt::format("{:.0f}", gain.other),
                            fmt::format("{:.2f}", gain.ratio_of_means()),
                            fmt::format("{:.2f}-{:.2f}", gain.ratio.q1, gain.ratio.q3)});
      print_progress(fmt::format("{}: {:.2f} times as many", name, gain.ratio_of_means()));
    }
  }
  report.tables.push_back(std::move(table));
  if (const std::size_t wanted = options.threads + 2; context.cores.all.size() < wanted) {
    report.notes.push_back(
        fmt::format("warning: the node and the load want {} cores together, and have {}", wanted,
                    context.cores.all.size()));
  }
  return report;
}

}  // namespace

Subcommand add_threads(CLI::App& app) {
  auto options = std::make_shared<ThreadsOptions>();
  CLI::App* threads =
      app.add_subcommand("threads", "Commands a second of a node with and without --io-threads.");
  threads->add_option("--io-threads", options->threads, "Threads for sockets")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  threads->add_option("-k,--keys", options->keys, "Different keys")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 32))
      ->capture_default_str();
  add_seconds(threads, "-s,--seconds", options->seconds, "Length of a run");
  threads->add_option("--pairs", options->pairs, "Pairs of runs, without and with the threads")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return {threads, [options](const Context& context) { return run_threads(context, *options); }};
}

}  // namespace starling::bench
