// kvbench leftovers: do removed keys and elements leave any data behind on three nodes?
#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/cluster.h"
#include "bench/kvbench/failure.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds checkpoint_age = 2s;

struct LeftoversOptions {
  std::uint64_t cycles = 1'000'000;
  std::uint64_t limiters = 1'000'000;
  unsigned rounds = 5;
};

// Waits until only so many keys are left, and then for six checkpoints. Each checkpoint removes
// tombstones, and after some of them RocksDB compacts its files. `converge` writes a key, because a
// node makes checkpoints only while there are writes.
void wait_until_empty(Cluster& cluster, std::int64_t keys_left) {
  const auto until = std::chrono::steady_clock::now() + 2min;
  constexpr std::int64_t mark = 1;  // `converge` leaves one key of its own
  while (cluster.connection(0).must({"DBSIZE"}).integer > keys_left + mark) {
    if (std::chrono::steady_clock::now() > until) {
      throw Failure("keys whose time is over are still there after two minutes");
    }
    std::this_thread::sleep_for(100ms);
  }
  for (int checkpoint = 0; checkpoint < 6; ++checkpoint) {
    std::this_thread::sleep_for(checkpoint_age);
    cluster.converge();
  }
}

struct Size {
  double state_mb = 0;
  double log_mb = 0;  // includes records that absent members still need
  double memory_mb = 0;
};

// Returns the maximum of each size over all nodes.
Size largest(const Cluster& cluster) {
  Size size;
  const auto grow = [](double& max, std::uint64_t bytes) {
    max = std::max(max, static_cast<double>(bytes) / 1e6);
  };
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    grow(size.state_mb, cluster.node(i).disk_bytes("state"));
    grow(size.log_mb, cluster.node(i).disk_bytes("log"));
    grow(size.memory_mb, cluster.node(i).private_bytes());
  }
  return size;
}

// A pair of commands: `begin` adds data, and `end` removes the same data.
struct Use {
  std::function<void(std::string& out, std::uint64_t which)> begin;
  std::function<void(std::string& out, std::uint64_t which)> end;
};

// Sends all `begin` commands of a batch before the first `end` command. Connections do not wait for
// each other, so an `end` could otherwise overtake its `begin`.
void use(Cluster& cluster, const Use& use, std::uint64_t from, std::uint64_t count) {
  constexpr std::uint64_t batch = 20'000;
  for (std::uint64_t done = 0; done < count; done += batch) {
    for (const auto* step : {&use.begin, &use.end}) {
      std::uint64_t next = from + done;
      (void)fill(cluster.first(), std::min(batch, count - done),
                 [&](std::string& out) { (*step)(out, next++); });
    }
  }
}

// An experiment: repeats a Use in several rounds and measures the sizes after each round.
struct Course {
  std::string name;  // the key in the JSON results
  std::string title;
  Use what;
  std::uint64_t count = 0;
  bool one_away = false;       // one node is down from the first round until after the last
  std::int64_t keys_left = 0;  // that stay without elements
};

class Looks {
 public:
  Looks(const Course& course, Report& report)
      : results_(report.results[course.name] = Json::array()),
        table_{.title = course.title,
               .columns = {"after", "state, MB", "log, MB", "memory, MB"},
               .rows = {}},
        plot_{.title = course.title,
              .x = "how many",
              .y = "MB",
              .lines = {{"state", {}}, {"memory", {}}},
              .from_zero = true} {}

  void add(std::uint64_t count, const std::string& when, const Size& size) {
    const auto mb = [](double value) { return fmt::format("{:.1f}", value); };
    table_.rows.push_back({when, mb(size.state_mb), mb(size.log_mb), mb(size.memory_mb)});
    results_.push_back({{"count", count},
                        {"state_mb", size.state_mb},
                        {"log_mb", size.log_mb},
                        {"memory_mb", size.memory_mb}});
    plot_.lines[0].points.emplace_back(count, size.state_mb);
    plot_.lines[1].points.emplace_back(count, size.memory_mb);
    print_progress(fmt::format("{}: {}: state {:.1f} MB, log {:.1f} MB, memory {:.1f} MB",
                               table_.title, when, size.state_mb, size.log_mb, size.memory_mb));
  }
  void finish(Report& report) {
    report.tables.push_back(std::move(table_));
    report.lines.push_back(std::move(plot_));
  }

 private:
  Json& results_;
  Table table_;
  LinePlot plot_;
};

void measure(const Context& context, const Course& course, unsigned rounds, Report& report) {
  Cluster cluster(context, 3);
  Looks looks(course, report);
  looks.add(0, "0", largest(cluster));
  if (course.one_away) {
    cluster.kill_last();
  }
  for (unsigned round = 0; round < rounds; ++round) {
    const std::uint64_t each = course.count / rounds;
    use(cluster, course.what, each * round, each);
    cluster.converge();
    wait_until_empty(cluster, course.keys_left);
    looks.add(each * (round + 1), std::to_string(each * (round + 1)), largest(cluster));
  }
  if (course.one_away) {
    cluster.return_last();
    cluster.converge();
    wait_until_empty(cluster, course.keys_left);
    looks.add(course.count, "it is back", largest(cluster));
  }
  looks.finish(report);
}

std::string numbered(const char* prefix, std::uint64_t which) {
  std::string name;
  append_numbered(name, prefix, which, 10);
  return name;
}

Report run_leftovers(const Context& context, const LeftoversOptions& options) {
  Context often{context.nursery, context.cores, context.kvd_flags};
  often.kvd_flags.push_back(fmt::format("--checkpoint-age={}", checkpoint_age.count()));
  often.kvd_flags.emplace_back("--expiry-wait=1");  // one workload kills a node
  Report report{.title = "leftovers"};
  const Use elements{[](std::string& out, std::uint64_t i) {
                       append_command(out, {"SADD", "basket", numbered("item:", i)});
                     },
                     [](std::string& out, std::uint64_t i) {
                       append_command(out, {"SREM", "basket", numbered("item:", i)});
                     }};
  measure(often, {"elements", "Elements added to a set and removed", elements, options.cycles},
          options.rounds, report);
  const Use entries{[](std::string& out, std::uint64_t i) {
                      append_command(out, {"XADD", "events", "*", "what", numbered("event:", i)});
                    },
                    [](std::string& out, std::uint64_t) {
                      append_command(out, {"XTRIM", "events", "MAXLEN", "~", "0"});
                    }};
  measure(often,
          {"entries", "Entries added to a stream and trimmed", entries, options.cycles,
           /*one_away=*/false, /*keys_left=*/1},
          options.rounds, report);
  const Use limiters{[](std::string& out, std::uint64_t i) {
                       append_command(out, {"INCR", numbered("limit:", i)});
                     },
                     [](std::string& out, std::uint64_t i) {
                       append_command(out, {"PEXPIRE", numbered("limit:", i), "1000"});
                     }};
  measure(often,
          {"limiters", "Rate limiters: INCR and a second to live", limiters, options.limiters},
          options.rounds, report);
  measure(often,
          {"limiters_one_away", "Rate limiters while one node of three is down", limiters,
           options.limiters, true},
          options.rounds, report);
  report.tables.back().note =
      "Of the node that has most, 12 s after the last key has gone. The log is kept for who is "
      "down "
      "(--log-budget).";
  return report;
}

}  // namespace

Subcommand add_leftovers(CLI::App& app) {
  auto options = std::make_shared<LeftoversOptions>();
  CLI::App* leftovers = app.add_subcommand(
      "leftovers", "Tombstones and metadata that three nodes keep after removals.");
  leftovers->add_option("--cycles", options->cycles, "Elements of a set, and entries of a stream")
      ->check(CLI::Range(std::uint64_t{10}, std::uint64_t{1} << 40))
      ->capture_default_str();
  leftovers->add_option("--limiters", options->limiters, "Counters that expire")
      ->check(CLI::Range(std::uint64_t{10}, std::uint64_t{1} << 40))
      ->capture_default_str();
  leftovers->add_option("--rounds", options->rounds, "Looks at them so often on the way")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return {leftovers,
          [options](const Context& context) { return run_leftovers(context, *options); }};
}

}  // namespace starling::bench
