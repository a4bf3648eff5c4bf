// kvbench beyond-memory: what do strings cost that do not fit into --memory? Kvrocks gets about the
// resident size of kvd, and Valkey has all data in memory. The files stay in the page cache.
#include <algorithm>
#include <array>
#include <cmath>
#include <memory>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/sustained_load.h"

namespace starling::bench {
namespace {

constexpr std::size_t beyond_value_bytes = 100;
constexpr std::size_t beyond_key_bytes = 16;  // as in the workload SET

struct BeyondMemoryOptions {
  SustainedOptions sustained;
  std::uint64_t memory_mib = 96;
  std::vector<double> multiples{1.2, 5};
};

struct KeyAccess {
  const char* name;
  bool is_zipf;
  unsigned writes_of_four;
};
// Reads come first, because writes leave compactions behind.
constexpr std::array key_accesses{
    KeyAccess{"GET, uniform", false, 0}, KeyAccess{"GET, Zipf", true, 0},
    KeyAccess{"1 SET to 3 GETs, uniform", false, 1}, KeyAccess{"1 SET to 3 GETs, Zipf", true, 1}};
using FiguresByAccess = std::array<Figures, key_accesses.size()>;

// Draws rank r with a probability near r^-0.99, by inverting the integral of that function. The
// ranks are then scattered over the keys, so that hot keys do not share blocks.
std::uint64_t zipf_key(Random& random, std::uint64_t keys) {
  constexpr double power = 1 - 0.99;
  constexpr std::uint64_t prime = 2'654'435'761;
  const double low = std::pow(0.5, power);
  const double high = std::pow(static_cast<double>(keys) + 0.5, power);
  const double share = std::ldexp(static_cast<double>(random.next() >> 11U), -53);
  const double rank = std::round(std::pow(low + share * (high - low), 1 / power));
  return static_cast<std::uint64_t>(rank) * prime % keys;
}

NextCommand access_commands(const KeyAccess& access, std::uint64_t keys) {
  return [=, values = Values(beyond_value_bytes), random = Random(1),
          key = std::string()](std::string& out) mutable {
    key.clear();
    append_numbered(key, "key:", access.is_zipf ? zipf_key(random, keys) : random.below(keys), 12);
    const bool writes = random.below(4) < access.writes_of_four;
    append_head(out, writes ? 3 : 2);
    append_word(out, writes ? "SET" : "GET");
    append_word(out, key);
    if (writes) {
      append_word(out, values.any(random));
    }
  };
}

FiguresByAccess measure_accesses(const Context& context, const SustainedOptions& options,
                                 const ServerOptions& program, std::uint64_t keys) {
  Cluster cluster(context, 1, program);
  const Workload set = workload_named("SET", {.keys = keys, .value_bytes = beyond_value_bytes});
  fill(cluster.first(), set.preload_count, set.preload());
  cluster.converge();
  FiguresByAccess figures;
  for (std::size_t i = 0; i < key_accesses.size(); ++i) {
    figures.at(i) = measure_sustained(cluster, options, access_commands(key_accesses.at(i), keys));
  }
  print_progress(fmt::format("{} keys: {} is measured", keys, program.name));
  return figures;
}

// Besides its block cache, Kvrocks needs about 50 MiB with these settings.
ServerOptions kvrocks_of_size(ServerOptions kvrocks, double resident_bytes) {
  const double cache_mib = std::max(resident_bytes / (1 << 20) - 50, 8.0);
  kvrocks.flags = {"--workers", "1", "--rocksdb.write_buffer_size", "16"};
  kvrocks.flags.insert(kvrocks.flags.end(),
                       {"--rocksdb.block_cache_size", fmt::format("{:.0f}", cache_mib)});
  return kvrocks;
}

ServerOptions newest_installed(const Context& context, const SustainedOptions& options,
                               const std::string& program) {
  const auto found = installed_servers(context, options, program);
  if (found.empty()) {
    throw Failure("found no " + program, "`./dev deps servers` installs it; or give --servers");
  }
  return found.back();
}

Report compare_beyond_memory(const Context& context, const BeyondMemoryOptions& options) {
  pin_this_process(context.cores.load);
  const ServerOptions kvrocks = newest_installed(context, options.sustained, "kvrocks");
  const ServerOptions valkey = newest_installed(context, options.sustained, "valkey-server");
  Report report{.title = "beyond-memory", .results = {{"memory_mib", options.memory_mib}}};
  Table ratios{.title = fmt::format("kvd --memory {}M against {}, and {} with all data in memory",
                                    options.memory_mib, kvrocks.name, valkey.name),
               .columns = {"data, commands, build", "times the throughput of Kvrocks", "its CPU",
                           "its p99", "its memory", "times the throughput of Valkey", "its memory"},
               .rows = {}};
  Table figures = figures_table("data, commands, server");
  for (const double multiple : options.multiples) {
    const auto keys =
        static_cast<std::uint64_t>(multiple * static_cast<double>(options.memory_mib << 20U) /
                                   (beyond_key_bytes + beyond_value_bytes));
    std::vector<std::pair<std::string, FiguresByAccess>> servers;
    const auto measure = [&](const ServerOptions& program) {
      return servers
          .emplace_back(program.name, measure_accesses(context, options.sustained, program, keys))
          .second;
    };
    for (ServerOptions build : kvd_builds(context, options.sustained)) {
      build.flags.push_back(fmt::format("--memory={}M", options.memory_mib));
      measure(build);
    }
    const std::size_t builds = servers.size();
    const FiguresByAccess on_disk =
        measure(kvrocks_of_size(kvrocks, servers.front().second.front().resident_bytes));
    const FiguresByAccess in_memory = measure(valkey);
    for (std::size_t access = 0; access < key_accesses.size(); ++access) {
      Json run = {{"multiple", multiple}, {"keys", keys}, {"name", key_accesses.at(access).name}};
      for (std::size_t i = 0; i < servers.size(); ++i) {
        const Figures& own = servers[i].second.at(access);
        const std::string label = fmt::format("{} times, {}, {}", multiple,
                                              key_accesses.at(access).name, servers[i].first);
        const auto times = [&](const FiguresByAccess& peer, double Figures::* figure) {
          return fmt::format("{:.2f}", own.*figure / peer.at(access).*figure);
        };
        run["servers"][servers[i].first] = own.json();
        figures.rows.push_back(figures_row(label, own));
        if (i < builds) {
          ratios.rows.push_back(
              {label, times(on_disk, &Figures::per_second), times(on_disk, &Figures::cpu_us_per_op),
               times(on_disk, &Figures::p99_us), times(on_disk, &Figures::resident_bytes),
               times(in_memory, &Figures::per_second), times(in_memory, &Figures::resident_bytes)});
        }
      }
      report.results["runs"].push_back(std::move(run));
    }
  }
  report.tables = {ratios, figures};
  return report;
}

}  // namespace

Subcommand add_beyond_memory(CLI::App& app) {
  auto options = std::make_shared<BeyondMemoryOptions>();
  CLI::App* beyond =
      app.add_subcommand("beyond-memory", "Compares kvd with Kvrocks, with more data than memory.");
  add_sustained_options(beyond, options->sustained);
  beyond->add_option("--memory", options->memory_mib, "Of kvd, in MiB")
      ->check(CLI::Range(32, 1 << 20))
      ->capture_default_str();
  beyond
      ->add_option("--data", options->multiples,
                   "Bytes of keys and values, as multiples of --memory")
      ->delimiter(',')
      ->check(CLI::Range(0.001, 100.0))
      ->capture_default_str();
  return {beyond,
          [options](const Context& context) { return compare_beyond_memory(context, *options); }};
}

}  // namespace starling::bench
