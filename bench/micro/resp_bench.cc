// Measures a command in a RESP session without sockets and disk: parse, execute, encode, reply.
// Question: where do the instructions of SADD, HSET, INCR go?
//   valgrind --tool=callgrind --toggle-collect='*run_measured*' bench_resp
//   --benchmark_filter='^SADD$'
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include "bench/kvbench/workloads.h"
#include "bench/micro/forgetful_store.h"
#include "common/error.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"

namespace starling::bench {
namespace {

constexpr std::size_t pipeline = 16;
constexpr std::size_t sessions_per_tick = 8;

// A node without a shell. Its clock advances with each tick, and its store drops all records.
class Node final : public resp::Backend {
 public:
  Node() {
    replica::Config config;
    config.name = "bench";
    config.memory_bytes = std::uint64_t{4} << 30;
    config.random_seed = 1;
    auto opened = replica::Replica::open(store_, config, now_);
    replica_ = std::move(*opened);
    (void)end_tick();
  }

  [[nodiscard]] replica::Replica& replica() override { return *replica_; }
  [[nodiscard]] replica::Now now() const override { return now_; }
  void fetch(std::vector<std::string>, std::function<void()> done) override { done(); }
  void want_tick(std::size_t) override {}
  void wake_by(std::uint64_t) override {}
  [[nodiscard]] bool tick_is_full() const override { return false; }
  [[nodiscard]] std::uint64_t random() override { return random_.next(); }
  [[nodiscard]] resp::NodeFacts facts() const override { return {}; }
  void log_line(bool, std::string_view) override {}
  Expected<void> change(const NewOptions&) override { return {}; }
  void shut_down() override {}

  std::size_t end_tick() {
    now_.monotonic_us += 100;
    const replica::Effects effects = replica_->end_tick(now_);
    return effects.record ? effects.record->record.size() : 0;
  }

 private:
  ForgetfulStore store_;
  replica::Now now_{1'000'000, 1'790'000'000'000};
  Random random_{1};
  std::unique_ptr<replica::Replica> replica_;
};

class InProcessNode {
 public:
  InProcessNode() {
    for (std::size_t i = 0; i < sessions_per_tick; ++i) {
      sessions_.emplace_back(server_, "client", "server");
    }
  }

  // Runs a tick with one pipeline from each session. Returns the number of logged bytes.
  std::size_t run_tick(const NextCommand& next) {
    for (resp::Session& session : sessions_) {
      request_.clear();
      for (std::size_t i = 0; i < pipeline; ++i) {
        next(request_);
      }
      session.received(request_);
    }
    const std::size_t logged = node_.end_tick();
    for (resp::Session* session : server_.take_sessions_to_flush()) {
      session->flushed();
      session->output().clear();
    }
    return logged;
  }

 private:
  Node node_;
  resp::Server server_{node_, {}};
  std::list<resp::Session> sessions_;
  std::string request_;
};

[[gnu::noinline]] std::size_t run_measured(benchmark::State& state, InProcessNode& node,
                                           const NextCommand& next) {
  std::size_t logged = 0;
  for (auto _ : state) {
    logged += node.run_tick(next);
  }
  return logged;
}

// Runs a workload. With `fresh` no key exists at first. Otherwise every key or member exists, as
// after the first seconds of redis-benchmark.
void measure(benchmark::State& state, const Workload& workload, bool fresh) {
  InProcessNode node;
  if (!fresh) {
    const NextCommand preload = workload.preload();
    for (std::uint64_t done = 0; done < workload.preload_count;
         done += pipeline * sessions_per_tick) {
      (void)node.run_tick(preload);
    }
  }
  const std::size_t logged =
      run_measured(state, node, fresh ? workload.preload() : workload.commands(1));
  const auto commands =
      state.iterations() * static_cast<std::int64_t>(pipeline * sessions_per_tick);
  state.SetItemsProcessed(commands);
  state.counters["logged"] = static_cast<double>(logged) / static_cast<double>(commands);
}

}  // namespace
}  // namespace starling::bench

int main(int argc, char** argv) {
  using starling::bench::Workload;
  constexpr std::uint64_t keys = 100'000;
  constexpr std::int64_t ticks =
      keys / (starling::bench::pipeline * starling::bench::sessions_per_tick);
  const std::vector<Workload> workloads =
      starling::bench::workloads({.keys = keys, .many_keys = 1000});
  for (const Workload& workload : workloads) {
    for (const bool fresh : {false, true}) {
      benchmark::RegisterBenchmark((workload.name + (fresh ? "/new" : "")).c_str(),
                                   [&workload, fresh](benchmark::State& state) {
                                     starling::bench::measure(state, workload, fresh);
                                   })
          ->Iterations(ticks);
    }
  }
  benchmark::Initialize(&argc, argv);
  benchmark::RunSpecifiedBenchmarks();
  return 0;
}
