#include "bench/kvbench/subcommands.h"

#include <cstdio>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/failure.h"

namespace starling::bench {

ServerOptions Context::kvd(const std::string& name, std::optional<int> core,
                           const std::string& join) const {
  return {.kind = ServerKind::kvd, .name = name, .core = core, .join = join, .flags = kvd_flags};
}

ServerOptions Context::redis(std::optional<int> core) const {
  return {.kind = ServerKind::redis, .name = "redis", .core = core};
}

void add_seconds(CLI::App* app, const std::string& name, double& seconds, const std::string& help) {
  app->add_option(name, seconds, help)
      ->check(check_positive)
      ->check(CLI::Range(0.1, 86'400.0))
      ->capture_default_str();
}

std::string check_positive(const std::string& number) {
  double value = 0;
  return CLI::detail::lexical_cast(number, value) && value > 0
             ? std::string()
             : number + " is not a number above 0";
}

std::string check_not_negative(const std::string& number) {
  double value = 0;
  return CLI::detail::lexical_cast(number, value) && value >= 0
             ? std::string()
             : number + " is not a number from 0 on";
}

void print_progress(const std::string& line) {
  fmt::print(stderr, "{}\n", line);
  std::fflush(stderr);
}

void check_answered(const Server& server, const RespLoadReport& load) {
  if (load.errors > 0) {
    throw Failure(fmt::format("{} refused {} of {} commands, the first with: {}",
                              server.options().name, load.errors, load.replies, load.first_error));
  }
}

double cpu_us_when_quiet(const Server& server) {
  server.checkpoint();
  server.settle();
  return server.cpu_us();
}

LoadCost cost_of(const Server& server, const RespLoad& load, const NextCommand& next) {
  double before = 0;
  double after = 0;
  RespLoadReport sent = run_resp_load(server.port(), load, next,
                                      {.connected = [&] { before = cpu_us_when_quiet(server); },
                                       .answered = [&] { after = cpu_us_when_quiet(server); }});
  const auto replies = static_cast<double>(std::max<std::uint64_t>(sent.replies, 1));
  return {std::move(sent), (after - before) / replies};
}

RespLoadReport fill(const Server& server, std::uint64_t count, const NextCommand& next) {
  if (count == 0) {
    return {};
  }
  RespLoadReport report =
      run_resp_load(server.port(), {.connections = 4, .pipeline = 64, .requests = count}, next);
  check_answered(server, report);
  return report;
}

void start_with_data(Server& server, const Workload& workload) {
  server.start();
  fill(server, workload.preload_count, workload.preload());
  server.settle();
}

}  // namespace starling::bench
