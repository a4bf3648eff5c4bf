// When a node serves clients (R5.7).
#include <functional>
#include <set>
#include <string>

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

bool any_contains(const std::vector<std::string>& texts, const std::string& part) {
  return std::ranges::any_of(texts, [&](const auto& text) { return text.contains(part); });
}

TEST_CASE("a new node without --join serves at once") {
  TestCluster cluster;
  cluster.add("a");
  CHECK(cluster.view("a").ready);
  cluster.ask("a", set("k", "v"));
  CHECK(cluster.text("a", get("k")) == "v");
}

TEST_CASE("a new node that joins serves nothing until it has what its first contact had") {
  TestCluster cluster;
  cluster.add("a");
  cluster.ask("a", set("k", "v"));
  bool hold_back = true;
  cluster.network = [&](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !hold_back || !std::holds_alternative<wire::Push>(message);
  };
  cluster.add("b", {"a"});
  cluster.run_ms(2000);
  CHECK_FALSE(cluster.view("b").ready);
  CHECK(any_contains(cluster.view("b").not_ready_reasons(), "catching up"));
  CHECK(cluster.refusal("b", get("k")) == ErrorCode::not_ready);
  CHECK(cluster.refusal("b", set("k", "w")) == ErrorCode::not_ready);
  CHECK_FALSE(cluster.refusal("b", command(CommandCode::status, "")));
  hold_back = false;
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").ready; }));
  CHECK(cluster.text("b", get("k")) == "v");
}

// The member that the new node met first may lose its disk before anybody has its latest entries.
TEST_CASE("a new node serves once it has what any ready member has") {
  TestCluster cluster;
  cluster.add("a");
  cluster.ask("a", set("k", "v"));
  cluster.add("b", {"a"});
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").ready; }));
  cluster.network = [](const std::string& from, const std::string&, wire::PeerMessage& message) {
    return from != "a" || !std::holds_alternative<wire::Push>(message);
  };
  cluster.ask("a", set("last", "v"));
  cluster.add("c", {"a"});
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("c").ready; }));
  CHECK(cluster.text("c", get("k")) == "v");
  CHECK(cluster.text("c", get("last")).empty());
}

TEST_CASE("a new node that reaches nobody says so, and waits") {
  TestCluster cluster;
  cluster.add("b", {"a"});
  cluster.run_ms(10'000);
  CHECK_FALSE(cluster.view("b").ready);
  CHECK(any_contains(cluster.view("b").not_ready_reasons(), "no member"));
  CHECK(any_contains(cluster.view("b").not_ready_reasons(), "it is unreachable"));
  CHECK(cluster.times_said("b", "--join a has led to no member yet") == 1);
  cluster.add("a");
  REQUIRE(cluster.within_ms(10'000, [&] { return cluster.view("b").ready; }));
}

TEST_CASE("a new node that is to join itself says so") {
  TestCluster cluster;
  cluster.aliases["elsewhere"] = "b";
  cluster.add("b", {"elsewhere"});
  cluster.run_ms(3000);
  CHECK_FALSE(cluster.view("b").ready);
  CHECK(any_contains(cluster.view("b").not_ready_reasons(), "that is this node itself"));
  CHECK(cluster.times_said("b", "that is this node itself") == 1);
}

TEST_CASE("a node that was ready once is ready at once after a restart, whoever is unreachable") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.run_ms(1000);
  cluster.kill("a");
  cluster.restart("b");
  CHECK(cluster.view("b").ready);
  CHECK_FALSE(cluster.refusal("b", set("k", "v")));
}

TEST_CASE("a node that stopped before it was ready goes on catching up") {
  TestCluster cluster;
  cluster.add("a");
  cluster.ask("a", set("k", "v"));
  bool hold_back = true;
  cluster.network = [&](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !hold_back || !std::holds_alternative<wire::Push>(message);
  };
  cluster.add("b", {"a"});
  cluster.run_ms(500);
  cluster.restart("b");
  CHECK_FALSE(cluster.view("b").ready);
  hold_back = false;
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").ready; }));
}

TEST_CASE("two fresh nodes that name each other have nothing to wait for") {
  TestCluster cluster;
  cluster.add("a", {"b"});
  cluster.add("b", {"a"});
  REQUIRE(
      cluster.within_ms(3000, [&] { return cluster.view("a").ready && cluster.view("b").ready; }));
}

TEST_CASE("a joiner below everybody's floor gets the state itself (R7.1)") {
  Config truncating;
  truncating.checkpoint_age = std::chrono::milliseconds(10);
  TestCluster cluster;
  cluster.add("a", {}, truncating);
  for (int i = 0; i < 200; ++i) {
    cluster.ask("a", incr("n"));
    cluster.run_ms(20);
  }
  REQUIRE(cluster.at("a").store->bounds().first > 1);
  cluster.restart("a");  // otherwise it would push truncated entries from memory
  cluster.add("b", {"a"});
  REQUIRE(cluster.within_ms(10'000, [&] { return cluster.view("b").ready; }));
  CHECK(cluster.view("b").state_syncs == 1);
  CHECK(cluster.text("b", get("n")) == "200");
  CHECK(cluster.converge());
}

TEST_CASE("the slices of a state follow each other at once") {
  Config config;
  config.checkpoint_age = std::chrono::milliseconds(10);
  config.window_bytes = 500;
  TestCluster cluster;
  cluster.add("a", {}, config);
  for (int i = 0; i < 200; ++i) {
    cluster.ask("a", set("key" + std::to_string(i), std::string(100, 'x')));
    cluster.run_ms(20);
  }
  cluster.restart("a");
  cluster.add("b", {"a"});
  const auto slices = [&] { return cluster.messages<wire::StateRows>("a", "b").size(); };
  REQUIRE(cluster.within_ms(10'000, [&] { return slices() > 0; }));
  const std::uint64_t begun_us = cluster.now.monotonic_us;
  REQUIRE(cluster.within_ms(10'000, [&] { return cluster.view("b").ready; }));
  CHECK(slices() > 20);
  CHECK(cluster.now.monotonic_us - begun_us < slices() * 5'000);
}

TEST_CASE("the log keeps to its budget while another node copies the state (R7.4)") {
  Config config;
  config.log_budget_bytes = 4u << 10;
  config.checkpoint_bytes = 4u << 10;
  TestCluster cluster;
  cluster.add("a", {}, config);
  cluster.add("b", {"a"}, config);
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").ready; }));
  const auto write = [&](int count) {
    for (int i = 0; i < count; ++i) {
      cluster.ask("a", set("key" + std::to_string(i % 50), std::string(100, 'x')));
      cluster.run_ms(20);
    }
  };
  cluster.kill("b");
  write(200);
  cluster.restart("a");  // otherwise it would push truncated entries from memory
  bool copies = false;
  cluster.network = [&](const std::string& from, const std::string&, wire::PeerMessage& message) {
    copies = copies || (from == "a" && std::holds_alternative<wire::StateRows>(message));
    return !std::holds_alternative<wire::StateRows>(message);  // the state transfer never ends
  };
  cluster.start("b");
  REQUIRE(cluster.within_ms(10'000, [&] { return copies; }));
  write(500);  // 100 bytes each, and their metadata
  CHECK(cluster.view("a").log_bytes < 8 * config.log_budget_bytes);
  CHECK(cluster.said("a", "--log-budget"));
  cluster.ask("a", set("last", "v"));
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage&) { return true; };
  REQUIRE(cluster.converge(60'000));
  CHECK(cluster.text("b", get("last")) == "v");
}

TEST_CASE("the source of a state keeps its snapshot only until the peer has the copy") {
  Config config;
  config.log_budget_bytes = 4u << 10;
  config.checkpoint_bytes = 4u << 10;
  TestCluster cluster;
  const auto write = [&] {
    for (int i = 0; i < 200; ++i) {
      cluster.ask("a", set("key" + std::to_string(i % 50), std::string(100, 'x')));
      cluster.run_ms(20);
    }
  };
  cluster.add("a", {}, config);
  write();
  cluster.restart("a");  // otherwise it would push truncated entries from memory
  SUBCASE("the copy ends, so later writes cause no warning") {
    cluster.add("b", {"a"}, config);
    cluster.run_ms(3000);
    REQUIRE(cluster.view("b").state_syncs == 1);
    write();
    CHECK_FALSE(cluster.said("a", "--log-budget"));
    cluster.run_ms(40'000);
  }
  SUBCASE("the last slice is lost, and the peer never asks again") {
    bool is_sent = false;
    cluster.network = [&](const std::string&, const std::string&, wire::PeerMessage& message) {
      is_sent = is_sent || std::holds_alternative<wire::StateRows>(message);
      return !is_sent;
    };
    cluster.add("b", {"a"}, config);
    cluster.run_ms(290'000);
    CHECK(cluster.at("a").store->open_snapshots() == 1);
    cluster.run_ms(20'000);
  }
  CHECK(cluster.at("a").store->open_snapshots() == 0);
}

TEST_CASE("the log does not outgrow its budget where the same keys are written again and again") {
  Config config;
  config.log_budget_bytes = 4u << 10;
  config.checkpoint_bytes = 4u << 10;
  config.checkpoint_age = std::chrono::hours(1);
  TestCluster cluster;
  cluster.add("a", {}, config);
  for (int i = 0; i < 1000; ++i) {
    cluster.ask("a", set("key", std::string(100, 'x')));
    cluster.run_ms(20);
  }
  CHECK(cluster.view("a").log_bytes < 8 * config.log_budget_bytes);
}

// Three nodes with very short logs. c writes while both others are away. a gets these writes by
// state transfer from c, and b gets them by state transfer from a.
class TakesOverTwice {
 public:
  TakesOverTwice() {
    Config config;
    config.log_budget_bytes = 0;
    config.checkpoint_age = std::chrono::hours(1);
    for (const char* name : {"a", "b", "c"}) {
      cluster.add(name, {"a"}, config);
    }
    REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
    cluster.network = [&](const std::string& from, const std::string& to, wire::PeerMessage& sent) {
      return !away.contains(from) && !away.contains(to) &&
             (!on_its_way || on_its_way(from, to, sent));
    };
  }
  void take_over(const std::string& key) {
    away = {"a", "b"};
    cluster.run_ms(7000);
    cluster.ask("c", set(key, "c"));
    (void)cluster.ask("c", command(CommandCode::status, "", {}, 1));  // makes a checkpoint
    cluster.run_ms(3000);
    cluster.restart("c");  // otherwise it would push truncated entries from memory
    away = {"b"};
    await_take_over("a");
    cluster.kill("c");
    away = {};
    await_take_over("b");
    cluster.start("c");
    REQUIRE(cluster.converge());
    CHECK(cluster.text("b", get(key)) == "c");
  }

  TestCluster cluster;
  std::set<std::string> away;
  std::function<bool(const std::string&, const std::string&, wire::PeerMessage&)> on_its_way;

 private:
  void await_take_over(const std::string& node) {
    const std::uint64_t before = cluster.view(node).state_syncs;
    REQUIRE(cluster.within_ms(20'000, [&] { return cluster.view(node).state_syncs > before; }));
  }
};

// Seed 50823: b took an old answer for the present state of a. It did not find its own writes
// there, and dropped them.
TEST_CASE("a late answer about an earlier state is not taken for the state of now") {
  TakesOverTwice both;
  TestCluster& cluster = both.cluster;
  cluster.ask("a", set("old", "x"));
  REQUIRE(cluster.converge());
  both.take_over("first");
  const auto answers = cluster.messages<wire::StateRows>("a", "b");
  const auto early =
      std::ranges::find_if(answers, [](const auto& answer) { return !answer.symbols.empty(); });
  REQUIRE(early != answers.end());
  bool repeated = false;
  both.on_its_way = [&](const std::string& from, const std::string& to, wire::PeerMessage& sent) {
    if (!repeated && from == "a" && to == "b" && std::holds_alternative<wire::Heartbeat>(sent)) {
      sent = *early;  // replaces the heartbeat
      repeated = true;
    }
    return true;
  };
  cluster.run_ms(2000);
  REQUIRE(repeated);
  both.take_over("second");
  CHECK(cluster.text("b", get("old")) == "x");
  CHECK(cluster.text("b", get("first")) == "c");
}

// Seed 202622: two processes on copies of one directory had the same node id. One of them had
// requested a snapshot before this process started.
TEST_CASE("a cut of an earlier process is not taken for one of now") {
  TakesOverTwice both;
  TestCluster& cluster = both.cluster;
  both.take_over("first");
  const std::uint64_t before = cluster.messages<wire::StateRows>("a", "b").front().cut;
  cluster.kill("a");
  cluster.start("a");
  REQUIRE(cluster.converge());
  cluster.sent.clear();
  both.take_over("second");
  CHECK(cluster.messages<wire::StateRows>("a", "b").front().cut != before);
}

TEST_CASE("a directory belongs to one cluster") {
  TestStore store;
  Config config;
  config.name = "a";
  REQUIRE(Replica::open(store, config, {1, 1'790'000'000'000}));
  config.cluster = "another";
  const auto opened = Replica::open(store, config, {1, 1'790'000'000'000});
  REQUIRE_FALSE(opened);
  CHECK(opened.error().code == StoreError::Code::refused);
}

TEST_CASE("every start takes a new origin, also where the clock went back (R1.2)") {
  TestStore store;
  Config config;
  config.name = "a";
  std::vector<Origin> origins;
  for (const std::uint64_t ms :
       {1'790'000'000'000ULL, 1'790'000'000'000ULL, 1'700'000'000'000ULL}) {
    config.random_seed = origins.size();
    const auto opened = Replica::open(store, config, {1, ms});
    REQUIRE(opened);
    origins.push_back((*opened)->view({1, ms}).origin);
  }
  CHECK(origins[0].node == origins[2].node);
  CHECK(origins[0].epoch < origins[1].epoch);
  CHECK(origins[1].epoch < origins[2].epoch);
}

}  // namespace
}  // namespace starling::test
