// Entries on their way between nodes: push, pull and credit (R6.1, I8).
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

TEST_CASE("an origin pushes its own entries; nobody relays unasked (R6.1)") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  cluster.sent.clear();
  cluster.ask("a", set("k", "v"));
  cluster.run_ms(500);
  CHECK(cluster.messages<wire::Push>("a", "b").size() == 1);
  CHECK(cluster.messages<wire::Push>("a", "c").size() == 1);
  CHECK(cluster.messages<wire::Push>("b", "c").empty());
  CHECK(cluster.messages<wire::Push>("c", "b").empty());
}

TEST_CASE(
    "single writes that follow each other closely share messages; the first one never waits") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.sent.clear();
  const auto pushes = [&] { return cluster.messages<wire::Push>("a", "b").size(); };
  cluster.ask("a", set("k0", "v"));
  CHECK(pushes() == 1);
  for (int i = 1; i <= 10; ++i) {
    cluster.ask("a", set("k" + std::to_string(i), "v"));
  }
  CHECK(pushes() == 1);
  cluster.run_ms(1);
  CHECK(pushes() == 2);
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("k10")) == "v");
  CHECK(pushes() == 2);
}

// Ten writes in each millisecond. Returns the Acks that b has sent meanwhile.
std::size_t acks_of_flow(TestCluster& cluster, int ms) {
  cluster.sent.clear();
  for (int i = 0; i < 10 * ms; ++i) {
    cluster.ask("a", set("k", std::to_string(i)));
    cluster.run_ms(i % 10 == 9 ? 1 : 0);
  }
  return cluster.messages<wire::Ack>("b", "a").size();
}

TEST_CASE("in a steady flow one Ack answers several pushes, unless a client waits for peers") {
  TestCluster cluster;
  meet(cluster, {"b"});
  acks_of_flow(cluster, 30);
  CHECK(acks_of_flow(cluster, 100) <= 25);
  CHECK(cluster.messages<wire::Push>("a", "b").size() >= 90);
  cluster.run_ms(10);
  CHECK(cluster.at("a").replica->members_with(cluster.view("a").applied) == 1);

  cluster.at("a").replica->hurry();
  acks_of_flow(cluster, 30);
  CHECK(acks_of_flow(cluster, 100) >= 90);
}

TEST_CASE("a node that writes all the time still tells its peers what it has") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  const auto write_for_ms = [&](std::uint64_t ms) {
    for (std::uint64_t at = 0; at < ms; at += 5) {
      cluster.ask("a", set("k", std::to_string(at)));
      cluster.run_ms(5);
    }
  };
  write_for_ms(1000);
  const VersionVector now = cluster.view("b").applied;
  write_for_ms(1000);
  CHECK(cluster.at("b").replica->members_with(now) == 2);
}

TEST_CASE("a node that stops sends the writes that it has gathered") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.ask("a", set("first", "v"));
  cluster.ask("a", set("last", "v"));
  const auto before = cluster.messages<wire::Push>("a", "b");
  CHECK(before.back().run.last < cluster.view("a").applied.at(before.back().run.origin));
  cluster.at("a").replica->step(replica::StopRequested{}, cluster.now);
  cluster.settle();
  const auto after = cluster.messages<wire::Push>("a", "b");
  CHECK(after.back().run.last == cluster.view("a").applied.at(after.back().run.origin));
}

TEST_CASE("a lost push is pulled") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage& message) {
    const auto* push = std::get_if<wire::Push>(&message);
    return push == nullptr || push->answers_pull;
  };
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge(2000));
  CHECK_FALSE(cluster.messages<wire::Pull>("b", "a").empty());
}

TEST_CASE("entries that their origin cannot send are pulled from the other peers in turn") {
  TestCluster cluster;
  meet(cluster, {"b", "c", "d"});
  cluster.ask("d", command(CommandCode::partition, "", {}));
  cluster.ask("a", set("k", "v"));
  cluster.run_ms(500);
  cluster.kill("a");
  // The first node that gets the pull does not answer.
  std::string deaf;
  cluster.network = [&](const std::string&, const std::string& to, wire::PeerMessage& message) {
    if (std::holds_alternative<wire::Pull>(message) && deaf.empty()) {
      deaf = to;
    }
    return !std::holds_alternative<wire::Pull>(message) || to != deaf;
  };
  cluster.ask("d", command(CommandCode::heal, "", {}));
  REQUIRE(cluster.within_ms(5000, [&] { return cluster.text("d", get("k")) == "v"; }));
  CHECK_FALSE(deaf.empty());
  CHECK_FALSE(cluster.messages<wire::Pull>("d", "b").empty());
  CHECK_FALSE(cluster.messages<wire::Pull>("d", "c").empty());
}

TEST_CASE("a peer that does not answer pulls is probed now and then, and others are asked (R6.1)") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  bool deaf = true;
  cluster.network = [&](const std::string& from, const std::string& to,
                        wire::PeerMessage& message) {
    return !(deaf && from == "a" && to == "c" && std::holds_alternative<wire::Push>(message));
  };
  const auto breaker = [&] {
    for (const replica::PeerView& peer : cluster.view("c").peers) {
      if (peer.name == "a") {
        return peer.breaker;
      }
    }
    return replica::Breaker::closed;
  };
  for (int i = 0; i < 20 && breaker() == replica::Breaker::closed; ++i) {
    cluster.ask("a", set("k", std::to_string(i)));
    REQUIRE(
        cluster.within_ms(5000, [&] { return cluster.text("c", get("k")) == std::to_string(i); }));
  }
  REQUIRE(breaker() != replica::Breaker::closed);
  cluster.sent.clear();
  for (int i = 0; i < 20; ++i) {
    cluster.ask("a", set("k", "later " + std::to_string(i)));
    REQUIRE(cluster.within_ms(
        1000, [&] { return cluster.text("c", get("k")) == "later " + std::to_string(i); }));
  }
  const std::size_t probes = cluster.messages<wire::Pull>("c", "a").size();
  CHECK(probes > 0);
  CHECK(probes <= 5);
  CHECK(cluster.messages<wire::Pull>("c", "b").size() >= 20);

  deaf = false;
  for (int i = 0; i < 200 && breaker() != replica::Breaker::closed; ++i) {
    // a's pushes arrive again, so c pulls only if one of them is lost.
    deaf = i % 2 == 0;
    cluster.ask("a", set("k", "again " + std::to_string(i)));
    cluster.run_ms(200);
    deaf = false;
    cluster.run_ms(1000);
  }
  CHECK(breaker() == replica::Breaker::closed);
}

TEST_CASE("pulls to a peer with an open breaker neither close it nor put off its probe") {
  constexpr std::uint64_t ms = 1000;
  replica::PeerBreaker breaker;
  breaker.missed(400 * ms);
  for (std::uint64_t now = 800 * ms; now < 2400 * ms; now += 400 * ms) {
    breaker.missed(now);
    breaker.answered(now + ms);
    CHECK(breaker.state(now + ms) == replica::Breaker::open);
  }
  REQUIRE(breaker.wants_probe(2400 * ms));
  breaker.probe(2400 * ms, 400 * ms);
  breaker.missed(2800 * ms);
  CHECK_FALSE(breaker.wants_probe(6799 * ms));
  CHECK(breaker.wants_probe(6800 * ms));
}

TEST_CASE("no more is under way than the credit allows (I8)") {
  Config small;
  small.memory_bytes = 32u << 20;  // a sixteenth of it is 2 MiB
  TestCluster cluster;
  meet(cluster, {"b"}, small);
  // b accepts everything, but its acknowledgements are lost.
  cluster.network = [](const std::string& from, const std::string&, wire::PeerMessage& message) {
    return from == "a" || std::holds_alternative<wire::Hello>(message);
  };
  cluster.sent.clear();
  for (int i = 0; i < 8; ++i) {
    cluster.ask("a", set("k" + std::to_string(i), std::string(1u << 20, 'x')));
  }
  cluster.run_ms(500);
  std::size_t bytes = 0;
  for (const auto& push : cluster.messages<wire::Push>("a", "b")) {
    bytes += push.run.entries.size();
  }
  CHECK(bytes >= 1u << 20);
  CHECK(bytes <= 2u << 20);
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage&) { return true; };
  REQUIRE(cluster.converge());
}

TEST_CASE("an entry that is larger than the credit goes alone") {
  Config small;
  small.memory_bytes = 32u << 20;
  TestCluster cluster;
  meet(cluster, {"b"}, small);
  cluster.ask("a", set("large", std::string(8u << 20, 'x')));
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("large")).size() == 8u << 20);
}

TEST_CASE("an entry that is larger than the rest of the credit waits until nothing is under way") {
  Config small;
  small.window_bytes = 10'000;
  TestCluster cluster;
  meet(cluster, {"b"}, small);
  cluster.network = [](const std::string& from, const std::string&, wire::PeerMessage& message) {
    return from == "a" || !std::holds_alternative<wire::Ack>(message);
  };
  cluster.sent.clear();
  cluster.ask("a", set("small", "x"));
  cluster.ask("a", set("large", std::string(50'000, 'x')));
  cluster.run_ms(100);
  CHECK(cluster.messages<wire::Push>("a", "b").size() == 1);
  CHECK(cluster.view("a").peers.front().bytes_under_way > 0);
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage&) { return true; };
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("large")).size() == 50'000);
}

// a writes 40,000 bytes that no other node gets. b keeps pulling them.
void write_unheard(TestCluster& cluster) {
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !std::holds_alternative<wire::Push>(message);
  };
  for (int i = 0; i < 40; ++i) {
    cluster.ask("a", set("k" + std::to_string(i), std::string(1000, 'x')));
  }
  cluster.sent.clear();
}

TEST_CASE("repeated pulls before the first answer arrives get only one answer (I8)") {
  Config small;
  small.window_bytes = 10'000;
  TestCluster cluster;
  meet(cluster, {"b"}, small);
  write_unheard(cluster);
  cluster.run_ms(4000);
  CHECK(cluster.messages<wire::Pull>("b", "a").size() > 3);
  std::size_t bytes = 0;
  for (const auto& push : cluster.messages<wire::Push>("a", "b")) {
    bytes += push.run.entries.size();
  }
  CHECK(bytes > 15'000);
  CHECK(bytes <= 30'000);
  CHECK(cluster.view("a").peers.front().bytes_under_way <= 30'000);
}

TEST_CASE("a peer that does not acknowledge what it gets is connected to anew") {
  Config small;
  small.window_bytes = 10'000;
  TestCluster cluster;
  meet(cluster, {"b"}, small);
  write_unheard(cluster);
  cluster.run_ms(8000);
  CHECK_FALSE(cluster.messages<wire::Hello>("a", "b").empty());
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage&) { return true; };
  REQUIRE(cluster.converge());
}

TEST_CASE("a node whose disk is full answers the retry of a write that it has applied") {
  TestCluster cluster;
  cluster.add("a");
  cluster.run_ms(1000);
  wire::Request request;
  request.commands = {set("k", "v")};
  request.op_id = OpId{1, 1};
  REQUIRE(cluster.ask("a", request));
  cluster.at("a").store->full = true;
  const auto again = cluster.ask("a", request);
  REQUIRE(again);
  CHECK(again->repeated);
  CHECK(cluster.refusal("a", set("k", "w")) == ErrorCode::no_space);
}

TEST_CASE("the writes of one tick together stay within the room of the disk") {
  TestCluster cluster;
  auto& node = cluster.add("a");
  cluster.run_ms(1000);
  node.store->room_bytes = 55'000;
  const std::string value(10'000, 'x');
  const auto write = [&](replica::Transaction& transaction) {
    transaction.assign({{0, "k"}, {CellKind::string_register, {}}}, value);
  };
  const std::uint64_t before = node.store->log_bytes(0);
  for (int i = 0; i < 20; ++i) {
    (void)node.replica->run(write, {true, value.size()}, cluster.now);
  }
  cluster.settle();
  CHECK((node.store->log_bytes(0) - before) / value.size() == 5);
}

TEST_CASE("a node whose memory is full takes nothing in, says credit 0, and goes on afterwards") {
  Config small;
  small.memory_bytes = 4u << 20;
  small.hold_bytes = 1u << 20;
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"}, small);
  cluster.run_ms(1000);
  cluster.at("b").store->fail_checkpoints = true;
  for (int i = 0; i < 100; ++i) {
    cluster.ask("a", set("k" + std::to_string(i), std::string(100'000, 'x')));
  }
  cluster.run_ms(3000);
  CHECK(cluster.view("b").table_bytes <= small.memory_bytes + 200'000);
  CHECK(cluster.view("b").held_bytes <= small.hold_bytes);
  const auto acks = cluster.messages<wire::Ack>("b", "a");
  REQUIRE_FALSE(acks.empty());
  CHECK(acks.back().credit_bytes == 0);
  cluster.sent.clear();
  cluster.run_ms(3000);
  CHECK(cluster.messages<wire::Push>("a", "b").empty());  // no useless traffic
  CHECK(cluster.view("b").last_checkpoint_failed);
  cluster.at("b").store->fail_checkpoints = false;
  REQUIRE(cluster.converge(60'000));
  CHECK_FALSE(cluster.view("b").last_checkpoint_failed);
  CHECK(cluster.view("b").table_bytes <= small.memory_bytes);
}

TEST_CASE("writes that wait for a checkpoint are counted, and so is how long they waited (R5.2)") {
  Config small;
  small.memory_bytes = 4u << 20;
  TestCluster cluster;
  cluster.add("a", {}, small);
  cluster.run_ms(100);
  cluster.at("a").store->fail_checkpoints = true;
  for (int i = 0; i < 60; ++i) {
    wire::Request request;
    request.commands = {set("k" + std::to_string(i), std::string(100'000, 'x'))};
    (void)cluster.ask("a", std::move(request), 1);  // later requests must wait
  }
  CHECK(cluster.view("a").write_stalls == 1);
  cluster.run_ms(2000);
  CHECK(cluster.view("a").write_stall_us >= 2'000'000);
  cluster.at("a").store->fail_checkpoints = false;
  cluster.run_ms(3000);
  CHECK(std::holds_alternative<wire::Ok>(cluster.ask("a", set("k", "v"))));
  const std::uint64_t waited = cluster.view("a").write_stall_us;
  cluster.run_ms(1000);
  CHECK(cluster.view("a").write_stall_us == waited);
  CHECK(cluster.view("a").write_stalls == 1);
}

TEST_CASE(
    "a node that starts full of what is not on disk is ready once a checkpoint went through") {
  Config small;
  small.memory_bytes = 4u << 20;
  TestCluster cluster;
  cluster.add("a", {}, small);
  cluster.run_ms(100);
  const auto reasons = [&] {
    const auto view = cluster.view("a");
    return std::pair(view.not_ready_reasons(), view.degraded_reasons());
  };
  const std::vector<std::string> none;
  const std::vector<std::string> writes_wait{
      "writes wait for a checkpoint: memory is full of what is not on disk yet (--memory)"};
  cluster.at("a").store->fail_checkpoints = true;
  for (int i = 0; i < 60; ++i) {
    wire::Request request;
    request.commands = {set("k" + std::to_string(i), std::string(100'000, 'x'))};
    (void)cluster.ask("a", std::move(request), 1);
  }
  const std::string failed = "the last checkpoint failed: the disk is on fire";
  CHECK_FALSE(cluster.view("a").ready);
  CHECK(reasons() == std::pair(std::vector{failed}, writes_wait));
  cluster.kill("a");
  cluster.start("a");
  cluster.run_ms(100);
  CHECK_FALSE(cluster.view("a").ready);
  CHECK(reasons() == std::pair(std::vector{failed, writes_wait.front()}, none));
  CHECK(cluster.text("a", get("k0")).size() == 100'000);  // reads do not wait
  cluster.at("a").store->fail_checkpoints = false;
  cluster.run_ms(3000);
  CHECK(cluster.view("a").ready);
  CHECK(reasons() == std::pair(none, none));
}

TEST_CASE("single writes from the log share a message") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.kill("b");
  for (int i = 0; i < 100; ++i) {
    cluster.ask("a", incr("n"));
  }
  SUBCASE("as a push") {}
  SUBCASE("as the answer to a pull") { cluster.restart("a"); }
  cluster.sent.clear();
  cluster.start("b");
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", get("n")) == "100");
  CHECK(cluster.messages<wire::Push>("a", "b").size() < 5);
}

TEST_CASE("the ticks after a missing entry empty the hold buffer, without another message") {
  TestCluster cluster;
  meet(cluster, {"b"});
  std::optional<wire::PeerMessage> first;
  cluster.network = [&](const std::string&, const std::string&, wire::PeerMessage& message) {
    if (first || !std::holds_alternative<wire::Push>(message)) {
      return !std::holds_alternative<wire::Pull>(message);
    }
    first = message;
    return false;
  };
  for (int i = 0; i < 10; ++i) {
    cluster.ask("a", set("k", std::string(50'000, 'x')));
    cluster.run_ms(2);
  }
  const auto held_bytes = cluster.view("b").held_bytes;
  REQUIRE(held_bytes > 400'000);
  cluster.network = [](const auto&...) { return false; };
  cluster.at("b").replica->step(
      replica::PeerReceived{cluster.connections_of("b").front(), *first, 100}, cluster.now);
  CHECK(cluster.view("b").held_bytes > held_bytes / 2);  // clients have their turn
  cluster.settle();
  CHECK(cluster.view("b").held_bytes == 0);
}

}  // namespace
}  // namespace starling::test
