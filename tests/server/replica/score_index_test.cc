#include "server/replica/memtable/indexes/score_index.h"

#include <cmath>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/aw_set.h"
#include "crdt/types/sorted_set.h"
#include "server/replica/memtable/kills.h"
#include "tests/server/replica/test_group.h"
#include "tests/server/replica/test_yielder.h"

namespace starling::test {
namespace {

using replica::MemTable;
using replica::ScoreIndex;
using Order = std::vector<std::pair<double, std::string>>;

Order order_of(const ScoreIndex& index) {
  Order order;
  index.for_each(0, index.size(), ScoreIndex::Direction::up, [&](const ScoreIndex::Entry& entry) {
    order.emplace_back(entry.score, entry.member);
  });
  return order;
}

TEST_CASE("an index knows order, ranks and bounds as a sorted list does") {
  ScoreIndex index;
  std::map<std::string, double> scores;
  std::mt19937 random(5);
  unsigned members = 0;
  SUBCASE("in a vector") { members = 40; }
  SUBCASE("in a tree") { members = 200; }
  for (int step = 0; step < 3000; ++step) {
    const std::string name = "member with a long name " + std::to_string(random() % members);
    if (random() % 4 == 0) {
      index.put(name, std::nullopt);
      scores.erase(name);
    } else {
      scores[name] = static_cast<double>(random() % 40);
      index.put(name, scores[name]);
    }
    if (step % 50 != 0) {
      continue;
    }
    Order order;
    for (const auto& [member, score] : scores) {
      order.emplace_back(score, member);
    }
    std::ranges::sort(order);
    REQUIRE(order_of(index) == order);
    REQUIRE(index.size() == order.size());
    REQUIRE(index.score(name) ==
            (scores.contains(name) ? std::optional(scores[name]) : std::nullopt));
    for (std::size_t i = 0; i < order.size(); ++i) {
      REQUIRE(index.rank(order[i].second) == i);
      REQUIRE(index.count_before([&](const ScoreIndex::Entry& entry) {
        return std::pair(entry.score, std::string(entry.member)) < order[i];
      }) == i);
    }
    Order backwards;
    index.for_each(0, SIZE_MAX, ScoreIndex::Direction::down, [&](const ScoreIndex::Entry& entry) {
      backwards.emplace_back(entry.score, entry.member);
    });
    REQUIRE(backwards == Order(order.rbegin(), order.rend()));
    if (order.size() > 3) {
      std::vector<std::string> down;
      index.for_each(1, 2, ScoreIndex::Direction::down,
                     [&](const ScoreIndex::Entry& entry) { down.emplace_back(entry.member); });
      REQUIRE(down == List{order[order.size() - 2].second, order[order.size() - 3].second});
    }
  }
  for (const auto& [name, score] : scores) {
    index.put(name, std::nullopt);
  }
  CHECK(index.size() == 0);
  CHECK(index.bytes() == 0);
}

TEST_CASE("an index shows nothing past its ends") {
  ScoreIndex index;
  index.put("a", 1);
  int visits = 0;
  for (const auto direction : {ScoreIndex::Direction::up, ScoreIndex::Direction::down}) {
    index.for_each(1, 5, direction, [&](const ScoreIndex::Entry&) { ++visits; });
    index.for_each(0, 0, direction, [&](const ScoreIndex::Entry&) { ++visits; });
    index.for_each(0, 5, direction, [&](const ScoreIndex::Entry&) { ++visits; });
  }
  CHECK(visits == 2);
  CHECK_FALSE(index.rank("b"));
}

// A memtable over a store, with changes like those of peers: to cells that nobody has read.
class OrderedTables {
 public:
  explicit OrderedTables(MemTable::Limits limits) : memtable_(store_, origins_, limits) {
    origins_.intern(here);
  }

  const Origin here{1, 1};
  const ObjectKey object{0, "z"};

  MemTable& memtable() { return memtable_; }
  // Requires that all are clean.
  void evict_cells() { memtable_.generations().drop(memtable_.hold(object)); }
  // Switches errors for reads of rows that are not in memory.
  void fail_reads(bool fail) {
    store_.set_far(fail);
    memtable_.loader().set_waits_for_disk(!fail);
  }

  void assign(const std::string& member, double score) {
    const Dot dot{here, ++n_};
    const auto bytes = encode_score({.value = score});
    const SiblingView value{dot, n_, bytes};
    memtable_.writer().apply({object, {CellKind::scored_member, member}},
                             replica::RegisterOp{{seen_, true}, &value});
    seen_.advance(dot);
  }
  void add(const std::string& member, double delta) {
    TotalPart part;
    part.origin = here;
    part.life = part.n = ++n_;
    part.total = Total::of_real(delta);
    memtable_.writer().apply({object, {CellKind::scored_totals, member}}, replica::AddOp{part});
    seen_.advance({here, n_});
  }
  // Writes members to disk, like a checkpoint.
  void store_members(int members) {
    auto writer = store_.begin_checkpoint(1);
    REQUIRE(writer);
    std::map<std::string, std::string> rows;
    for (int i = 0; i < members; ++i) {
      const Dot dot{here, ++n_};
      seen_.advance(dot);
      DottedCell cell;
      cell.assign({dot, n_, encode_score({.value = static_cast<double>(i)})});
      const CellName name{CellKind::scored_member, "m" + std::to_string(i)};
      rows[encode_cell_key(0, {object, name})] = encode_stored(name.kind(), cell, origins_);
    }
    for (const auto& [key, value] : rows) {
      REQUIRE((*writer)->put(key, value));
    }
    REQUIRE((*writer)->ingest());
  }
  void kill(const std::string& member) {
    memtable_.writer().apply({object, {CellKind::scored_member, member}},
                             replica::RegisterOp{{seen_, true}});
  }
  void kill_all() { kill_scope(memtable_, ScopeLevel::key, object, {seen_, true}); }

  Order order() {
    const auto index = memtable_.indexes().scores.get(object);
    REQUIRE(index);
    return order_of(**index);
  }

 private:
  MemoryStore store_;
  OriginTable origins_;
  MemTable memtable_;
  VersionVector seen_;
  std::uint64_t n_ = 0;
};

TEST_CASE("tables keep an index up with what others write") {
  OrderedTables z({});
  z.assign("a", 3);
  z.assign("b", 2);
  CHECK(z.order() == Order{{2, "b"}, {3, "a"}});
  const std::size_t bytes = z.memtable().bytes();
  z.assign("a", 1);
  z.add("b", 0.5);
  z.add("c", 7);
  CHECK(z.order() == Order{{1, "a"}, {2.5, "b"}, {7, "c"}});
  CHECK(z.memtable().bytes() > bytes);
  z.kill("b");  // the increments on b are separate writes, so they survive
  z.kill("a");
  CHECK(z.order() == Order{{0.5, "b"}, {7, "c"}});
  for (int i = 0; i < 1000; ++i) {
    z.assign("m" + std::to_string(i % 300), i);
  }
  CHECK(z.order().size() == 302);
  CHECK(z.order().back() == std::pair<double, std::string>(999, "m99"));
  z.kill_all();
  CHECK_FALSE(z.memtable().indexes().scores.has(z.object));
  CHECK(z.order() == Order{{0.5, "b"}, {7, "c"}});
}

TEST_CASE("changes to cold members are followed when the order is asked for") {
  OrderedTables z({.whole_object_rows = 8});
  z.store_members(1000);
  CHECK(z.order().size() == 1000);
  for (int i = 0; i < 700; ++i) {
    z.assign("m" + std::to_string(i), 5000 + i);
  }
  z.add("m900", 0.5);
  z.kill("m901");
  CHECK(z.memtable().indexes().scores.has(z.object));
  const Order order = z.order();
  CHECK(order.size() == 999);
  CHECK(order.front() == std::pair<double, std::string>(700, "m700"));
  CHECK(order[200] == std::pair<double, std::string>(900.5, "m900"));
  CHECK(order.back() == std::pair<double, std::string>(5699, "m699"));
}

TEST_CASE("an index outlives a read that fails, and misses nothing") {
  OrderedTables z({.whole_object_rows = 8});
  z.store_members(1000);
  CHECK(z.order().size() == 1000);
  z.evict_cells();
  z.add("m2", 5000);
  z.kill("m1");
  z.fail_reads(true);
  CHECK_FALSE(z.memtable().indexes().scores.get(z.object));
  CHECK(z.memtable().indexes().scores.has(z.object));
  z.fail_reads(false);
  const Order order = z.order();
  CHECK(order.size() == 999);
  CHECK(order[1] == std::pair<double, std::string>(3, "m3"));
  CHECK(order.back() == std::pair<double, std::string>(5002, "m2"));
}

TEST_CASE("an index that has fallen far behind is made anew") {
  OrderedTables z({.whole_object_rows = 8});
  z.store_members(100);
  CHECK(z.order().size() == 100);
  z.evict_cells();
  for (int i = 0; i < 20'000; ++i) {
    z.add("new" + std::to_string(i), i);
  }
  CHECK_FALSE(z.memtable().indexes().scores.has(z.object));
  CHECK(z.order().size() == 20'100);
}

// Found by seed 243 of the simulator: two long commands read a sorted set in turns. When the first
// one ended, the index was deleted although the second one still used it.
TEST_CASE("an index stays until the last who reads it in turns has done") {
  OrderedTables z({.memory_bytes = 64u << 10});
  for (int i = 0; i < 2000; ++i) {
    z.assign("m" + std::to_string(i), i);
  }
  TestTurns yielder([] { return true; });
  const auto index = z.memtable().indexes().scores.get(z.object, &yielder);
  REQUIRE(index);
  REQUIRE(z.memtable().indexes().scores.get(z.object, &yielder));
  z.memtable().indexes().scores.unpin(z.object);
  z.memtable().eviction().evict();
  CHECK(z.memtable().indexes().scores.has(z.object));
  CHECK(order_of(**index).size() == 2000);
  z.memtable().indexes().scores.unpin(z.object);
  z.memtable().eviction().evict();
  CHECK_FALSE(z.memtable().indexes().scores.has(z.object));
}

TEST_CASE("an index is counted as memory, and goes when that is short") {
  OrderedTables z({.memory_bytes = 1u << 19});
  for (int i = 0; i < 6000; ++i) {
    z.assign("m" + std::to_string(i), i);
  }
  CHECK(z.order().size() == 6000);
  z.memtable().eviction().evict();
  CHECK_FALSE(z.memtable().indexes().scores.has(z.object));
  const std::size_t cells = z.memtable().bytes();
  CHECK(z.order().size() == 6000);
  CHECK(z.memtable().bytes() > cells + 6000 * 80);
  z.memtable().eviction().evict();
  CHECK_FALSE(z.memtable().indexes().scores.has(z.object));
  CHECK(z.memtable().bytes() <= cells + 1000);
  CHECK(z.order().size() == 6000);  // the index is built again
}

TEST_CASE("a small set keeps its index only while it is read more than its rivals") {
  OrderedTables z({.memory_bytes = 64u << 10});  // one slot
  replica::ScoreIndexes& indexes = z.memtable().indexes().scores;
  int members = 10;
  SUBCASE("it stays small") {}
  SUBCASE("it grows") { members = 100; }
  CHECK_FALSE(indexes.admit(z.object, 10));
  CHECK_FALSE(indexes.admit(z.object, 10));
  CHECK_FALSE(indexes.admit(z.object, 10));
  CHECK(indexes.admit(z.object, 10));
  for (int i = 0; i < members; ++i) {
    z.assign("m" + std::to_string(i), i);
    CHECK(z.order().back().first == i);
    CHECK_FALSE(indexes.admit({0, "rival" + std::to_string(i)}, 10));
    CHECK(indexes.has(z.object));
  }
  for (int i = 0; i < 10; ++i) {
    CHECK_FALSE(indexes.admit({0, "rival" + std::to_string(i)}, 10));
  }
  CHECK(indexes.has(z.object) == (members == 100));
}

TEST_CASE("nearly all of a thousand small sets that are read in turn get an index") {
  OrderedTables z({.memory_bytes = 1U << 30U});
  int admitted = 0;
  for (int round = 0; round < 5; ++round) {
    admitted = 0;
    for (const std::string& key : names(0, 1000)) {
      admitted += z.memtable().indexes().scores.admit({0, key}, 10) ? 1 : 0;
    }
  }
  CHECK(admitted >= 990);
}

}  // namespace
}  // namespace starling::test
