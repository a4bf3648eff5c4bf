#include "bench/kvbench/sustained_load.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <set>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/statistics.h"

namespace starling::bench {
namespace {

// A run that waits for checkpoints ends after this multiple of its time.
constexpr double max_extension = 8;

double sum_over_nodes(const Cluster& cluster, const auto& figure) {
  double sum = 0;
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    sum += static_cast<double>(std::invoke(figure, cluster.node(i)));
  }
  return sum;
}

double checkpoints_of_first_node(Cluster& cluster) {
  const bool is_kvd = cluster.first().options().kind == ServerKind::kvd;
  return std::stod(
      server_info(cluster.connection(0), is_kvd ? "rdb_saves" : "aof_rewrites").value_or("0"));
}

}  // namespace

void add_sustained_options(CLI::App* app, SustainedOptions& options) {
  add_seconds(app, "-s,--seconds", options.load.seconds, "Length of a run");
  app->add_option("--warm-up", options.warm_up_seconds, "Seconds of load before a run")
      ->check(check_not_negative)
      ->capture_default_str();
  app->add_option("-n,--requests", options.load.requests,
                  "Commands of a run, instead of --seconds and --warm-up")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 32));
  app->add_option("-P,--pipeline", options.load.pipeline, "Commands that a client sends at once")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  app->add_option("--servers", options.servers,
                  "Has further servers as */bin/redis-server, */bin/valkey-server or "
                  "*/bin/kvrocks; default: ../servers, from the directory of kvbench")
      ->check(CLI::ExistingDirectory);
  app->add_option("--other-kvd", options.other_kvd,
                  "A second kvd to measure, such as build-optimized/bin/kvd")
      ->check(CLI::ExistingFile);
}

void Figures::add(const Figures& run, double weight) {
  for (const auto mean : {&Figures::seconds, &Figures::per_second, &Figures::cpu_us_per_op,
                          &Figures::p99_us, &Figures::resident_bytes, &Figures::checkpoints}) {
    this->*mean += run.*mean * weight;
  }
  peak_resident_bytes = std::max(peak_resident_bytes, run.peak_resident_bytes);
}

Json Figures::json() const {
  return {{"seconds", seconds},
          {"per_second", per_second},
          {"cpu_us_per_op", cpu_us_per_op},
          {"p99_us", p99_us},
          {"resident_bytes", resident_bytes},
          {"peak_resident_bytes", peak_resident_bytes},
          {"checkpoints", checkpoints}};
}

Figures measure_sustained(Cluster& cluster, const SustainedOptions& options,
                          const NextCommand& next) {
  const auto send = [&](const RespLoad& load) {
    RespLoadReport sent = run_resp_load(cluster.first().port(), load, next);
    check_answered(cluster.first(), sent);
    cluster.await_writes();
    return sent;
  };
  if (options.load.requests == 0 && options.warm_up_seconds > 0) {
    send({.pipeline = options.load.pipeline, .seconds = options.warm_up_seconds});
  }
  const double checkpoints_before = checkpoints_of_first_node(cluster);
  const double cpu_us_before = sum_over_nodes(cluster, &Server::cpu_us);
  const auto checkpoints = [&] { return checkpoints_of_first_node(cluster) - checkpoints_before; };
  auto run = std::async(std::launch::async, [&] {
    RespLoadReport total = send(options.load);
    while (options.load.requests == 0 && checkpoints() < options.min_checkpoints &&
           total.seconds < max_extension * options.load.seconds) {
      const RespLoadReport more =
          send({.pipeline = options.load.pipeline, .seconds = options.load.seconds / 4});
      total.replies += more.replies;
      total.seconds += more.seconds;
      total.latency_us.merge(more.latency_us);
    }
    return total;
  });
  std::vector<double> resident;
  do {
    resident.push_back(sum_over_nodes(cluster, &Server::resident_bytes));
  } while (run.wait_for(std::chrono::milliseconds(250)) != std::future_status::ready);
  const RespLoadReport sent = run.get();
  const double cpu_us = sum_over_nodes(cluster, &Server::cpu_us) - cpu_us_before;
  return {.seconds = sent.seconds,
          .per_second = sent.per_second(),
          .cpu_us_per_op = cpu_us / static_cast<double>(sent.replies),
          .p99_us = static_cast<double>(sent.latency_us.quantile(0.99)),
          .resident_bytes = mean_of(resident),
          .peak_resident_bytes = std::ranges::max(resident),
          .checkpoints = checkpoints()};
}

std::vector<ServerOptions> kvd_builds(const Context& context, const SustainedOptions& options) {
  std::vector builds{context.kvd("kvd", context.cores.server)};
  if (!options.other_kvd.empty()) {
    builds.push_back(context.kvd("other kvd", context.cores.server));
    builds.back().command = {std::filesystem::absolute(options.other_kvd)};
  }
  return builds;
}

std::vector<ServerOptions> installed_servers(const Context& context,
                                             const SustainedOptions& options,
                                             const std::string& program) {
  const std::filesystem::path directory =
      options.servers.empty()
          ? std::filesystem::read_symlink("/proc/self/exe").parent_path() / "../servers"
          : std::filesystem::absolute(options.servers);
  std::set<std::string> paths;
  std::error_code missing;
  for (const auto& folder : std::filesystem::directory_iterator(directory, missing)) {
    if (std::filesystem::exists(folder.path() / "bin" / program, missing)) {
      paths.insert(folder.path() / "bin" / program);
    }
  }
  std::vector<ServerOptions> servers;
  servers.reserve(paths.size());
  for (const std::string& path : paths) {
    servers.push_back(with_product_name(
        context, {.kind = program == "kvrocks" ? ServerKind::kvrocks : ServerKind::redis,
                  .name = program,
                  .core = context.cores.server,
                  .command = {path}}));
  }
  return servers;
}

// Valkey and Kvrocks also report the version of Redis that they imitate.
ServerOptions with_product_name(const Context& context, ServerOptions options) {
  Server server(context.nursery, options);
  server.start();
  RespConnection connection = RespConnection::open(server.port());
  for (const auto& [product, field] :
       {std::pair{"Kvrocks ", "kvrocks_version"}, std::pair{"Valkey ", "valkey_version"},
        std::pair{"Redis ", "redis_version"}}) {
    if (const auto version = server_info(connection, field)) {
      options.name = product + *version;
      break;
    }
  }
  return options;
}

Table figures_table(const std::string& label) {
  return {.title = "Each server",
          .columns = {label, "seconds", "per second", "CPU µs/op", "p99 ms", "mean RSS MB",
                      "peak RSS MB", "checkpoints or rewrites"},
          .rows = {}};
}

std::vector<std::string> figures_row(const std::string& label, const Figures& figures) {
  return {label,
          fmt::format("{:.0f}", figures.seconds),
          fmt::format("{:.0f}", figures.per_second),
          fmt::format("{:.2f}", figures.cpu_us_per_op),
          fmt::format("{:.1f}", figures.p99_us / 1e3),
          fmt::format("{:.0f}", figures.resident_bytes / 1e6),
          fmt::format("{:.0f}", figures.peak_resident_bytes / 1e6),
          fmt::format("{:.0f}", figures.checkpoints)};
}

}  // namespace starling::bench
