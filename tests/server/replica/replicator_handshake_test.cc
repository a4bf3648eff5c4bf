// Hello and Goodbye: which nodes may connect (R6).
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using Reason = wire::Goodbye::Reason;

std::vector<Reason> goodbyes(const TestCluster& cluster, const std::string& from,
                             const std::string& to) {
  std::vector<Reason> reasons;
  for (const auto& goodbye : cluster.messages<wire::Goodbye>(from, to)) {
    reasons.push_back(goodbye.reason);
  }
  return reasons;
}

bool has(const std::vector<Reason>& reasons, Reason reason) {
  return std::ranges::find(reasons, reason) != reasons.end();
}

TEST_CASE("a node of another cluster is refused, and both say so") {
  TestCluster cluster;
  cluster.add("a");
  Config other;
  other.cluster = "another";
  cluster.add("b", {"a"}, other);
  cluster.run_ms(500);
  CHECK(has(goodbyes(cluster, "a", "b"), Reason::wrong_cluster));
  CHECK(cluster.said("a", "another"));
  CHECK(cluster.connections("a", "b") == 0);
  CHECK(cluster.view("a").peers.empty());
}

TEST_CASE("another protocol version is refused") {
  TestCluster cluster;
  cluster.network = [](const std::string& from, const std::string&, wire::PeerMessage& message) {
    if (auto* hello = std::get_if<wire::Hello>(&message); hello != nullptr && from == "b") {
      hello->protocol = wire::protocol_version + 1;
    }
    return true;
  };
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.run_ms(500);
  CHECK(has(goodbyes(cluster, "a", "b"), Reason::wrong_protocol));
  CHECK(cluster.said("a", "protocol"));
}

TEST_CASE("a node that reaches itself hangs up and does not try again") {
  TestCluster cluster;
  cluster.aliases["another name of a"] = "a";
  cluster.add("a", {"another name of a"});
  cluster.run_ms(10'000);
  CHECK(has(goodbyes(cluster, "a", "a"), Reason::self));
  CHECK(cluster.messages<wire::Hello>("a", "a").size() <= 2);
}

TEST_CASE("a second process with the identity of a node is refused, and health says so") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.clone("b", "copy").config.join = {"b"};
  cluster.restart("copy");
  cluster.run_ms(10'000);
  const bool refused = has(goodbyes(cluster, "b", "copy"), Reason::same_node) ||
                       has(goodbyes(cluster, "copy", "b"), Reason::same_node);
  CHECK(refused);
  const auto reasons = cluster.view("b").degraded_reasons();
  CHECK(std::ranges::any_of(reasons, [](const auto& r) { return r.contains("identity"); }));
}

TEST_CASE("two processes with one identity that reach a third one both replicate, and it says so") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.clone("b", "copy");
  cluster.run_ms(2000);
  const auto told = [&] {
    const auto reasons = cluster.view("a").degraded_reasons();
    return std::ranges::any_of(reasons, [](const auto& r) { return r.contains("identity"); });
  };
  CHECK(told());
  CHECK(cluster.said("a", "identity"));
  CHECK(cluster.connections("a", "b") == 1);
  CHECK(cluster.connections("a", "copy") == 1);
  cluster.ask("b", set("of b", "1"));
  cluster.ask("copy", set("of copy", "2"));
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("of copy")) == "2");
  CHECK(cluster.text("copy", get("of b")) == "1");
  cluster.kill("copy");
  cluster.run_ms(100);
  CHECK_FALSE(told());
}

TEST_CASE("two histories of one origin are a fork: no replication, and an alarm (I1)") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge());
  cluster.network = [](const std::string& from, const std::string&, wire::PeerMessage& message) {
    if (auto* hello = std::get_if<wire::Hello>(&message); hello != nullptr && from == "b") {
      for (auto& stream : hello->hashes) {
        stream.hash ^= 1;
      }
    }
    return true;
  };
  cluster.restart("b");
  cluster.run_ms(1000);
  CHECK(has(goodbyes(cluster, "a", "b"), Reason::fork));
  CHECK(cluster.said("a", "fork"));
  CHECK(cluster.connections("a", "b") == 0);
}

TEST_CASE("impostors under ever new names do not fill the memory of a node") {
  TestCluster cluster;
  auto& node = cluster.add("a");
  cluster.run_ms(10);
  wire::Hello hello;
  hello.cluster = Config().cluster;
  hello.node = cluster.view("a").node;
  hello.origin = {hello.node, 1, 1};
  for (ConnectionId connection = 1000; connection < 2000; ++connection) {
    hello.name = "impostor " + std::to_string(connection);
    node.replica->step(replica::PeerConnected{connection, std::nullopt}, cluster.now);
    node.replica->step(replica::PeerReceived{connection, hello, 100}, cluster.now);
    node.replica->step(replica::PeerClosed{connection}, cluster.now);
    cluster.run_ms(1);
  }
  const auto reasons = cluster.view("a").degraded_reasons();
  CHECK(reasons.size() >= 1);
  CHECK(reasons.size() <= 16);
  CHECK(reasons.back().contains("impostor 1999"));
  cluster.run_ms(11'000);
  CHECK(cluster.view("a").degraded_reasons().empty());
}

TEST_CASE("two processes with one identity do not keep a third node busy") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.clone("b", "copy");
  cluster.sent.clear();
  cluster.run_ms(10'000);
  CHECK(cluster.messages<wire::Hello>("copy", "a").size() < 50);
  CHECK(cluster.messages<wire::Hello>("b", "a").size() < 50);
}

TEST_CASE("a stranger of 0.3.0 is not taken for a member because it has learned the member list") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b");
  cluster.ask("a", set("k", "a"));
  cluster.ask("b", set("k", "b"));
  const std::uint64_t learned = cluster.view("a").node;
  cluster.network = [&](const std::string& from, const std::string&, wire::PeerMessage& message) {
    if (auto* hello = std::get_if<wire::Hello>(&message); hello != nullptr && from == "b") {
      hello->feature_level = wire::json_feature;
      hello->members.push_back({learned, "a", "a", ""});
      hello->applied.advance({{strong_node, 2, 1}, 1});
    }
    return true;
  };
  cluster.at("b").config.join = {"a"};
  cluster.restart("b");
  cluster.run_ms(10'000);
  CHECK(cluster.said("a", "has voters of strong keys"));
  CHECK(cluster.view("a").peers.empty());
  CHECK(cluster.view("a").ready);
}

TEST_CASE("a node that stops says goodbye and serves nothing more") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.at("b").replica->step(replica::StopRequested{}, cluster.now);
  cluster.settle();
  CHECK(has(goodbyes(cluster, "b", "a"), Reason::shutting_down));
  CHECK(cluster.refusal("b", get("k")) == ErrorCode::not_ready);
}

}  // namespace
}  // namespace starling::test
