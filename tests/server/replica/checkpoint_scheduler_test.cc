// When a checkpoint begins (R5.2).
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

constexpr std::uint64_t minute_ms = 60'000;

class WritingNode {
 public:
  WritingNode() {
    Config config;
    config.checkpoint_bytes = 64u << 10;
    config.replay_bytes = 256u << 10;
    cluster.add("a", {}, config);
    REQUIRE(checkpoint_within_ms(minute_ms + 1000));  // what the first start has written
  }
  void write(std::size_t bytes) {
    for (std::size_t i = 0; i < bytes / 1000; ++i) {
      cluster.ask("a", set("key" + std::to_string(i), std::string(1000, 'x')));
    }
  }
  // True if nothing is dirty within this time.
  bool checkpoint_within_ms(std::uint64_t ms) {
    return cluster.within_ms(ms, [&] {
      const replica::View view = cluster.view("a");
      return view.state_position == view.log_position;
    });
  }

  TestCluster cluster;
};

TEST_CASE("a load that has ended gets its checkpoint after 3 seconds") {
  WritingNode node;
  node.write(16'000);
  CHECK_FALSE(node.checkpoint_within_ms(2900));
  CHECK(node.checkpoint_within_ms(200));
}

TEST_CASE("a load gets its last checkpoint after 3 seconds, however little is left for it") {
  WritingNode node;
  node.write(1000);
  while (node.cluster.view("a").state_position == 0) {
    node.cluster.ask("a", incr("counter" + std::to_string(node.cluster.view("a").log_position)));
  }
  node.write(1000);
  CHECK_FALSE(node.checkpoint_within_ms(2900));
  CHECK(node.checkpoint_within_ms(200));
}

TEST_CASE("writes to one key get a checkpoint when their log is long") {
  WritingNode node;
  const auto checkpoint_after = [&](int writes) {
    for (int i = 0; i < writes; ++i) {
      node.write(1000);
    }
    return node.checkpoint_within_ms(2500);
  };
  CHECK_FALSE(checkpoint_after(200));
  CHECK(checkpoint_after(100));
}

TEST_CASE("a light load that goes on has a checkpoint once a minute") {
  WritingNode node;
  node.write(16'000);
  for (std::uint64_t waited = 0; waited < minute_ms - 3000; waited += 2000) {
    node.write(1000);
    REQUIRE_FALSE(node.checkpoint_within_ms(2000));
  }
}

TEST_CASE("reads that pass over many removed elements bring a checkpoint") {
  TestCluster cluster;
  cluster.add("a", {}, {});
  std::vector<std::string> elements;
  for (int i = 0; i < 5000; ++i) {
    elements.push_back(std::to_string(i));
  }
  cluster.ask("a", set_add("s", elements));
  cluster.run_ms(minute_ms + 1000);
  elements.pop_back();
  cluster.ask("a", set_remove("s", elements));
  const auto is_clean_after = [&](int reads) {
    for (int i = 0; i < reads; ++i) {
      cluster.ask("a", set_members("s"));
    }
    cluster.run_ms(100);
    return cluster.view("a").state_position == cluster.view("a").log_position;
  };
  CHECK_FALSE(is_clean_after(100));
  CHECK(is_clean_after(400));
}

TEST_CASE("a few writes have a checkpoint after a minute") {
  WritingNode node;
  node.write(1000);
  CHECK_FALSE(node.checkpoint_within_ms(minute_ms - 1000));
  CHECK(node.checkpoint_within_ms(1100));
}

}  // namespace
}  // namespace starling::test
