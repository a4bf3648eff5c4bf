#include "server/replica/memtable/indexes/position_index.h"

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "crdt/types/list.h"
#include "server/replica/memtable/kills.h"
#include "tests/server/replica/test_group.h"
#include "tests/server/replica/test_yielder.h"

namespace starling::test {
namespace {

using replica::ListReach;
using replica::MemTable;
using replica::PositionIndex;

std::string position_name(int i) {
  const std::string digits = std::to_string(i);
  return "position " + std::string(6 - digits.size(), '0') + digits;
}

TEST_CASE("an index numbers positions from both ends") {
  PositionIndex index;
  std::set<std::string> all;
  std::mt19937 random(5);
  for (int step = 0; step < 3000; ++step) {
    const std::string position = position_name(static_cast<int>(random() % 300));
    const bool present = random() % 3 != 0;
    index.put(position, present);
    present ? (void)all.insert(position) : (void)all.erase(position);
    if (step % 100 == 0) {
      std::size_t i = 0;
      for (const std::string& one : all) {
        REQUIRE(*index.left(i) == one);
        REQUIRE(*index.right(all.size() - 1 - i) == one);
        ++i;
      }
      REQUIRE(!index.left(all.size()));
      REQUIRE(!index.right(all.size()));
    }
  }
  for (const std::string& one : all) {
    index.put(one, false);
  }
  CHECK(index.size() == 0);
  CHECK(index.bytes() == 0);
}

TEST_CASE("an index with a gap knows the ends, and nothing between") {
  PositionIndex index;
  index.open_gap();
  CHECK(!index.left(0));
  index.know_left(position_name(10));
  index.know_right(position_name(90));
  for (const int i : {5, 10, 50, 90, 95}) {
    index.put(position_name(i), true);
  }
  CHECK(index.size() == 4);
  CHECK(index.from_left() == 2);
  CHECK(index.from_right() == 2);
  CHECK(*index.left(1) == position_name(10));
  CHECK(!index.left(2));
  CHECK(*index.right(1) == position_name(90));
  CHECK(!index.right(2));
  index.put(position_name(10), false);
  index.put(position_name(90), false);
  CHECK(index.from_left() == 1);
  CHECK(index.from_right() == 1);
}

TEST_CASE("an index counts the positions on both sides of its gap") {
  PositionIndex index;
  index.open_gap();
  std::mt19937 random(7);
  std::set<std::string> left;
  std::set<std::string> right;
  int first = 0;
  int last = 1000;
  index.know_right(position_name(last));
  for (int step = 0; step < 3000; ++step) {
    if (step % 300 == 0) {  // the next part of the list was read
      first += 40;
      last -= 40;
      index.know_left(position_name(first));
      index.know_right(position_name(last));
    }
    const int number = static_cast<int>(random() % 1000);
    const std::string position = position_name(number);
    const bool present = random() % 3 != 0;
    index.put(position, present);
    if (number <= first || number >= last) {
      std::set<std::string>& side = number <= first ? left : right;
      present ? (void)side.insert(position) : (void)side.erase(position);
    }
    REQUIRE(index.from_left() == left.size());
    REQUIRE(index.from_right() == right.size());
  }
  CHECK(left.size() > 100);
  index.close_gap();
  CHECK(index.from_left() == left.size() + right.size());
}

// A memtable over a store that has a list.
class ListedTables {
 public:
  ListedTables(int elements, MemTable::Limits limits) : memtable_(store_, origins_, limits) {
    origins_.intern(here);
    auto writer = store_.begin_checkpoint(1);
    REQUIRE(writer);
    for (int i = 0; i < elements; ++i) {
      const Dot dot{here, ++n_};
      seen_.advance(dot);
      DottedCell cell;
      cell.assign({dot, n_, "value"});
      const CellName position{CellKind::list_element, position_name(i)};
      REQUIRE((*writer)->put(encode_cell_key(0, {object, position}),
                             encode_stored(position.kind(), cell, origins_)));
      list_.insert(position_name(i));
    }
    REQUIRE((*writer)->ingest());
  }

  const Origin here{1, 1};
  const ObjectKey object{0, "l"};
  MemTable& memtable() { return memtable_; }
  // Requires that all are clean.
  void evict_cells() { memtable_.generations().drop(memtable_.hold(object)); }
  // Switches errors for reads of rows that are not in memory.
  void fail_reads(bool fail) {
    store_.set_far(fail);
    memtable_.loader().set_waits_for_disk(!fail);
  }

  void assign(const ObjectKey& list, int i) {
    const Dot dot{here, ++n_};
    const SiblingView value{dot, n_, "new"};
    memtable_.writer().apply({list, {CellKind::list_element, position_name(i)}},
                             replica::RegisterOp{{seen_, true}, &value});
    seen_.advance(dot);
  }
  void change(int i, bool present) {
    if (present) {
      assign(object, i);
    } else {
      memtable_.writer().apply({object, {CellKind::list_element, position_name(i)}},
                               replica::RegisterOp{{seen_}});
    }
    present ? (void)list_.insert(position_name(i)) : (void)list_.erase(position_name(i));
  }
  void kill_all() {
    kill_scope(memtable_, ScopeLevel::key, object, {seen_, true});
    list_.clear();
  }
  // The first `left` and the last `right` elements must have the right positions.
  void check(std::size_t left, std::size_t right) {
    CAPTURE(left);
    CAPTURE(right);
    const auto index = memtable_.indexes().positions.get(object, {left, right});
    REQUIRE(index);
    const std::vector<std::string> all(list_.begin(), list_.end());
    for (std::size_t i = 0; i < std::min(left, all.size()); ++i) {
      REQUIRE((*index)->left(i));
      REQUIRE(*(*index)->left(i) == all[i]);
    }
    for (std::size_t i = 0; i < std::min(right, all.size()); ++i) {
      REQUIRE((*index)->right(i));
      REQUIRE(*(*index)->right(i) == all[all.size() - 1 - i]);
    }
  }
  [[nodiscard]] std::size_t known() {
    const auto index = memtable_.indexes().positions.get(object, {});
    REQUIRE(index);
    return (*index)->size();
  }

 private:
  MemoryStore store_;
  OriginTable origins_;
  MemTable memtable_;
  VersionVector seen_;
  std::uint64_t n_ = 0;
  std::set<std::string> list_;
};

TEST_CASE("the ends of a large list are known without reading it") {
  ListedTables l(5000, {.whole_object_rows = 8});
  l.check(1, 1);
  CHECK(l.known() < 1000);
  l.check(700, 10);
  CHECK(l.known() < 2000);
  l.check(5000, 5000);
  CHECK(l.known() == 5000);
}

// Cells further on in memory were once taken for the next ones. The reply then had fewer elements
// than its header said.
TEST_CASE("a walk ends where rows are missing, though memory has cells behind them") {
  ListedTables l(20, {.whole_object_rows = 8});
  REQUIRE(l.memtable().read(l.object, {CellKind::list_element, position_name(15)}));
  l.fail_reads(true);
  std::vector<std::string> seen;
  const auto walked =
      l.memtable().for_each(l.object, CellName::first_at(CellKind::list_element),
                            CellKind::list_element, [&](const CellName& name, const CellValue&) {
                              seen.emplace_back(name.subkey());
                              return seen.size() < 11 ? MemTable::Walk::on : MemTable::Walk::stop;
                            });
  REQUIRE(!walked);
  CHECK(walked.error().code == StoreError::Code::would_block);
  CHECK(seen.size() == 8);  // those of the load
}

TEST_CASE("ends are kept up with what others write, also to cells that nobody has read") {
  for (const int elements : {0, 3, 600, 3000}) {
    CAPTURE(elements);
    ListedTables l(elements, {.whole_object_rows = 8});
    std::mt19937 random(static_cast<unsigned>(elements));
    for (int round = 0; round < 60; ++round) {
      for (int change = 0; change < 40; ++change) {
        const int near = static_cast<int>(random() % 60);
        const int at = random() % 2 == 0 ? near : elements + 30 - near;
        l.change(std::max(at, 0), random() % 3 == 0);
      }
      l.check(1 + random() % 40, 1 + random() % 40);
    }
    l.check(4000, 0);
    l.kill_all();
    l.check(5, 5);
    l.change(77, true);
    l.check(5, 5);
  }
}

TEST_CASE("a queue that is long gone leaves its end at hand") {
  ListedTables l(0, {});
  l.check(1, 1);
  for (int i = 0; i < 20'000; ++i) {
    l.change(i, true);
    l.change(i, false);
  }
  l.change(20'000, true);
  l.check(1, 1);
  CHECK(l.known() == 1);
}

TEST_CASE("an index of positions is counted as memory, and goes when that is short") {
  ListedTables l(0, {.memory_bytes = 256u << 10});
  for (int i = 0; i < 6000; ++i) {
    l.change(i, true);
  }
  l.check(6000, 0);
  const std::size_t with = l.memtable().bytes();
  l.memtable().eviction().evict();
  CHECK(l.memtable().bytes() + 6000 * 20 < with);
  l.check(6000, 1);
}

// Found by seed 1694 of the simulator: the count of bytes fell below zero. A command adds
// uncommitted elements to the index and removes them again, which leaves free space in its pages.
// Two long commands that read in turns also each counted the additions of the other.
TEST_CASE("with an index goes what was counted of it, neither more nor less") {
  const auto left_by = [](const auto& work) {
    ListedTables l(3000, {.whole_object_rows = 8});
    const ObjectKey other{0, "other"};
    for (int i = 0; i < 3000; ++i) {
      l.assign(other, i);
    }
    REQUIRE(l.memtable().indexes().positions.get(other, {3000, 0}));
    work(l);
    l.kill_all();
    return l.memtable().bytes();
  };
  const std::size_t quiet = left_by([](ListedTables& l) { l.check(3000, 0); });
  const std::size_t undone = left_by([](ListedTables& l) {
    l.check(3000, 0);
    const auto index = l.memtable().indexes().positions.get(l.object, {});
    for (const bool present : {true, false}) {
      for (int i = 3000; i < 3100; ++i) {
        (*index)->put(position_name(i), present);
      }
    }
  });
  CHECK(undone == quiet);
  const std::size_t by_two = left_by([](ListedTables& l) {
    TestTurns other([&] {
      l.check(3000, 0);
      return true;
    });
    REQUIRE(l.memtable().indexes().positions.get(l.object, {3000, 0}, &other));
    l.memtable().indexes().positions.unpin(l.object);
  });
  CHECK(by_two == quiet);
}

TEST_CASE("an index stays with who reads a list in turns, though another one is stopped") {
  ListedTables l(5000, {.whole_object_rows = 8});
  TestTurns patient([] { return true; });
  REQUIRE(l.memtable().indexes().positions.get(l.object, {1000, 0}, &patient));
  const std::size_t known = l.known();
  CHECK(known >= 1000);

  TestTurns gone([] { return false; });  // like a client that has disconnected
  CHECK_FALSE(l.memtable().indexes().positions.get(l.object, {5000, 0}, &gone));
  CHECK(l.known() >= known);

  l.evict_cells();
  l.fail_reads(true);
  CHECK_FALSE(l.memtable().indexes().positions.get(l.object, {5000, 0}));
  CHECK_FALSE(l.memtable().indexes().positions.get(l.object, {0, 5000}));
  CHECK(l.known() >= known);
  l.fail_reads(false);
  l.check(5000, 5000);
  l.memtable().indexes().positions.unpin(l.object);
}

TEST_CASE("an index of positions outlives a read that fails, and misses nothing") {
  ListedTables l(3000, {.whole_object_rows = 8});
  l.check(600, 600);
  l.evict_cells();
  l.change(500, false);
  l.change(1500, false);
  l.fail_reads(true);
  CHECK_FALSE(l.memtable().indexes().positions.get(l.object, {}));
  l.fail_reads(false);
  l.check(600, 600);
}

}  // namespace
}  // namespace starling::test
