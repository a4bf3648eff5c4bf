// kvbench slow-node: what does a node that is a hundred times slower cost its clients, and those of
// other nodes?
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <starling/client.h>

#include "bench/kvbench/cluster.h"
#include "bench/kvbench/failure.h"
#include "bench/kvbench/pace.h"
#include "bench/kvbench/subcommands.h"

namespace starling::bench {
namespace {

using namespace std::chrono_literals;

struct SlowNodeOptions {
  double seconds = 5;
  double rate = 500;  // requests per second of each client
};

// Lets a node run for one millisecond of each hundred.
class Brake {
 public:
  explicit Brake(const Server& server)
      : server_(server), thread_([this] {
          while (!released_) {
            server_.suspend();
            std::this_thread::sleep_for(99ms);
            server_.go_on();
            std::this_thread::sleep_for(1ms);
          }
        }) {}
  ~Brake() {
    released_ = true;
    thread_.join();
  }
  Brake(const Brake&) = delete;
  Brake& operator=(const Brake&) = delete;

 private:
  const Server& server_;
  std::atomic<bool> released_ = false;
  std::thread thread_;
};

// A client that writes and reads in turn at a fixed rate.
struct SteadyClient {
  explicit SteadyClient(const Server& server)
      : client(Options{.endpoints = {server.client_address()}, .name = "kvbench"}) {}

  void run(SteadyClock::time_point begin, const SlowNodeOptions& options) {
    latency_us = {};
    const Pace pace{.begin = begin, .per_second = options.rate};
    const auto all = static_cast<std::uint64_t>(options.seconds * options.rate);
    for (std::uint64_t i = 0; i < all; ++i) {
      const auto due = pace.due(i);
      std::this_thread::sleep_until(due);
      const auto string = client.string(fmt::format("key:{}", i % 1000));
      const bool served = i % 2 == 0 ? string.set("a value").has_value() : string.get().has_value();
      errors += served ? 0 : 1;
      latency_us.add(SteadyClock::now() - due);
    }
  }

  Client client;
  Histogram latency_us;
  std::uint64_t errors = 0;
};

class SlowNodeMeasurement {
 public:
  SlowNodeMeasurement(const Context& context, const SlowNodeOptions& options)
      : options_(options),
        cluster_(context, 3),
        of_slow_(cluster_.node(0)),
        of_other_(cluster_.node(1)) {
    pin_this_process(context.cores.load);
  }

  Report run() {
    measure("all nodes are fast");
    const std::uint64_t requests = of_slow_.client.status().requests;
    const std::uint64_t retries = of_slow_.client.status().retries;
    {
      const Brake brake(cluster_.first());
      measure("the first 2 s of a slow node", 2);
      measure("after these 2 s");
      breaker_ = std::string(breaker_name(first_endpoint().breaker));
      reason_ = first_endpoint().reason;
      openings_ = first_endpoint().openings;
    }
    const ClientStatus status = of_slow_.client.status();
    retries_percent_ = 100.0 * static_cast<double>(status.retries - retries + status.probes) /
                       static_cast<double>(status.requests - requests);
    wait_for_recovery();
    return report();
  }

 private:
  struct Phase {
    std::string name;
    Histogram of_slow;
    Histogram of_other;
  };

  void measure(const std::string& phase, double seconds = 0) {
    print_progress(phase);
    SlowNodeOptions options = options_;
    options.seconds = seconds > 0 ? seconds : options.seconds;
    const auto begin = SteadyClock::now();
    std::thread other([&] { of_other_.run(begin, options); });
    of_slow_.run(begin, options);
    other.join();
    phases_.push_back({phase, of_slow_.latency_us, of_other_.latency_us});
  }

  [[nodiscard]] EndpointStatus first_endpoint() const {
    return of_slow_.client.status().endpoints.front();
  }

  void wait_for_recovery() {
    const auto begin = SteadyClock::now();
    while (first_endpoint().breaker != Breaker::closed) {
      if (SteadyClock::now() > begin + 2min) {
        throw Failure("the breaker of a node that is fast again stays open");
      }
      (void)of_slow_.client.string("key:0").get();  // an idle client probes nothing
      std::this_thread::sleep_for(10ms);
    }
    closed_after_s_ = std::chrono::duration<double>(SteadyClock::now() - begin).count();
  }

  [[nodiscard]] Report report() const {
    Report report{.title = "slow-node"};
    Table table{.title = "p99 of two clients, µs, while one node runs 1 % of the time",
                .columns = {"", "client of that node", "ratio", "client of another node", "ratio"},
                .rows = {}};
    Json phases = Json::array();
    for (const Phase& phase : phases_) {
      const double slow = p99_ratio(phase.of_slow, phases_.front().of_slow);
      const double other = p99_ratio(phase.of_other, phases_.front().of_other);
      table.rows.push_back(
          {phase.name, std::to_string(phase.of_slow.quantile(0.99)), fmt::format("{:.2f}", slow),
           std::to_string(phase.of_other.quantile(0.99)), fmt::format("{:.2f}", other)});
      phases.push_back({{"phase", phase.name},
                        {"p99_us", phase.of_slow.quantile(0.99)},
                        {"ratio", slow},
                        {"other_p99_us", phase.of_other.quantile(0.99)},
                        {"other_ratio", other}});
    }
    table.note = fmt::format(
        "The breaker was {} ({}) and closed {:.1f} s after the node was fast again. Retries and "
        "probes: {:.2f} % of the requests.",
        breaker_, reason_, closed_after_s_, retries_percent_);
    report.results = {{"phases", phases},
                      {"breaker", breaker_},
                      {"openings", openings_},
                      {"closed_after_s", closed_after_s_},
                      {"retries_percent", retries_percent_},
                      {"errors", of_slow_.errors + of_other_.errors}};
    report.tables.push_back(std::move(table));
    return report;
  }

  const SlowNodeOptions& options_;
  Cluster cluster_;
  SteadyClient of_slow_;
  SteadyClient of_other_;
  std::vector<Phase> phases_;
  std::string breaker_;
  std::string reason_;
  std::uint64_t openings_ = 0;
  double closed_after_s_ = 0;
  double retries_percent_ = 0;
};

}  // namespace

Subcommand add_slow_node(CLI::App& app) {
  auto options = std::make_shared<SlowNodeOptions>();
  CLI::App* slow = app.add_subcommand(
      "slow-node", "The cost of a node that is a hundred times slower than the others.");
  add_seconds(slow, "-s,--seconds", options->seconds, "Length of each measurement");
  slow->add_option("-r,--rate", options->rate, "Requests per second of each client")
      ->check(check_positive)
      ->capture_default_str();
  return {slow, [options](const Context& context) {
            return SlowNodeMeasurement(context, *options).run();
          }};
}

}  // namespace starling::bench
