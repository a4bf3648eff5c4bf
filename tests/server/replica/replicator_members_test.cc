// The members that a node knows: what it says about them, and how it forgets them.
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

TEST_CASE(
    "when a member was last heard, and what it was sent, stays known while it is unreachable") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.ask("a", set("k", "for b"));
  REQUIRE(cluster.converge());
  const auto of_b = [&] { return cluster.view("a").peers.front(); };
  const std::uint64_t sent = of_b().bytes_sent;
  REQUIRE(sent > 0);
  cluster.kill("b");
  cluster.run_ms(8000);
  CHECK_FALSE(of_b().connected);
  REQUIRE(of_b().heard.has_value());
  CHECK(of_b().heard->ms_ago >= 7000);
  CHECK(of_b().bytes_sent == sent);
  cluster.start("b");
  cluster.ask("a", set("k", "for b again"));
  REQUIRE(cluster.converge());
  CHECK(of_b().connected);
  CHECK(of_b().heard->ms_ago < 2000);
  CHECK(of_b().bytes_sent > sent);
}

TEST_CASE("of a member that was not heard since the start nobody knows when it was") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.kill("b");
  cluster.kill("a");
  cluster.start("a");
  cluster.run_ms(1000);
  CHECK(cluster.view("a").peers.front().name == "b");
  CHECK_FALSE(cluster.view("a").peers.front().heard.has_value());
}

TEST_CASE("a cluster that is full learns of nobody more, and says so once") {
  TestCluster cluster;
  meet(cluster, {"b"});
  const ConnectionId connection = cluster.connections_of("a").front();
  wire::MemberFacts facts;
  for (std::uint64_t node = 1; node <= wire::max_members; ++node) {
    facts.members.push_back({node, "m" + std::to_string(node), {}, {}, {}, 1});
  }
  const auto tell = [&] {
    cluster.at("a").replica->step(replica::PeerReceived{connection, facts, 100}, cluster.now);
    cluster.run_ms(1000);
  };
  tell();
  tell();
  CHECK(cluster.view("a").peers.size() == wire::max_members - 1);
  CHECK(cluster.times_said("a", "no room for") == 1);
  cluster.ask("a", set("k", "v"));
  CHECK(cluster.text("b", get("k")) == "v");
}

TEST_CASE("nobody waits for a member that was forgotten, and it is refused when it returns") {
  TestCluster cluster;
  for (const char* name : {"a", "b", "c"}) {
    cluster.add(name, {"a"});
  }
  REQUIRE(cluster.within_ms(3000, [&] {
    return cluster.view("a").peers.size() == 2 && cluster.view("b").peers.size() == 2;
  }));
  REQUIRE(cluster.converge());
  const Command forget{wire::CommandCode::forget, 0, "", {"c"}, 0};
  CHECK(cluster.refusal("a", forget) == ErrorCode::bad_request);  // the member is not away
  cluster.kill("c");
  cluster.run_ms(500);
  CHECK(cluster.refusal("a", command(CommandCode::forget, "", {"c", "typo"})) ==
        ErrorCode::bad_request);
  CHECK_FALSE(cluster.refusal("a", forget));  // the refused command has forgotten nobody
  REQUIRE(cluster.within_ms(5000, [&] { return cluster.view("b").peers.size() == 1; }));
  CHECK(cluster.view("a").degraded_reasons().empty());
  CHECK(cluster.refusal("a", forget) == ErrorCode::bad_request);  // it is no member any more
  cluster.ask("a", set("k", "v"));
  cluster.start("c");
  REQUIRE(cluster.within_ms(10'000, [&] { return !cluster.view("c").ready; }));
  CHECK(cluster.view("c").not_ready_reasons().front().contains("kvctl salvage"));
  cluster.run_ms(7000);
  for (const std::string& reason : cluster.view("c").degraded_reasons()) {
    // The node c itself is forgotten, so it must not advise to forget others.
    CHECK_MESSAGE(!reason.contains("kvctl forget"), reason);
  }
  CHECK(cluster.refusal("c", set("k", "w")) == ErrorCode::not_ready);
  CHECK(cluster.view("a").peers.size() == 1);
  cluster.restart("c");  // c remembers it after a restart
  CHECK_FALSE(cluster.view("c").ready);
  cluster.at("c").events.clear();
  cluster.restart("c");
  cluster.run_ms(100);
  CHECK(cluster.said("c", "refuse this node for good"));
}

TEST_CASE("the --join address of a forgotten member leads to no stranger") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  cluster.kill("a");
  cluster.run_ms(500);
  REQUIRE_FALSE(cluster.refusal("b", command(CommandCode::forget, "", {"a"})));
  cluster.run_ms(2000);
  cluster.at("a").store = std::make_unique<TestStore>();
  cluster.at("a").config.random_seed = 99;
  cluster.start("a");
  cluster.restart("b");
  cluster.run_ms(5000);
  CHECK(cluster.view("a").peers.empty());
  CHECK(cluster.view("b").peers.size() == 1);
}

TEST_CASE("partition cuts off the member that has the name now") {
  for (const std::uint64_t seed : {11, 12, 13, 14}) {  // its id is below or above the earlier one
    TestCluster cluster;
    meet(cluster, {"b"});
    cluster.kill("b");
    cluster.at("b").store = std::make_unique<TestStore>();
    cluster.at("b").config.random_seed = seed;
    cluster.start("b");
    REQUIRE(cluster.within_ms(5000, [&] { return cluster.view("b").ready; }));
    REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::partition, "", {"b"})));
    CHECK(std::ranges::none_of(cluster.view("a").peers, &replica::PeerView::connected));
  }
}

TEST_CASE("a node that reaches no majority forgets a member only when forced") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  const Command forget = command(CommandCode::forget, "", {"b"});
  cluster.kill("b");
  cluster.kill("c");
  cluster.run_ms(7'000);
  CHECK(cluster.refusal("a", forget) == ErrorCode::bad_request);
  CHECK(cluster.view("a").peers.size() == 2);
  // A member with an empty disk comes back as a new one. The old one no longer counts as away.
  cluster.at("b").store = std::make_unique<TestStore>();
  cluster.start("b");
  REQUIRE(cluster.within_ms(10'000, [&] { return cluster.view("b").ready; }));
  CHECK_FALSE(cluster.refusal("a", forget));
  cluster.kill("b");
  cluster.run_ms(7'000);
  CHECK(cluster.refusal("a", forget) == ErrorCode::bad_request);
  CHECK_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"b", "c"}, 1)));
  CHECK(cluster.view("a").peers.empty());
}

TEST_CASE("status says what a member costs that is unreachable, and what to do about it") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.ask("a", incr("n", 5));
  REQUIRE(cluster.converge());
  cluster.run_ms(2000);
  cluster.kill("b");
  cluster.ask("a", del("n"));
  cluster.ask("a", set("k", std::string(5000, 'x')));
  const auto costs = [&](const std::string& text) {
    // A status with digests makes a checkpoint.
    (void)cluster.ask("a", command(CommandCode::status, "", {}, 1));
    cluster.run_ms(6000);
    const auto reasons = cluster.view("a").degraded_reasons();
    return std::ranges::any_of(reasons, [&](const auto& one) { return one.contains(text); });
  };
  CHECK(costs("KiB of log are kept for it, and "));
  CHECK(costs("bytes of tombstones; if it will not return, run `kvctl forget b`"));
  CHECK(cluster.view("a").peers.front().tombstone_bytes > 0);
  CHECK(cluster.view("a").peers.front().tombstone_bytes < 200);
  cluster.start("b");
  REQUIRE(cluster.converge());
  CHECK(cluster.view("a").degraded_reasons().empty());
}

TEST_CASE("status says whose clock is wrong") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  cluster.run_ms(1000);
  for (const char* name : {"a", "b", "c"}) {
    CHECK(cluster.view(name).degraded_reasons().empty());
  }
  cluster.network = [](const std::string& from, const std::string& to, wire::PeerMessage& sent) {
    if (auto* heartbeat = std::get_if<wire::Heartbeat>(&sent)) {
      // The clock of c is an hour behind.
      heartbeat->clock_ms += from == "c" ? -3'600'000 : to == "c" ? 3'600'000 : 0;
    }
    return true;
  };
  cluster.run_ms(1000);
  const auto only_reason = [&](const std::string& name) {
    const auto reasons = cluster.view(name).degraded_reasons();
    REQUIRE(reasons.size() == 1);
    return reasons.front();
  };
  CHECK(only_reason("a").contains("the clock of c is 3600 s behind"));
  CHECK(only_reason("b").contains("the clock of c is 3600 s behind"));
  CHECK(only_reason("c").contains("the clock of this node is 3600 s behind"));
}

TEST_CASE("a third node says that two others have one name") {
  TestCluster cluster;
  meet(cluster, {"b"});
  Config config;
  cluster.add("c", {"a"}, config);
  cluster.at("c").config.name = "b";
  cluster.restart("c");
  REQUIRE(cluster.within_ms(10'000, [&] { return cluster.connections("a", "c") == 1; }));
  cluster.run_ms(1000);
  const auto reasons = cluster.view("a").degraded_reasons();
  CHECK(std::ranges::any_of(reasons, [](const std::string& reason) {
    return reason.contains("two live nodes are named \"b\"");
  }));
}

TEST_CASE("nodes that reach a majority forget a member that is unreachable for too long") {
  Config config;
  config.away_limit = std::chrono::seconds(10);
  TestCluster cluster;
  meet(cluster, {"b", "c"}, config);
  cluster.ask("c", command(CommandCode::partition, "", {}));
  cluster.run_ms(9'000);
  CHECK(cluster.view("a").peers.size() == 2);
  cluster.run_ms(3'000);
  CHECK(cluster.view("a").peers.size() == 1);
  CHECK(cluster.view("b").peers.size() == 1);
  CHECK(cluster.view("c").peers.size() == 2);  // c reaches no member, and so must not forget any
  // The node that noticed first logs it. The other one hears of it.
  CHECK((cluster.said("a", "--away-limit") || cluster.said("b", "--away-limit")));
}

TEST_CASE("a member that others still see is not forgotten, however long one link is broken") {
  Config config;
  config.away_limit = std::chrono::seconds(10);
  TestCluster cluster;
  meet(cluster, {"b", "c"}, config);
  cluster.ask("a", command(CommandCode::partition, "", {"c"}));
  cluster.run_ms(40'000);
  for (const char* name : {"a", "b", "c"}) {
    CHECK(cluster.view(name).peers.size() == 2);
    CHECK(cluster.view(name).ready);
  }
}

TEST_CASE("two sides that have forgotten each other both go on, apart") {
  TestCluster cluster;
  cluster.aliases["b.example"] = "b";
  meet(cluster, {"b"});
  cluster.ask("b", command(CommandCode::partition, "", {}));
  cluster.run_ms(500);
  CHECK(cluster.refusal("a", command(CommandCode::forget, "", {"b"})) == ErrorCode::bad_request);
  REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"b"}, 1)));
  REQUIRE_FALSE(cluster.refusal("b", command(CommandCode::forget, "", {"a"}, 1)));
  cluster.ask("b", command(CommandCode::heal, "", {}));
  cluster.at("a").config.join = {"b.example"};  // a dials it again
  cluster.restart("a");
  cluster.run_ms(10'000);
  CHECK(cluster.said("b", "refused for good"));
  for (const char* name : {"a", "b"}) {
    CHECK(cluster.view(name).ready);
    cluster.ask(name, set("k", name));
    CHECK(cluster.text(name, get("k")) == name);
  }
}

// The disk of b is older than the seal of c, so b accepts more entries from c.
TEST_CASE("a disk from before a member was forgotten and sealed is refused if it has too much") {
  TestCluster cluster;
  for (const char* name : {"a", "b", "c"}) {
    cluster.add(name, {"a"});
  }
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
  cluster.ask("c", set("k", "shared"));
  REQUIRE(cluster.converge());
  cluster.run_ms(2000);
  auto old = cluster.at("b").store->restarted();
  std::string alone = "c";
  cluster.network = [&](const std::string& from, const std::string& to, wire::PeerMessage&) {
    return from != alone && to != alone;
  };
  cluster.run_ms(7'000);
  REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"c"})));
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("b").applied.seals().empty(); }));
  cluster.kill("b");
  cluster.at("b").store = std::move(old);
  alone = "a";
  cluster.start("b");
  cluster.ask("c", set("k", "too late"));
  REQUIRE(cluster.within_ms(20'000, [&] { return cluster.text("b", get("k")) == "too late"; }));
  alone = "";
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("c").ready; }));
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("b").ready; }));
  CHECK(cluster.text("a", get("k")) == "shared");
  CHECK(cluster.view("b").not_ready_reasons().front().contains("kvctl salvage"));
}

}  // namespace
}  // namespace starling::test
