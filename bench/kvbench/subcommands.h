// The subcommands of kvbench other than `load`. Each one starts the servers that it needs.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/kvbench/report.h"
#include "bench/kvbench/resp_load.h"
#include "bench/kvbench/servers.h"
#include "bench/kvbench/workloads.h"

namespace CLI {
class App;
}

namespace starling::bench {

struct Context {
  Nursery& nursery;
  Cores cores;
  std::vector<std::string> kvd_flags;  // for every kvd

  [[nodiscard]] ServerOptions kvd(const std::string& name, std::optional<int> core,
                                  const std::string& join = {}) const;
  [[nodiscard]] ServerOptions redis(std::optional<int> core) const;
};

struct Subcommand {
  CLI::App* app = nullptr;
  std::function<Report(const Context&)> run;
};

Subcommand add_patterns(CLI::App& app);
Subcommand add_beyond_memory(CLI::App& app);
Subcommand add_counts(CLI::App& app);
Subcommand add_all(CLI::App& app);
Subcommand add_redis(CLI::App& app);
Subcommand add_converge(CLI::App& app);
Subcommand add_sets(CLI::App& app);
Subcommand add_memory(CLI::App& app);
Subcommand add_start(CLI::App& app);
Subcommand add_footprint(CLI::App& app);
Subcommand add_reconcile(CLI::App& app);
Subcommand add_leftovers(CLI::App& app);
Subcommand add_overload(CLI::App& app);
Subcommand add_slow_node(CLI::App& app);
Subcommand add_scale(CLI::App& app);
Subcommand add_cold(CLI::App& app);
Subcommand add_threads(CLI::App& app);
Subcommand add_strong(CLI::App& app);
Subcommand add_train(CLI::App& app);

// An option for the length of a run: from 0.1 seconds to a day.
void add_seconds(CLI::App* app, const std::string& name, double& seconds, const std::string& help);

// Checks of options. They return an error for people, or an empty text.
[[nodiscard]] std::string check_positive(const std::string& number);
[[nodiscard]] std::string check_not_negative(const std::string& number);

// Prints a progress line to standard error, because a run takes minutes.
void print_progress(const std::string& line);

// Throws Failure if the server has refused a command of this load.
void check_answered(const Server& server, const RespLoadReport& load);

// The CPU time of the server after a checkpoint and the work that follows from it.
[[nodiscard]] double cpu_us_when_quiet(const Server& server);

struct LoadCost {
  RespLoadReport sent;
  double cpu_us_per_op = 0;  // of the server
};

// Runs a load, and waits for the work that it causes later, such as a checkpoint. That work counts
// for this run and does not disturb the next one. Opening and closing connections does not count.
[[nodiscard]] LoadCost cost_of(const Server& server, const RespLoad& load, const NextCommand& next);

// Sends `count` commands as fast as the server takes them. Throws Failure for an error reply.
RespLoadReport fill(const Server& server, std::uint64_t count, const NextCommand& next);

// Starts a server, writes every key or member of the workload, and waits until it is quiet.
void start_with_data(Server& server, const Workload& workload);

}  // namespace starling::bench
