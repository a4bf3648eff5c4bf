// Connections between nodes: dialling, silence and cut links.
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

TEST_CASE("two nodes that dial each other at once keep one connection, the same on both sides") {
  TestCluster cluster;
  cluster.add("a", {"b"});
  cluster.add("b", {"a"});
  cluster.run_ms(2000);
  CHECK(cluster.connections("a", "b") == 1);
  cluster.ask("a", set("from a", "1"));
  cluster.ask("b", set("from b", "2"));
  REQUIRE(cluster.converge());
  cluster.run_ms(5000);
  CHECK(cluster.connections("a", "b") == 1);
}

TEST_CASE("a node that dies is dialled until it is back, and then gets what it missed") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.kill("b");
  cluster.run_ms(3000);
  cluster.ask("a", set("k", "while b was away"));
  CHECK_FALSE(cluster.view("a").peers.front().connected);
  cluster.at("b").config.join.clear();  // it was a member, so it needs no --join
  cluster.start("b");
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("k")) == "while b was away");
}

TEST_CASE("a member that was replaced is not looked for where its successor answers") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.kill("b");
  cluster.at("b").store = std::make_unique<TestStore>();
  cluster.start("b");
  cluster.run_ms(1000);
  REQUIRE(cluster.view("a").peers.size() == 2);
  cluster.sent.clear();
  cluster.run_ms(20'000);
  CHECK(cluster.messages<wire::Hello>("a", "b").empty());
}

TEST_CASE("a peer that is silent for too long is given up and dialled again") {
  TestCluster cluster;
  meet(cluster, {"b"});
  bool silent = true;
  cluster.network = [&](const std::string&, const std::string&, wire::PeerMessage&) {
    return !silent;
  };
  cluster.run_ms(6000);
  CHECK(cluster.said("a", "silent"));
  for (const std::string name : {"a", "b"}) {  // whichever of them had dialled
    CHECK(cluster.view(name).peers.front().dial_problem.starts_with("it has"));
  }
  silent = false;
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge());
}

TEST_CASE("a peer whose message is long in coming is not silent") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage&) {
    return false;
  };
  for (int second = 0; second < 20; ++second) {
    for (const std::string name : {"a", "b"}) {
      for (const ConnectionId connection : cluster.connections_of(name)) {
        cluster.at(name).replica->step(replica::PeerHeard{connection}, cluster.now);
      }
    }
    cluster.run_ms(1000);
  }
  CHECK_FALSE(cluster.said("a", "silent"));
  CHECK(cluster.connections("a", "b") == 1);
}

TEST_CASE("of a node that was cut off from all, one link can be healed") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  cluster.ask("a", command(CommandCode::partition, "", {}));
  cluster.run_ms(1000);
  REQUIRE(cluster.connections("a", "b") == 0);
  cluster.ask("a", command(CommandCode::heal, "", {"b"}));
  CHECK(cluster.within_ms(5000, [&] { return cluster.connections("a", "b") == 1; }));
  cluster.run_ms(5000);
  CHECK(cluster.connections("a", "c") == 0);
  for (const auto& peer : cluster.view("a").peers) {
    CHECK(peer.cut == (peer.name == "c"));
  }
}

TEST_CASE("no client of the native protocol reaches the texts of scripts") {
  TestCluster cluster;
  meet(cluster, {});
  for (const CommandCode code : {CommandCode::get, CommandCode::del, CommandCode::scan,
                                 CommandCode::export_, CommandCode::why}) {
    auto one = command(code, "scripts");
    one.db = 255;
    CHECK(cluster.refusal("a", one) == ErrorCode::bad_request);
    one.key = "k";
    cluster.ask("a", one);
  }
}

TEST_CASE("a cut node exchanges nothing; healed, it has everything, and so have the others") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  cluster.ask("a", command(CommandCode::partition, "", {"b"}));
  cluster.run_ms(200);
  CHECK(cluster.connections("a", "b") == 0);
  CHECK(cluster.connections("a", "c") == 1);
  cluster.ask("c", command(CommandCode::partition, ""));
  cluster.run_ms(200);
  cluster.ask("a", incr("n", 1));
  cluster.ask("b", incr("n", 2));
  cluster.ask("c", incr("n", 4));
  cluster.run_ms(3000);
  CHECK(cluster.text("a", get("n")) == "1");
  CHECK(cluster.text("b", get("n")) == "2");
  CHECK(cluster.text("c", get("n")) == "4");
  cluster.ask("c", command(CommandCode::heal, ""));
  cluster.ask("a", command(CommandCode::heal, ""));
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("n")) == "7");
}

TEST_CASE("only a cut of a member that is known by name, and only where faults are allowed") {
  TestCluster cluster;
  meet(cluster, {"b"});
  CHECK(cluster.refusal("a", command(CommandCode::partition, "", {"nobody"})) ==
        ErrorCode::bad_request);
  cluster.at("a").config.allow_faults = false;
  cluster.restart("a");
  CHECK(cluster.refusal("a", command(CommandCode::partition, "")) == ErrorCode::refused);
}

}  // namespace
}  // namespace starling::test
