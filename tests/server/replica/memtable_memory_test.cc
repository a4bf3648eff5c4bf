// The memtable must count about as many bytes as it has allocated, because `--memory` limits its
// count.
#include <cstddef>
#include <cstdlib>
#include <new>

#include <doctest/doctest.h>

#include "crdt/allocated.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/memtable/memtable.h"
#include "tests/server/replica/allocations.h"
#include "tests/support/memory_store.h"

namespace {
std::size_t taken = 0;  // as the allocator of kvd rounds it
std::size_t taken_ever = 0;
constexpr std::size_t header = alignof(std::max_align_t);  // before each block, with its size
}  // namespace

// NOLINTBEGIN: replacing the global operators is what this file is for.
[[gnu::noinline]] void* operator new(std::size_t size) {
  if (void* block = std::malloc(header + size)) {
    const std::size_t rounded = *static_cast<std::size_t*>(block) = starling::allocated(size);
    taken += rounded;
    taken_ever += rounded;
    return static_cast<char*>(block) + header;
  }
  throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
  if (memory != nullptr) {
    void* const block = static_cast<char*>(memory) - header;
    taken -= *static_cast<std::size_t*>(block);
    std::free(block);
  }
}
void operator delete(void* memory, std::size_t) noexcept { operator delete(memory); }
// NOLINTEND

namespace starling::test {

std::size_t bytes_allocated() { return taken_ever; }

namespace {

using replica::MemTable;

void check_count(const auto& table, std::size_t before) {
  const auto there_is = static_cast<double>(taken - before);
  const auto count = static_cast<double>(table.bytes());
  CAPTURE(there_is);
  CAPTURE(count);
  CHECK(count > 0.9 * there_is);
  CHECK(count < 1.1 * there_is);
}

}  // namespace

TEST_CASE("tables count what they take, before a checkpoint and after it") {
  constexpr int many = 50'000;
  const Origin here{1, 1};
  OriginTable origins;
  origins.intern(here);
  for (const CellKind kind : {CellKind::string_register, CellKind::set_element,
                              CellKind::hash_field, CellKind::scored_member}) {
    CAPTURE(static_cast<int>(kind));
    MemoryStore store;
    VersionVector seen;
    const std::size_t before = taken;
    MemTable memtable(store, origins, {});
    memtable.filter().begin_empty();
    for (std::uint64_t n = 1; n <= many; ++n) {
      const std::string name = "name of twenty " + std::to_string(10'000 + n);
      const CellKey key = kind == CellKind::string_register ? CellKey{{0, name}, {kind, {}}}
                                                            : CellKey{{0, "one key"}, {kind, name}};
      const std::string bytes(kind == CellKind::scored_member ? 8 : 64, 'x');
      const SiblingView value{{here, n}, n, bytes};
      memtable.writer().apply(key, replica::RegisterOp{{seen, true}, &value});
      seen.advance({here, n});
    }
    check_count(memtable, before);
    (void)memtable.checkpoints().freeze(1, {});
    memtable.checkpoints().done(true);
    (void)memtable.checkpoints().thaw(SIZE_MAX);
    (void)memtable.garbage().take();
    check_count(memtable, before);
  }
}

TEST_CASE("an index by score counts what it takes") {
  for (const std::size_t name_bytes : {10U, 36U}) {
    const std::size_t before = taken;
    replica::ScoreIndex index;
    for (std::uint64_t n = 10'000; n < 60'000; ++n) {
      index.put(std::string(name_bytes - 5, 'm') + std::to_string(n),
                static_cast<double>(replica::splitmix64(n)));
    }
    check_count(index, before);
  }
}

}  // namespace starling::test
