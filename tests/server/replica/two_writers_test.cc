// Entries of a peer that has not seen the latest writes of this node. That is the usual case while
// several nodes take writes, so it must cost no more than any other entry.
#include <string>

#include <doctest/doctest.h>

#include "tests/server/replica/keyspace_helpers.h"

namespace starling::test {
namespace {

struct TwoWriters {
  explicit TwoWriters(std::uint64_t memory_bytes = 1u << 30)
      : b(2, small_objects(4, memory_bytes)) {}

  // The entries of `a` come to `b`, just after a write that they have not seen.
  void deliver() {
    b.run(incr("elsewhere"));
    b.pull_from(a);
  }

  TestGroup a{1, small_objects(4)};
  TestGroup b;
};

TEST_CASE_FIXTURE(TwoWriters, "strings stay whole in memory beside concurrent writes") {
  b.run(set("both", "of b"));
  b.run(set("spared", "of b"));
  b.run(incr("n", 2));
  a.run({set("text", "v"), set("both", "of a"), set("spared", "of a"), incr("n", 3)});
  a.run(del("spared"));
  deliver();
  for (const char* key : {"text", "both", "spared", "n"}) {
    CHECK(b->memtable().in_memory({0, key}).is_complete());
  }
  a.pull_from(b);
  CHECK(b.text(get("both")) == a.text(get("both")));
  CHECK(b.text(get("spared")) == "of b");
  CHECK(b.text(get("n")) == "5");
}

TEST_CASE_FIXTURE(TwoWriters,
                  "a delete of a large set passes over its elements only if some may survive") {
  a.run(set_add("s", names(0, 1000)));
  b.pull_from(a);
  b.checkpoint();
  a.run(del("s"));
  List survivors;
  SUBCASE("it has seen the whole set") {
    deliver();
    CHECK(b->dirty_bytes() < 10'000);
  }
  SUBCASE("it has not seen an element") {
    survivors = {"new"};
    b.run(set_add("s", survivors));
    SUBCASE("in memory") {}
    SUBCASE("on disk") { b.checkpoint(); }
    deliver();
  }
  CHECK(b.list(set_members("s")) == survivors);
  b.checkpoint();
  b.restart();
  CHECK(b.list(set_members("s")) == survivors);
}

TEST_CASE("a text replaces the one on disk without a read only if its writer had seen the disk") {
  TwoWriters two(200'000);
  auto& [a, b] = two;
  b.run(set("k", "old"));
  for (int i = 0; i < 3000; ++i) {
    b.run(set(std::to_string(i), std::string(100, 'v')));
    if (i % 100 == 0) {
      b.checkpoint();
    }
  }
  REQUIRE(b->memtable().loader().missing_rows({0, "k"}));
  bool has_seen = false;
  SUBCASE("it has not") {}
  SUBCASE("it has") {
    has_seen = true;
    a.pull_from(b);
  }
  a.run(set("k", "new"));
  two.deliver();
  CHECK(b->memtable().in_memory({0, "k"}).is_complete() == has_seen);
  CHECK(b.text(get("k")) == (has_seen ? "new" : "old"));  // the clock of b is ahead
}

}  // namespace
}  // namespace starling::test
