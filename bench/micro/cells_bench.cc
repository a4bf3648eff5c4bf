// Does the insertion, removal or search of an element cost more in a larger collection?
#include <cstdint>
#include <string>

#include <benchmark/benchmark.h>

#include "server/replica/base/splitmix.h"
#include "server/replica/memtable/cells/cell_editor.h"
#include "server/replica/memtable/memtable_limits.h"

namespace starling::replica {
namespace {

CellName element(std::uint64_t number) { return {CellKind::set_element, std::to_string(number)}; }

struct Set {
  explicit Set(std::uint64_t size) {
    for (std::uint64_t i = 0; i < size; ++i) {
      add(element(i));
    }
  }
  Set(const Set&) = delete;
  Set& operator=(const Set&) = delete;
  ~Set() { cells.destroy(); }

  void add(const CellName& name) {
    editor.insert(cells.lower_bound(name), {name, CellState(), "a dot"});
  }

  LazyFree garbage;
  PagePool pool{MemTableLimits().page_cells, garbage};
  Cells cells;
  CellEditor editor{cells, pool, nullptr};
};

void insertion(benchmark::State& state) {
  Set set(0);
  for (std::uint64_t i = 0; state.KeepRunning(); ++i) {
    set.add(element(i));
  }
}
BENCHMARK(insertion)->Iterations(1'000'000);
BENCHMARK(insertion)->Iterations(10'000'000);

void removal(benchmark::State& state) {
  Set set(static_cast<std::uint64_t>(state.max_iterations));
  for (std::uint64_t i = 0; state.KeepRunning(); ++i) {
    set.editor.erase(set.cells.lower_bound(element(i)));
  }
}
BENCHMARK(removal)->Iterations(1'000'000);
BENCHMARK(removal)->Iterations(10'000'000);

void search(benchmark::State& state) {
  const auto size = static_cast<std::uint64_t>(state.range(0));
  const Set set(size);
  for (std::uint64_t i = 0; state.KeepRunning(); ++i) {
    benchmark::DoNotOptimize(set.cells.find(element(splitmix64(i) % size)));
  }
}
BENCHMARK(search)->Arg(100)->Arg(10'000)->Arg(1'000'000)->Iterations(2'000'000);

}  // namespace
}  // namespace starling::replica

BENCHMARK_MAIN();
