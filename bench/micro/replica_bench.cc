// Measures one command in the core, without sockets: execute, tick, encode, append to a log in
// memory. Question: how far is the core from the budget of a node as fast as Redis (about 2 µs of
// CPU per command for everything)?
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include "bench/micro/forgetful_store.h"
#include "server/replica/replica.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {
namespace {

using bench::ForgetfulStore;

constexpr std::int64_t commands_per_tick = 16;

// Runs `make(i)` for i = 0, 1, … in ticks of 16 commands.
template <typename Make>
void run(benchmark::State& state, const Make& make) {
  ForgetfulStore store;
  Config config;
  config.name = "bench";
  config.memory_bytes = std::uint64_t{4} << 30;
  config.random_seed = 1;
  Now now{1'000'000, 1'790'000'000'000};
  auto replica = Replica::open(store, config, now);
  std::uint64_t id = 0;
  for (auto _ : state) {
    for (std::int64_t i = 0; i < commands_per_tick; ++i) {
      wire::Request request;
      request.id = ++id;
      request.commands.push_back(make(id));
      (*replica)->step(ClientRequest{id, std::move(request)}, now);
    }
    now.monotonic_us += 100;
    const Effects effects = (*replica)->end_tick(now);
    if (effects.record && !store.append(effects.record->position, effects.record->record)) {
      state.SkipWithError("append failed");
    }
    benchmark::DoNotOptimize(effects.replies.size());
  }
  state.SetItemsProcessed(state.iterations() * commands_per_tick);
}

std::string key_of(std::uint64_t id) {
  return "key:" + std::to_string(id * 0x9E3779B97F4A7C15ULL % 100'000);
}

void set_random_keys(benchmark::State& state) {
  const std::string value(64, 'v');
  run(state, [&](std::uint64_t id) {
    return wire::Command{wire::CommandCode::set, 0, key_of(id), {value}, 0};
  });
}
BENCHMARK(set_random_keys);

void get_random_keys(benchmark::State& state) {
  const std::string value(64, 'v');
  run(state, [&](std::uint64_t id) {
    return id < 200'000 ? wire::Command{wire::CommandCode::set, 0, key_of(id), {value}, 0}
                        : wire::Command{wire::CommandCode::get, 0, key_of(id), {}, 0};
  });
}
BENCHMARK(get_random_keys)->MinTime(2.0);

void incr_random_keys(benchmark::State& state) {
  run(state, [&](std::uint64_t id) {
    return wire::Command{wire::CommandCode::incr, 0, key_of(id), {}, 1};
  });
}
BENCHMARK(incr_random_keys);

void set_add_random_members_of_one_key(benchmark::State& state) {
  run(state, [&](std::uint64_t id) {
    return wire::Command{wire::CommandCode::set_add, 0, "set", {key_of(id)}, 0};
  });
}
BENCHMARK(set_add_random_members_of_one_key);

void hash_set_random_fields_of_one_key(benchmark::State& state) {
  const std::string value(64, 'v');
  run(state, [&](std::uint64_t id) {
    return wire::Command{wire::CommandCode::hash_set, 0, "hash", {key_of(id), value}, 0};
  });
}
BENCHMARK(hash_set_random_fields_of_one_key);

// Measures the writes of a peer. They cost more if the peer has not seen all local writes, because
// the core must then look for conflicts (conflict_finder.h).
void apply_sets_of_a_peer(benchmark::State& state) {
  const bool may_meet = state.range(0) == 1;
  const bool complete = state.range(1) == 1;  // false: the keys were never read here
  constexpr std::uint64_t keys = 100'000;
  const std::string value(64, 'v');
  const auto write = [&](Group& group, std::uint64_t id) {
    wire::Request request;
    request.commands.push_back({wire::CommandCode::set, 0, key_of(id), {value}, 0});
    (void)group.execute(request, 1'790'000'000'000, 1'790'000'000'000);
  };
  ForgetfulStore store;
  Group peer(store, {});
  peer.begin({2, 1, 1}, 0);
  std::vector<Run> runs;
  for (std::uint64_t id = 0; id < 2 * keys;) {
    for (std::int64_t i = 0; i < commands_per_tick; ++i) {
      write(peer, ++id);
    }
    runs.push_back(std::move(peer.take_record().own.front()));
  }
  std::unique_ptr<Group> here;
  auto next = runs.end();
  for (auto _ : state) {
    if (next == runs.end()) {
      state.PauseTiming();
      here = std::make_unique<Group>(
          store, Group::Limits{.memtable = {.memory_bytes = std::uint64_t{4} << 30}});
      here->begin({1, 1, 1}, 0);
      if (may_meet) {
        write(*here, keys * 10 + 7);
      }
      // Apply every key once before, so that all keys are in memory.
      for (next = runs.begin(); next < runs.begin() + static_cast<std::ptrdiff_t>(runs.size() / 2);
           ++next) {
        (void)here->admit(*next, 1'790'000'000'000);
        (void)here->take_record();
      }
      if (complete) {
        for (std::uint64_t id = 0; id < keys; ++id) {
          wire::Request request;
          request.commands.push_back({wire::CommandCode::get, 0, key_of(id), {}, 0});
          (void)here->execute(request, 1'790'000'000'000, 1'790'000'000'000);
        }
      }
      state.ResumeTiming();
    }
    (void)here->admit(*next, 1'790'000'000'000);
    ++next;
    benchmark::DoNotOptimize(here->take_record().bytes.size());
  }
  state.SetItemsProcessed(state.iterations() * commands_per_tick);
}
BENCHMARK(apply_sets_of_a_peer)->ArgNames({"may_meet", "in_memory"})->ArgsProduct({{0, 1}, {0, 1}});

}  // namespace
}  // namespace starling::replica

BENCHMARK_MAIN();
