// Replication between two or three cores, as their clients see it (R6).
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

TEST_CASE("nodes that name one other find all, and what one writes all read") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  CHECK(cluster.connections("b", "c") == 1);
  cluster.ask("c", set("k", "v"));
  REQUIRE(cluster.converge());
  CHECK(cluster.text("a", get("k")) == "v");
  CHECK(cluster.text("b", get("k")) == "v");
}

TEST_CASE("the digest of a peer also acknowledges the writes that it covers") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !std::holds_alternative<wire::Ack>(message) &&
           !std::holds_alternative<wire::Heartbeat>(message);
  };
  cluster.ask("a", set("k", "v"));
  CHECK_FALSE(cluster.text("a", command(CommandCode::why, "k", {})).contains("seen by a and b"));
  cluster.ask("a", command(CommandCode::status, "", {}, 1));
  CHECK(cluster.text("a", command(CommandCode::why, "k", {})).contains("seen by a and b"));
}

TEST_CASE("an add of what is there is written only where somebody else may have taken it away") {
  TestCluster cluster;
  cluster.add("a");
  cluster.ask("a", set_add("s", {"e"}));
  const VersionVector alone = cluster.view("a").applied;
  cluster.ask("a", set_add("s", {"e"}));
  CHECK(cluster.view("a").applied == alone);
  cluster.add("b", {"a"});
  REQUIRE(cluster.within_ms(5000, [&] { return cluster.view("b").ready; }));
  cluster.ask("a", command(CommandCode::partition, ""));
  cluster.ask("b", command(CommandCode::set_remove, "s", {"e"}));
  cluster.ask("a", set_add("s", {"e"}));
  CHECK(cluster.view("a").applied != alone);
  cluster.ask("a", command(CommandCode::heal, ""));
  REQUIRE(cluster.converge());
  CHECK(std::get<std::int64_t>(cluster.ask("b", set_has("s", "e"))) == 1);
}

TEST_CASE("a session that has seen more than the node waits for it, or is told that it is behind") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.ask("b", command(CommandCode::partition, ""));
  cluster.run_ms(100);
  wire::Request write;
  write.commands = {set("k", "v")};
  const auto written = cluster.ask("a", write);
  REQUIRE(written);
  wire::Request read;
  read.commands = {get("k")};
  read.token = written->token;
  const auto at_once = cluster.ask("b", read);
  REQUIRE(at_once);
  CHECK(std::get<wire::Error>(at_once->results[0]).code == ErrorCode::behind);
  read.deadline_ms = 300;
  const auto too_late = cluster.ask("b", read);
  REQUIRE(too_late);
  CHECK(std::get<wire::Error>(too_late->results[0]).code == ErrorCode::behind);
  cluster.ask("b", command(CommandCode::heal, ""));
  read.deadline_ms = 5000;
  const auto in_time = cluster.ask("b", read, 5000);
  REQUIRE(in_time);
  CHECK(std::get<std::string>(in_time->results[0]) == "v");
}

TEST_CASE("status with digests says that all agree, from what each has stored") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  cluster.ask("a", set_add("s", {"x", "y"}));
  cluster.ask("b", incr("n"));
  REQUIRE(cluster.converge());
  const std::string status = cluster.text("c", command(CommandCode::status, "", {}, 1));
  CHECK(status.ends_with("\"converged\":true}"));
}

}  // namespace
}  // namespace starling::test
