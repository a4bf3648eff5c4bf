// Deleted data of the main types leaves nothing behind (R9).
#include "server/replica/checkpoint/counter_tombstones.h"

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

// The number of cells on the disk of this node, and of rows about them.
std::size_t rows_on_disk(TestCluster& cluster, const std::string& name) {
  const auto snapshot = cluster.at(name).store->snapshot();
  std::size_t rows = 0;
  for (const auto& [from, to] :
       {std::pair{std::string(), std::string(meta_prefix)},
        {replica::tombstone_rows_begin(), replica::tombstone_rows_end()}}) {
    for (const auto found = snapshot->scan(from, to); found->valid(); found->next()) {
      ++rows;
    }
  }
  return rows;
}

std::size_t tombstones_on_disk(TestCluster& cluster, const std::string& name) {
  const auto snapshot = cluster.at(name).store->snapshot();
  const auto rows = snapshot->scan(replica::tombstone_rows_begin(), replica::tombstone_rows_end());
  std::size_t count = 0;
  for (; rows->valid(); rows->next()) {
    ++count;
  }
  return count;
}

struct Three : TestCluster {
  Three() {
    Config config;
    config.checkpoint_age = std::chrono::milliseconds(200);
    for (const char* name : {"a", "b", "c"}) {
      add(name, {"a"}, config);
    }
    REQUIRE(within_ms(3000, [&] { return view("b").peers.size() == 2; }));
  }
  bool clean(std::uint64_t ms) {
    return within_ms(ms, [&] {
      return rows_on_disk(*this, "a") + rows_on_disk(*this, "b") + rows_on_disk(*this, "c") == 0;
    });
  }
};

TEST_CASE("data that was added and removed leaves no row on any node") {
  Three cluster;
  for (int i = 0; i < 50; ++i) {
    const std::string key = "k" + std::to_string(i);
    const std::string node = i % 2 == 0 ? "a" : "b";
    cluster.ask(node, incr(key, 5));
    cluster.ask(node, set_add("set", {key}));
    cluster.ask(node, hash_incr("hash", key, 2));
    cluster.ask("c", set("text" + key, "x"));
  }
  REQUIRE(cluster.converge());
  cluster.run_ms(500);
  CHECK(rows_on_disk(cluster, "c") > 100);
  for (int i = 0; i < 50; ++i) {
    const std::string key = "k" + std::to_string(i);
    cluster.ask("c", del(key));
    cluster.ask("a", del("text" + key));
    cluster.ask("b", set_remove("set", {key}));
    cluster.ask("b", hash_del("hash", {key}));
  }
  CHECK(cluster.clean(10'000));
}

TEST_CASE("tombstones go although each checkpoint changes their hash and deletes a large key") {
  Three cluster;
  std::vector<std::string> elements;
  for (int i = 0; i < 2000; ++i) {
    elements.push_back(std::to_string(i));
  }
  for (int i = 0; i < 50; ++i) {
    cluster.ask("a", hash_incr("hash", "f" + std::to_string(i), 1));
  }
  REQUIRE(cluster.converge());
  cluster.kill("c");  // so that the tombstones reach the disk
  cluster.ask("a", del("hash"));
  cluster.run_ms(1000);
  REQUIRE(tombstones_on_disk(cluster, "a") == 50);
  cluster.restart("c");
  for (int i = 0; i < 100; ++i) {
    cluster.ask("a", hash_incr("hash", "busy", 1));
    cluster.ask("a", set_add("large", elements));
    cluster.ask("a", del("large"));
    cluster.run_ms(50);
  }
  CHECK(tombstones_on_disk(cluster, "a") == 0);
}

TEST_CASE("a member that is unreachable keeps what is left of deleted counters, and nothing else") {
  Three cluster;
  cluster.ask("a", incr("n", 5));
  cluster.ask("a", set_add("set", {"x"}));
  REQUIRE(cluster.converge());
  cluster.kill("c");
  cluster.ask("b", del("n"));
  cluster.ask("b", del("set"));
  cluster.run_ms(3000);
  CHECK(rows_on_disk(cluster, "a") == 2);  // the cell, and its row in the list of tombstones
  cluster.restart("c");
  CHECK(cluster.clean(30'000));
  CHECK(cluster.text("c", get("n")).empty());
}

// The reset is on all disks except that of one peer. That peer has not seen the reset, and
// increments the counter.
TEST_CASE("an increment that had not seen a delete survives it alone, whatever was let go") {
  Three cluster;
  cluster.ask("c", incr("n", 5));
  REQUIRE(cluster.converge());
  cluster.ask("c", command(CommandCode::partition, "", {}));
  cluster.ask("a", del("n"));
  cluster.run_ms(2000);
  cluster.ask("c", incr("n", 2));
  cluster.run_ms(2000);
  cluster.ask("c", command(CommandCode::heal, "", {}));
  REQUIRE(cluster.converge());
  for (const char* node : {"a", "b", "c"}) {
    CHECK(cluster.text(node, get("n")) == "2");
  }
}

}  // namespace
}  // namespace starling::test
