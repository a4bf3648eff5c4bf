// kvbench cold: how fast does a node write data that is larger than its memory, compared with
// RocksDB alone? How long does a new member take to get it, compared with a copy of the files?
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/cluster.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

using namespace std::chrono_literals;
using SteadyTime = std::chrono::steady_clock;

struct ColdOptions {
  std::uint64_t keys = 10'000'000;
  std::size_t value_bytes = 100;
  std::string memory = "512M";

  // As many as leave 78 % of the keys written.
  [[nodiscard]] std::uint64_t writes() const { return keys * 3 / 2; }
};

double seconds_of(const std::function<void()>& work) {
  const auto begin = SteadyTime::now();
  work();
  return std::chrono::duration<double>(SteadyTime::now() - begin).count();
}

// The latency of a client that writes one key every 5 ms, until `ends` is set.
Histogram latency_beside(const Server& server, const std::atomic<bool>& ends) {
  RespConnection connection = RespConnection::open(server.port());
  Histogram latency_us;
  do {
    const auto begin = SteadyTime::now();
    connection.must({"INCR", "kvbench:probe"});
    latency_us.add(SteadyTime::now() - begin);
    std::this_thread::sleep_for(5ms);
  } while (!ends);
  return latency_us;
}

struct Writes {
  double per_second = 0;
  Histogram others_us;
};

Writes write_to(const Server& server, const ColdOptions& options) {
  const Workload set =
      workload_named("SET", {.keys = options.keys, .value_bytes = options.value_bytes});
  std::atomic<bool> ends = false;
  auto others = std::async(std::launch::async, [&] { return latency_beside(server, ends); });
  double per_second = 0;
  try {
    per_second = fill(server, options.writes(), set.commands(1)).per_second();
  } catch (...) {
    ends = true;
    throw;
  }
  ends = true;
  return {per_second, others.get()};
}

// Random keys of the same number and size, with values that do not compress.
double writes_of_rocksdb(const Context& context, const ColdOptions& options,
                         const std::string& db_bench) {
  const std::filesystem::path directory = context.nursery.new_directory("db_bench");
  const double seconds = seconds_of([&] {
    context.nursery.run(
        {db_bench, "--benchmarks=fillrandom", "--compression_type=lz4", "--compression_ratio=1",
         "--key_size=16", fmt::format("--num={}", options.keys),
         fmt::format("--writes={}", options.writes()),
         fmt::format("--value_size={}", options.value_bytes), "--db=" + directory.string()});
  });
  std::filesystem::remove_all(directory);
  return static_cast<double>(options.writes()) / seconds;
}

double seconds_to_copy_state(const Context& context, const Server& server) {
  const std::filesystem::path copy = context.nursery.new_directory("copy");
  const double seconds = seconds_of([&] {
    context.nursery.run({program_in_path("cp", "coreutils"), "--recursive", "--reflink=never",
                         server.data_directory() / "state", copy});
    context.nursery.run({program_in_path("sync", "coreutils"), "--file-system", copy});
  });
  std::filesystem::remove_all(copy);
  return seconds;
}

double seconds_to_join(Server& member, const Server& first) {
  // The writes of one origin arrive in order, so a node that has the last write has all of them.
  RespConnection::open(first.port()).must({"SET", "kvbench:last", "here"});
  return seconds_of([&] {
    member.start();
    RespConnection connection = RespConnection::open(member.port());
    wait_for_text(connection, {"GET", "kvbench:last"}, "here", 10ms, 1h);
  });
}

// Nothing is pinned to a core here, because both programs have threads in the background.
Report run_cold(const Context& context, const ColdOptions& options) {
  const std::string db_bench = program_in_path("db_bench", "rocksdb-tools");
  unpin_this_process(context.cores);
  const auto node = [&](const std::string& name, const std::string& join) {
    ServerOptions server = context.kvd(name, std::nullopt, join);
    server.flags.insert(server.flags.begin(), {"--memory", options.memory});
    return server;
  };
  const double rocksdb = writes_of_rocksdb(context, options, db_bench);
  print_progress(fmt::format("RocksDB: {:.0f} writes a second", rocksdb));

  Server first(context.nursery, node("a", {}));
  first.start();
  const auto [per_second, others_us] = write_to(first, options);
  print_progress(fmt::format("kvd: {:.0f} writes a second", per_second));
  first.stop();  // after that the files of the state stand still
  const auto state_bytes = static_cast<double>(first.disk_bytes("state"));
  const double copy_s = seconds_to_copy_state(context, first);
  first.start();
  first.settle(5min);
  const std::int64_t keys = RespConnection::open(first.port()).must({"DBSIZE"}).integer;
  print_progress(fmt::format("a new member gets {} keys", keys));
  Server member(context.nursery, node("b", first.peer_address()));
  const double join_s = seconds_to_join(member, first);

  Report report{.title = "cold"};
  report.results = {{"writes",
                     {{"kvd_per_second", per_second},
                      {"rocksdb_per_second", rocksdb},
                      {"ratio", per_second / rocksdb},
                      {"others", latency_json(others_us)}}},
                    {"new_member",
                     {{"keys", keys},
                      {"state_bytes", state_bytes},
                      {"join_s", join_s},
                      {"copy_s", copy_s},
                      {"ratio", join_s / copy_s}}}};
  const auto ms = [](std::uint64_t us) {
    return fmt::format("{:.1f}", static_cast<double>(us) / 1000);
  };
  report.tables.push_back(
      {.title = fmt::format("{} SETs of {} bytes over {} keys, --memory {}", options.writes(),
                            options.value_bytes, options.keys, options.memory),
       .columns = {"kvd /s", "db_bench fillrandom /s", "ratio", "another client: p50 ms", "p99",
                   "most"},
       .rows = {{fmt::format("{:.0f}", per_second), fmt::format("{:.0f}", rocksdb),
                 fmt::format("{:.2f}", per_second / rocksdb), ms(others_us.quantile(0.5)),
                 ms(others_us.quantile(0.99)), ms(others_us.max())}}});
  report.tables.push_back(
      {.title = "A new member gets this state",
       .columns = {"keys", "state MB", "until it has everything, s", "cp and sync, s", "ratio"},
       .rows = {{std::to_string(keys), fmt::format("{:.0f}", state_bytes / 1e6),
                 fmt::format("{:.1f}", join_s), fmt::format("{:.1f}", copy_s),
                 fmt::format("{:.1f}", join_s / copy_s)}}});
  return report;
}

}  // namespace

Subcommand add_cold(CLI::App& app) {
  auto options = std::make_shared<ColdOptions>();
  CLI::App* cold = app.add_subcommand(
      "cold", "Data that is larger than memory: writes beside RocksDB alone, and a new member.");
  cold->add_option("-k,--keys", options->keys, "Different keys; there are 1.5 times as many writes")
      ->check(CLI::Range(std::uint64_t{1000}, std::uint64_t{1} << 32))
      ->capture_default_str();
  cold->add_option("-d,--value-bytes", options->value_bytes, "Size of values")
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  cold->add_option("--memory", options->memory, "The flag --memory of kvd")->capture_default_str();
  return {cold, [options](const Context& context) { return run_cold(context, *options); }};
}

}  // namespace starling::bench
