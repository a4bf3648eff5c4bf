// kvbench measures a running node, or nodes that it starts. It prints the machine, commit and
// command, so that a result can be reproduced.
#include <algorithm>
#include <cstdio>
#include <exception>
#include <fstream>
#include <string>
#include <sys/vfs.h>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/load.h"
#include "bench/kvbench/report.h"
#include "bench/kvbench/servers.h"
#include "bench/kvbench/subcommands.h"

namespace {

using namespace starling::bench;

struct OutputOptions {
  std::string format = "table";
  std::string directory;  // for the HTML page; no page if empty
};

void add_format(CLI::App* app, OutputOptions& output) {
  app->add_option("-o,--output", output.format, "table, json or markdown")
      ->check(CLI::IsMember({"table", "json", "markdown"}))
      ->capture_default_str();
}

Report load_report(const LoadReport& load, const LoadOptions& options) {
  const Histogram& latency = load.latency_us;
  const double rate = load.seconds > 0 ? static_cast<double>(latency.count()) / load.seconds : 0;
  Report report{.title = "load"};
  report.results = {{"workload", options.workload}, {"requests", latency.count()},
                    {"errors", load.errors},        {"retries", load.retries},
                    {"seconds", load.seconds},      {"per_second", rate}};
  report.results.update(latency_json(latency));
  report.tables.push_back(
      {.title = "One node, native protocol",
       .columns = {"workload", "requests", "errors", "per second", "p50 µs", "p99 µs", "p99.9 µs",
                   "max µs"},
       .rows = {{options.workload, std::to_string(latency.count()), std::to_string(load.errors),
                 fmt::format("{:.0f}", rate), std::to_string(latency.quantile(0.5)),
                 std::to_string(latency.quantile(0.99)), std::to_string(latency.quantile(0.999)),
                 std::to_string(latency.max())}}});
  if (load.errors > 0) {
    report.notes.push_back(
        fmt::format("{} requests failed, the first with: {}", load.errors, load.first_error));
  }
  if (load.retries > 0) {
    report.notes.push_back(fmt::format(
        "{} requests were sent again: the node was busy, or a connection broke", load.retries));
  }
  if (load.signal != 0) {
    report.notes.push_back(fmt::format("a signal ended the load after {:.1f} s", load.seconds));
  }
  report.failed = load.errors > 0 || latency.count() == 0;
  return report;
}

// The first line of the file, as for kvctl.
std::string read_password(const std::string& file) {
  std::ifstream in(file);
  std::string line;
  if (!in || (!std::getline(in, line) && !in.eof())) {
    throw Failure("cannot read the password in " + file);
  }
  return line;
}

CLI::App* add_load(CLI::App& app, LoadOptions& options) {
  CLI::App* load = app.add_subcommand("load", "Runs one workload against one node.");
  load->add_option("-n,--node", options.node, "Client address of the node")
      ->check([](const std::string& node) { return node.empty() ? "name a node" : ""; })
      ->capture_default_str();
  load->add_option("-w,--workload", options.workload, "The command of each request")
      ->check(CLI::IsMember({"set", "get", "incr", "set-add", "hset"}))
      ->capture_default_str();
  load->add_option("-c,--clients", options.clients, "Connections")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  load->add_option("-P,--pipeline", options.pipeline, "Requests in flight on each connection")
      ->check(CLI::Range(1, 512))
      ->capture_default_str();
  add_seconds(load, "-s,--seconds", options.seconds, "Duration");
  load->add_option("-k,--keys", options.keys, "Different keys, elements or fields")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 40))
      ->capture_default_str();
  load->add_option("-d,--value-bytes", options.value_bytes, "Size of values")
      ->check(CLI::Range(0, 8 << 20))
      ->capture_default_str();
  load->add_option("-r,--rate", options.rate,
                   "Requests per second over all connections, latency counted from when each was "
                   "due (0: as fast as the node answers)")
      ->check(check_not_negative)
      ->capture_default_str();
  CLI::Option* ca =
      load->add_option("--tls-ca", options.tls_ca, "ca.crt of the cluster; turns TLS on");
  CLI::Option* certificate =
      load->add_option("--tls-cert", options.tls_certificate, "Client certificate, for mutual TLS");
  CLI::Option* key = load->add_option("--tls-key", options.tls_key, "Its key");
  certificate->needs(ca)->needs(key);
  key->needs(certificate);
  CLI::Option* user = load->add_option("--user", options.user, "Log in as this user");
  load->add_option_function<std::string>(
          "--password-file",
          [&options](const std::string& file) { options.password = read_password(file); },
          "File with the password in its first line")
      ->needs(user);
  load->add_option("--seed", options.seed, "Seed of the random keys")->capture_default_str();
  return load;
}

void add_common(CLI::App* app, OutputOptions& output, Places& places,
                std::vector<std::string>& kvd_flags) {
  add_format(app, output);
  app->add_option("--report", output.directory, "Also write a page with plots into this directory");
  app->add_option("--dir", places.directory, "Temporary data directory of the servers")
      ->capture_default_str();
  app->add_option("--kvd", places.kvd, "The kvd to measure; default: beside kvbench");
  app->add_option("--redis", places.redis, "The redis-server to compare with; default: in $PATH");
  app->add_option("--kvd-flag", kvd_flags, "Given to every kvd, as --kvd-flag=--memory=1GiB")
      ->allow_extra_args(false);
}

bool is_in_memory(const std::string& directory) {
  constexpr auto tmpfs = 0x01021994;
  struct statfs system{};
  return ::statfs(directory.c_str(), &system) == 0 && system.f_type == tmpfs;
}

int finish(const Report& report, const std::string& command, const OutputOptions& output) {
  if (output.format == "json") {
    print_json(report, command);
  } else if (output.format == "markdown") {
    print_markdown(report, command);
  } else {
    print_text(report, command);
  }
  if (!output.directory.empty()) {
    fmt::print(stderr, "wrote {}\n", write_html(report, command, output.directory).string());
  }
  return report.failed ? 1 : 0;
}

// A failure may only say that a connection broke. Adds the servers that have ended.
Report run_subcommand(const Subcommand& subcommand, const Context& context) {
  try {
    return subcommand.run(context);
  } catch (const Failure& failure) {
    const std::string& ended = context.nursery.failed_servers();
    if (ended.empty()) {
      throw;
    }
    throw Failure(std::string(failure.what()) + ": " + ended, failure.advice());
  }
}

int run(int argc, char** argv) {
  CLI::App app{
      "kvbench measures Starling: `load` uses a running node, other subcommands start theirs."};
  app.require_subcommand(0, 1);  // none is an error, too; see below
  app.set_version_flag("--version", "kvbench " + version());
  app.set_help_all_flag("--help-all", "Print the help of all subcommands");
  OutputOptions output;
  Places places;
  std::vector<std::string> kvd_flags;
  LoadOptions load_options;
  CLI::App* load = add_load(app, load_options);
  add_format(load, output);
  const std::vector<Subcommand> subcommands{
      add_patterns(app), add_beyond_memory(app), add_counts(app),    add_all(app),
      add_redis(app),    add_converge(app),      add_sets(app),      add_memory(app),
      add_start(app),    add_footprint(app),     add_reconcile(app), add_leftovers(app),
      add_overload(app), add_slow_node(app),     add_scale(app),     add_cold(app),
      add_threads(app),  add_strong(app),        add_train(app)};
  for (const Subcommand& subcommand : subcommands) {
    add_common(subcommand.app, output, places, kvd_flags);
  }
  try {
    app.parse(argc, argv);
    if (app.get_subcommands().empty()) {
      throw CLI::RequiredError("A subcommand");
    }
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  std::string command;
  for (int i = 0; i < argc; ++i) {
    command += (i == 0 ? "" : " ") + std::string(argv[i]);
  }
  if (load->parsed()) {
    const LoadReport result = run_load(load_options);
    const int code = finish(load_report(result, load_options), command, output);
    return result.signal == 0 ? code : 128 + result.signal;
  }
  if (!output.directory.empty()) {
    check_directory(output.directory);
  }
  Nursery nursery(places);
  clear_on_signals(nursery);
  const Context context{.nursery = nursery, .cores = two_cores(), .kvd_flags = kvd_flags};
  const auto chosen = std::ranges::find_if(
      subcommands, [](const Subcommand& subcommand) { return subcommand.app->parsed(); });
  Report report = run_subcommand(*chosen, context);
  if (is_in_memory(places.directory)) {
    report.notes.push_back("warning: " + places.directory +
                           " is in memory, where a sync costs nothing; name a disk with --dir");
  }
  return finish(report, command, output);
}

}  // namespace

int main(int argc, char** argv) {
  try {
    return run(argc, argv);
  } catch (const Failure& failure) {
    fmt::print(stderr, "kvbench: {}\n", failure.what());
    if (!failure.advice().empty()) {
      fmt::print(stderr, "  {}\n", failure.advice());
    }
  } catch (const std::exception& error) {
    fmt::print(stderr, "kvbench: {}\n", error.what());
  }
  return 1;
}
