// Does the insertion, removal or search of an element cost more in a larger collection?
#include <array>
#include <cstdint>
#include <string>

#include <benchmark/benchmark.h>

#include "server/replica/base/splitmix.h"
#include "server/replica/memtable/cells.h"

namespace starling::replica {
namespace {

constexpr std::int64_t pipeline = 16;

// Adds the elements that are missing. They are prefetched together, as those of a pipeline are.
template <typename Number>
void add_elements(Cells& cells, const Number& next_number) {
  std::array<CellName, pipeline> names;
  SmallVector<Cells::Expected, pipeline> prefetches;
  for (CellName& name : names) {
    name = {CellKind::set_element, std::to_string(next_number())};
    prefetches.emplace_back(cells, hash_key(name.subkey()));
  }
  for (int step = 0; step < Cells::Expected::steps; ++step) {
    for (Cells::Expected& prefetch : prefetches) {
      prefetch.step();
    }
  }
  for (const CellName& name : names) {
    if (const auto place = cells.lower_bound(name); !cells.is_at(place, name)) {
      (void)cells.emplace(place, name, CellDelta::empty(name.kind()));
    }
  }
}

void insertion(benchmark::State& state) {
  Cells cells;
  for (std::uint64_t i = 0; state.KeepRunningBatch(pipeline);) {
    add_elements(cells, [&] { return i++; });
  }
}
BENCHMARK(insertion)->Iterations(1'000'000);
BENCHMARK(insertion)->Iterations(10'000'000);

Cells with_elements(std::uint64_t size) {
  Cells cells;
  for (std::uint64_t i = 0; i < size;) {
    add_elements(cells, [&] { return i++; });
  }
  return cells;
}

// Without a prefetch, as after a checkpoint.
void removal(benchmark::State& state) {
  Cells cells = with_elements(static_cast<std::uint64_t>(state.max_iterations));
  for (std::uint64_t i = 0; state.KeepRunning(); ++i) {
    auto cell = cells.find({CellKind::set_element, std::to_string(i)});
    (void)cells.extract(cell);
  }
}
BENCHMARK(removal)->Iterations(1'000'000);
BENCHMARK(removal)->Iterations(10'000'000);

void search(benchmark::State& state) {
  const auto size = static_cast<std::uint64_t>(state.range(0));
  Cells cells = with_elements(size);
  for (std::uint64_t i = 0; state.KeepRunningBatch(pipeline);) {
    add_elements(cells, [&] { return splitmix64(i++) % size; });
  }
}
BENCHMARK(search)->Arg(100)->Arg(10'000)->Arg(1'000'000)->Iterations(2'000'000);

}  // namespace
}  // namespace starling::replica

BENCHMARK_MAIN();
