// After a start, small objects come into memory by themselves (decision 0060).
#include <cstdint>
#include <string>

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

class PreloadCluster : public TestCluster {
 public:
  PreloadCluster() {
    Config config;
    config.preloads = true;
    config.preload_bytes = 1;  // one object on each page
    add("a", {}, config);
    run_ms(1000);
  }
  Result run(const Command& one) { return ask("a", one); }
  void checkpoint() {
    at("a").replica->request_checkpoint();
    run_ms(100);
  }
  void start_again() {
    restart("a");
    run_ms(1000);
  }
  std::uint64_t disk_reads() {
    const TestStore& store = *at("a").store;
    return store.reads + store.snapshot_reads + store.scans;
  }
  void run_all_jobs() {
    while (!snapshot_jobs.empty()) {
      run_snapshot_job();
    }
  }
};

TEST_CASE("after a preload, only large objects need the disk") {
  PreloadCluster a;
  a.run(set("text", "v"));
  a.run(incr("counter", 7));
  a.run(hash_set("hash", {"f", "1"}));
  a.run(set_add("set", names(0, 127)));
  a.run(set_add("large set", names(0, 128)));
  a.run(set("long text", std::string(20'000, 'x')));
  a.run(incr("deleted"));
  a.run(del("deleted"));
  a.checkpoint();
  CHECK_FALSE(a.said("a", "preload"));  // the first start had no data
  a.start_again();
  CHECK(a.said("a", "the preload has read 4 keys"));
  const std::uint64_t before = a.disk_reads();
  CHECK(a.text("a", get("text")) == "v");
  CHECK(a.run(incr("counter")) == Result(std::int64_t{8}));
  CHECK(a.text("a", hash_get("hash", "f")) == "1");
  CHECK(a.run(set_size("set")) == Result(std::int64_t{127}));
  CHECK(a.disk_reads() == before);
  CHECK(a.run(set_size("large set")) == Result(std::int64_t{128}));
  CHECK(a.text("a", get("long text")).size() == 20'000);
  CHECK(a.disk_reads() >= before + 2);
}

TEST_CASE("a preload of many keys finds each of them, also in a table that was empty") {
  PreloadCluster a;
  const List keys = names(0, 10'000);
  for (const std::string& key : keys) {
    a.run(set(key, key));
  }
  a.checkpoint();
  a.at("a").config.preload_bytes = 10'000;
  a.start_again();
  const std::uint64_t before = a.disk_reads();
  for (const std::string& key : keys) {
    REQUIRE(a.text("a", get(key)) == key);
  }
  CHECK(a.disk_reads() == before);
}

TEST_CASE("a preload completes the objects that the replay has written") {
  PreloadCluster a;
  a.run(hash_set("h", {"kept", "1", "changed", "2", "removed", "3"}));
  a.checkpoint();
  a.run(hash_set("h", {"changed", "4"}));
  a.run(hash_del("h", {"removed"}));
  a.start_again();
  a.checkpoint();
  const std::uint64_t before = a.disk_reads();
  CHECK(a.text("a", hash_get("h", "kept")) == "1");
  CHECK(a.text("a", hash_get("h", "changed")) == "4");
  CHECK(a.run(hash_size("h")) == Result(std::int64_t{2}));
  CHECK(a.disk_reads() == before);
}

TEST_CASE("a preload keeps the writes that come while it runs, with or without a checkpoint") {
  for (const bool has_checkpoint : {false, true}) {
    PreloadCluster a;
    a.run(set("changed", "old"));
    a.run(set("deleted", "old"));
    a.run(set("kept", "old"));
    a.checkpoint();
    a.keeps_snapshot_jobs = true;
    a.at("a").config.preload_bytes = 1000;
    a.start_again();
    while (a.snapshot_jobs.at(0).second->params().kind != replica::SnapshotJobKind::preload) {
      a.run_snapshot_job();
    }
    a.run(set("changed", "new"));
    a.run(del("deleted"));
    if (has_checkpoint) {
      a.checkpoint();
    }
    a.run_all_jobs();
    CHECK(a.said("a", "the preload has read 1 key"));
    CHECK(a.text("a", get("changed")) == "new");
    CHECK(a.text("a", get("deleted")).empty());
  }
}

TEST_CASE("the walk before a preload reads large values in several jobs") {
  PreloadCluster a;
  for (const std::string& key : names(0, 40)) {
    a.run(set(key, std::string(1U << 20U, 'x')));
  }
  a.checkpoint();
  a.keeps_snapshot_jobs = true;
  a.start_again();
  int jobs = 0;
  for (; a.snapshot_jobs.at(0).second->params().kind == replica::SnapshotJobKind::keys; ++jobs) {
    CHECK(a.snapshot_jobs.at(0).second->params().saves_cold_reads);
    a.run_snapshot_job();
  }
  CHECK(jobs == 3);
}

TEST_CASE("a preload leaves a quarter of memory free") {
  constexpr std::uint64_t memory = 1U << 20U;
  PreloadCluster a;
  for (const std::string& key : names(0, 900)) {
    a.run(set(key, std::string(1000, 'x')));
  }
  a.checkpoint();
  a.at("a").config.memory_bytes = memory;
  a.start_again();
  CHECK(a.said("a", "--memory has no room for more"));
  CHECK(100 * a.view("a").table_bytes / memory == 75);
}

}  // namespace
}  // namespace starling::test
