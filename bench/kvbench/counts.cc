// kvbench counts: how many rows, log bytes and instructions does a command of each pattern cost?
// Other programs on the machine do not move these counts, so a test can compare them with a budget.
#include <array>
#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/application_workloads.h"
#include "bench/kvbench/cold_counts.h"
#include "bench/kvbench/failure.h"
#include "bench/kvbench/resp.h"
#include "bench/kvbench/subcommands.h"

namespace starling::bench {
namespace {

struct CountOptions {
  std::vector<std::string> patterns = pattern_names();
  std::uint64_t keys = 2000;
  std::uint64_t requests = 2400;
  std::string budget;
  std::string write_budget;
  std::string profiles;
};

// A count may reach budget * factor + slack.
struct Tolerance {
  const char* count;
  double factor;
  double slack;
};
// Libraries choose their code by the processor, and compilers differ.
constexpr std::array tolerances{Tolerance{"rows", 1.02, 0.01}, Tolerance{"log_bytes", 1.02, 1},
                                Tolerance{"instructions", 1.15, 300},
                                Tolerance{"dirty_key_bytes", 1.03, 2},
                                Tolerance{"clean_key_bytes", 1.03, 2}};

// A kvd under callgrind. Compactions do not count, because RocksDB decides when they run. Nor does
// the search for the next deadline, which skips deleted rows until a compaction has run. Nor do the
// return of freed memory, and INFO, which polls for the end of a checkpoint.
class ProfiledNode {
 public:
  explicit ProfiledNode(const Context& context)
      : nursery_(context.nursery),
        directory_(nursery_.new_directory("callgrind")),
        pipes_flag_("--vgdb-prefix=" + (directory_ / "vgdb").string()),
        server_(nursery_, options(context)) {
    server_.start();
  }

  [[nodiscard]] const Server& server() const { return server_; }
  void zero() const { tell_callgrind("zero"); }
  // Returns the file with the profile since `zero`.
  std::filesystem::path dump() {
    tell_callgrind("dump");
    return directory_ / fmt::format("out.{}", ++dumps_);
  }

 private:
  [[nodiscard]] ServerOptions options(const Context& context) const {
    ServerOptions options = context.kvd("kvd", std::nullopt);
    options.command = {program_in_path("valgrind", "valgrind"),
                       "--tool=callgrind",
                       "--callgrind-out-file=" + (directory_ / "out").string(),
                       "--toggle-collect=rocksdb::DBImpl::BackgroundCallCompaction*",
                       "--toggle-collect=*::info(starling::resp::Call&)",
                       "--toggle-collect=starling::HeapSweep::run_for*",
                       "--toggle-collect=starling::replica::ExpiryQueue::take_rows*",
                       "--collect-atstart=yes",
                       pipes_flag_,
                       nursery_.kvd()};
    return options;
  }
  // The timers of kvd make callgrind look for the command, so vgdb needs no ptrace.
  void tell_callgrind(const char* command) const {
    nursery_.run({program_in_path("vgdb", "valgrind"), pipes_flag_, "--max-invoke-ms=0", command});
  }

  Nursery& nursery_;
  std::filesystem::path directory_;
  std::string pipes_flag_;
  Server server_;
  unsigned dumps_ = 0;
};

double instructions_in(const std::filesystem::path& profile) {
  constexpr std::string_view mark = "totals: ";
  std::ifstream in(profile);
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with(mark)) {
      return std::strtod(line.c_str() + mark.size(), nullptr);
    }
  }
  throw Failure("callgrind wrote no totals into " + profile.string());
}

// Calls that began before `zero` have the count 0. callgrind_annotate would take their cost for
// that of the caller itself.
void keep_profile(const std::filesystem::path& profile, const std::filesystem::path& copy) {
  constexpr std::string_view no_calls = "calls=0 ";
  std::filesystem::create_directories(copy.parent_path());
  std::ifstream in(profile);
  std::ofstream out(copy);
  for (std::string line; std::getline(in, line);) {
    out << (line.starts_with(no_calls) ? "calls=1 " + line.substr(no_calls.size()) : line) << '\n';
  }
  if (!out.flush()) {
    throw Failure("cannot write " + copy.string());
  }
}

// One connection makes each pipeline one tick, whatever the timing.
void run_to_checkpoint(const Server& server, std::uint64_t count, const NextCommand& next) {
  const RespLoad load{.connections = 1, .pipeline = 16, .requests = count};
  check_answered(server, run_resp_load(server.port(), load, next));
  server.checkpoint(std::chrono::minutes(2));
}

// A slow node serves the metrics that it has published before.
std::string metrics_after_checkpoint(const Server& server) {
  constexpr int tries = 100;
  const std::string info = RespConnection::open(server.port()).must({"INFO", "persistence"}).text;
  for (int i = 0; i < tries; ++i) {
    std::string page = server.metrics();
    if (info.contains(
            fmt::format("rdb_saves:{}\r", metric_in(page, "starling_checkpoints_total")))) {
      return page;
    }
  }
  throw Failure("the metrics of kvd do not show its last checkpoint");
}

Json count_pattern(const CountOptions& options, const Workload& pattern, ProfiledNode& node) {
  const Server& server = node.server();
  const auto written = [&] {
    const std::string page = metrics_after_checkpoint(server);
    return std::pair(metric_in(page, "starling_checkpoint_rows_total"),
                     metric_in(page, "starling_log_bytes_total"));
  };
  if (pattern.needs_preload) {
    run_to_checkpoint(server, pattern.preload_count, pattern.preload());
  }
  run_to_checkpoint(server, options.requests, pattern.commands(1));
  const auto [rows_before, bytes_before] = written();
  node.zero();
  run_to_checkpoint(server, options.requests, pattern.commands(2));
  const std::filesystem::path profile = node.dump();
  const auto [rows, bytes] = written();
  if (!options.profiles.empty()) {
    keep_profile(profile, options.profiles + "/" + pattern.name + ".callgrind");
  }
  const auto each = [&](double sum, double precision) {
    return std::round(sum / static_cast<double>(options.requests) * precision) / precision;
  };
  return {{"rows", each(rows - rows_before, 100)},
          {"log_bytes", each(bytes - bytes_before, 1)},
          {"instructions", each(instructions_in(profile), 1)}};
}

// The bytes that count against --memory for each key or member: after its write, and after a
// checkpoint. A new node has no data of other patterns.
Json count_key_bytes(const Context& context, const std::string& name, std::uint64_t keys) {
  Server server(context.nursery, context.kvd("kvd", std::nullopt));
  server.start();
  const auto settled_bytes = [&] {
    for (double before = -1;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
      const double now = metric_in(server.metrics(), "starling_table_bytes");
      if (std::exchange(before, now) == now) {
        return now;
      }
    }
  };
  const double empty = settled_bytes();
  const auto each = [&] {
    return std::round((settled_bytes() - empty) / static_cast<double>(keys));
  };
  const Workload pattern = workload_named(name, {.keys = keys});
  const RespLoad load{.connections = 1, .pipeline = 16, .requests = pattern.preload_count};
  check_answered(server, run_resp_load(server.port(), load, pattern.preload()));
  const double dirty = each();
  server.checkpoint(std::chrono::minutes(2));
  return {{"dirty_key_bytes", dirty}, {"clean_key_bytes", each()}};
}

Json read_budget(const std::string& file) {
  std::ifstream in(file);
  Json budget = Json::parse(in, nullptr, false);
  if (!budget.is_object()) {
    throw Failure(file + " is not a budget", "--write-budget makes one");
  }
  return budget;
}

// A count far below its budget fails, too: the budget guards nothing then, or the counter is
// broken.
void check_budget(const Json& counts, const Json& budget, Report& report) {
  for (const auto& pattern : counts.items()) {
    for (const auto& [count, factor, slack] : tolerances) {
      const auto now = pattern.value()[count].get<double>();
      const double allowed = budget.value(Json::json_pointer("/" + pattern.key()) / count, 0.0);
      if (now > allowed * factor + slack || now < allowed / 2 - slack) {
        report.failed = true;
        report.notes.push_back(fmt::format("error: {}: {} {}, but the budget is {}", pattern.key(),
                                           now, count, allowed));
      }
    }
  }
  report.notes.emplace_back(report.failed ? "if that is intended, run again with --write-budget"
                                          : "all counts are within the budget");
}

// Adds the searches of a cold read to the counts and to the report.
void count_cold_read(const Context& context, const Json& budget, Json& counts, Report& report) {
  const Json::json_pointer place("/cold-GET/searches");
  const double allowed = budget.is_null() ? 0 : budget.value(place, 0.0);
  const auto searches = searches_per_cold_read(context);
  counts[place] = searches.value_or(allowed);
  if (!searches) {
    report.notes.emplace_back("cold-GET is not counted: the file system lacks RWF_NOWAIT");
  } else if (!budget.is_null() && std::abs(*searches - allowed) > 0.1) {
    report.failed = true;
    report.notes.push_back(fmt::format(
        "error: cold-GET: {} searches a command, but the budget is {}", *searches, allowed));
  } else {
    report.notes.push_back(fmt::format("cold-GET: {} searches in RocksDB a command", *searches));
  }
}

Report count_patterns(const Context& context, const CountOptions& options) {
  const Json budget = options.budget.empty() ? Json() : read_budget(options.budget);
  if (!options.write_budget.empty()) {
    check_file(options.write_budget);
  }
  Table table{.title = "Counts for one command, with its checkpoint",
              .columns = {"pattern", "rows", "log bytes", "instructions", "bytes a dirty key",
                          "bytes a clean key"},
              .rows = {}};
  Json counts;
  ProfiledNode node(context);
  for (const std::string& name : options.patterns) {
    counts[name] = count_pattern(options, pattern_named(name, options.keys), node);
    counts[name].update(count_key_bytes(context, name, options.keys));
    print_progress(name + ": " + counts[name].dump());
    table.rows.push_back({name});
    for (const Json& count : counts[name]) {
      table.rows.back().push_back(fmt::format("{}", count.get<double>()));
    }
  }
  Report report{.title = "counts", .results = {{"patterns", counts}}, .tables = {table}};
  if (options.patterns == pattern_names()) {
    count_cold_read(context, budget, counts, report);
  }
  if (!options.budget.empty()) {
    check_budget(report.results["patterns"], budget, report);
  }
  if (!options.write_budget.empty() &&
      !(std::ofstream(options.write_budget) << counts.dump(2) << '\n'
                                            << std::flush)) {
    throw Failure("cannot write " + options.write_budget);
  }
  return report;
}

}  // namespace

Subcommand add_counts(CLI::App& app) {
  auto options = std::make_shared<CountOptions>();
  CLI::App* counts = app.add_subcommand(
      "counts", "Counts the rows, log bytes and instructions of each pattern, with callgrind.");
  auto* only = counts->add_option("--only", options->patterns, "Only these patterns")
                   ->delimiter(',')
                   ->check(CLI::IsMember(pattern_names()));
  const CLI::Range count(std::uint64_t{1}, std::uint64_t{1} << 32);
  counts->add_option("-k,--keys", options->keys, "Different keys, or members of one key")
      ->check(count)
      ->capture_default_str();
  counts->add_option("-n,--requests", options->requests, "Commands that are counted")
      ->check(count)
      ->capture_default_str();
  counts->add_option("--budget", options->budget, "Fail if a count is off its value in this file");
  counts->add_option("--write-budget", options->write_budget, "Makes such a file")->excludes(only);
  counts->add_option("--profiles", options->profiles,
                     "Keep callgrind's output in this directory, as PATTERN.callgrind");
  return {counts, [options](const Context& context) { return count_patterns(context, *options); }};
}

}  // namespace starling::bench
