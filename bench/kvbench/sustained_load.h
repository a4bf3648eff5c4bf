// Measures servers as users run them: under a load that lasts, with default settings. Nothing is
// forced, so checkpoints, compactions and log rewrites count as they come.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "bench/kvbench/cluster.h"

namespace starling::bench {

struct SustainedOptions {
  RespLoad load{.pipeline = 16, .seconds = 8};
  double warm_up_seconds = 2;
  // A timed run goes on until the server has written this many checkpoints or log rewrites.
  unsigned min_checkpoints = 0;
  std::string servers;    // the directory of further servers; empty: ../servers
  std::string other_kvd;  // a second build to measure; empty: none
};
void add_sustained_options(CLI::App* app, SustainedOptions& options);

// CPU time and memory are sums over all nodes.
struct Figures {
  double seconds = 0;
  double per_second = 0;
  double cpu_us_per_op = 0;
  double p99_us = 0;
  double resident_bytes = 0;  // the mean during the run
  double peak_resident_bytes = 0;
  double checkpoints = 0;  // of the first node; for Redis, its log rewrites

  void add(const Figures& run, double weight);
  [[nodiscard]] Json json() const;
};

// Sends the load to the first node. The run ends when all nodes have its writes.
[[nodiscard]] Figures measure_sustained(Cluster& cluster, const SustainedOptions& options,
                                        const NextCommand& next);

// The build of --kvd, and that of --other-kvd.
[[nodiscard]] std::vector<ServerOptions> kvd_builds(const Context& context,
                                                    const SustainedOptions& options);
// Each installed `program`, such as "valkey-server", with the name of its product and its version.
[[nodiscard]] std::vector<ServerOptions> installed_servers(const Context& context,
                                                           const SustainedOptions& options,
                                                           const std::string& program);
// Names a server by its own answer, such as "Valkey 9.1.0".
[[nodiscard]] ServerOptions with_product_name(const Context& context, ServerOptions options);

// The columns of `figures_row`, after one for the label.
[[nodiscard]] Table figures_table(const std::string& label);
[[nodiscard]] std::vector<std::string> figures_row(const std::string& label,
                                                   const Figures& figures);

}  // namespace starling::bench
