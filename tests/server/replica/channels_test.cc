// Messages that are published at one node and delivered at others.
#include "server/replica/replication/channels.h"

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using replica::Channels;
using replica::PeerSubscription;
using Texts = std::vector<std::string>;

Channels& channels(TestCluster& cluster, const std::string& node) {
  return cluster.at(node).replica->channels();
}

// Publishes like a listener: a tick follows.
void publish(TestCluster& cluster, const std::string& node, const std::string& channel,
             const std::string& text) {
  channels(cluster, node).publish(channel, text, false);
  cluster.at(node).replica->step(replica::TimerFired{}, cluster.now);
  cluster.settle();
}

Texts heard(TestCluster& cluster, const std::string& node) {
  Texts texts;
  for (const wire::Message& message : channels(cluster, node).take_heard()) {
    texts.push_back(message.channel + ": " + message.text);
  }
  return texts;
}

TEST_CASE("a message goes to the nodes where somebody listens, and to no other") {
  TestCluster cluster;
  meet(cluster, {"b", "c", "d"});
  channels(cluster, "b").listen("news");
  channels(cluster, "c").listen_to_patterns(true);
  cluster.run_ms(200);
  publish(cluster, "a", "news", "hello");
  publish(cluster, "a", "weather", "rain");
  CHECK(heard(cluster, "b") == Texts{"news: hello"});
  CHECK(heard(cluster, "c") == Texts{"news: hello", "weather: rain"});
  CHECK(cluster.messages<wire::Messages>("a", "d").empty());
  CHECK(heard(cluster, "a").empty());
  CHECK(cluster.view("a").messages.sent == 3);
}

// A client has the answer of its SUBSCRIBE before other nodes know of it.
TEST_CASE("a message that crosses a new subscription is delivered") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "a").publish("news", "long ago", false);
  cluster.run_ms(1000);
  channels(cluster, "b").listen("news");
  channels(cluster, "b").listen("weather");
  channels(cluster, "a").publish("news", "1", false);
  channels(cluster, "a").publish("sports", "2", false);
  channels(cluster, "a").publish("news", "3", false);
  cluster.run_ms(200);
  CHECK(heard(cluster, "b") == Texts{"news: 1", "news: 3"});
  publish(cluster, "a", "news", "4");
  CHECK(heard(cluster, "b") == Texts{"news: 4"});
  channels(cluster, "b").leave("news");
  cluster.run_ms(50);
  channels(cluster, "b").listen("news");
  cluster.run_ms(200);
  CHECK(heard(cluster, "b").empty());  // nothing arrives twice
}

TEST_CASE("the clients of all connected nodes are counted") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  channels(cluster, "b").listen("news");
  channels(cluster, "b").count("news", false, 2);
  channels(cluster, "c").listen("news");
  channels(cluster, "c").count("news", false, 1);
  channels(cluster, "c").count("news", true, 5);
  cluster.run_ms(200);
  CHECK(channels(cluster, "a").listeners_elsewhere("news", false) == 3);
  CHECK(channels(cluster, "a").listeners_elsewhere("news", true) == 5);
  CHECK(channels(cluster, "b").listeners_elsewhere("news", false) == 1);
  CHECK(channels(cluster, "a").listeners_elsewhere("sports", false) == 0);
  channels(cluster, "b").count("news", false, 0);
  cluster.restart("a");
  cluster.run_ms(2000);
  CHECK(channels(cluster, "a").listeners_elsewhere("news", false) == 1);
  cluster.kill("c");
  cluster.run_ms(5000);
  CHECK(channels(cluster, "a").listeners_elsewhere("news", false) == 0);
}

TEST_CASE("a large message does not wait for the acknowledgement of a small one") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "b").listen("news");
  cluster.run_ms(200);
  for (const std::size_t size : {5u, 1'100'000u, 200'000u, 900'000u, 5u}) {
    const std::string text(size, 'x');
    publish(cluster, "a", "news", text);
    CHECK(heard(cluster, "b") == Texts{"news: " + text});
  }
}

TEST_CASE("a node gets the messages of a channel until its last subscriber leaves") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "b").listen("news");
  channels(cluster, "b").listen("news");
  cluster.run_ms(200);
  channels(cluster, "b").leave("news");
  cluster.run_ms(200);
  publish(cluster, "a", "news", "1");
  CHECK(heard(cluster, "b") == Texts{"news: 1"});
  channels(cluster, "b").leave("news");
  cluster.run_ms(200);
  publish(cluster, "a", "news", "2");
  CHECK(cluster.messages<wire::Messages>("a", "b").size() == 1);
}

TEST_CASE("a node that connects anew is told what is listened to") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "b").listen("news");
  cluster.run_ms(200);
  cluster.restart("a");
  cluster.run_ms(2000);
  publish(cluster, "a", "news", "again");
  CHECK(heard(cluster, "b") == Texts{"news: again"});
}

TEST_CASE("messages published while a node is unreachable are not kept for it") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "b").listen("news");
  cluster.run_ms(200);
  cluster.ask("a", {CommandCode::partition, 0, "", {}, 0});
  publish(cluster, "a", "news", "unheard");
  cluster.ask("a", {CommandCode::heal, 0, "", {}, 0});
  cluster.run_ms(5000);
  publish(cluster, "a", "news", "heard");
  CHECK(heard(cluster, "b") == Texts{"news: heard"});
}

// Applications rely on this when they write a key to say that they have subscribed.
TEST_CASE("a subscription reaches a peer before the writes that follow it") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "b").listen("news");
  cluster.at("b").replica->step(replica::ClientRequest{77,
                                                       {.id = 1,
                                                        .deadline_ms = 0,
                                                        .token = {},
                                                        .op_id = {},
                                                        .commands = {set("listening", "yes")}}},
                                cluster.now);
  bool is_first = false;
  cluster.network = [&](const std::string& from, const std::string&, wire::PeerMessage& message) {
    if (from == "b") {
      is_first = is_first || std::holds_alternative<wire::Interest>(message);
      CHECK((is_first || !std::holds_alternative<wire::Push>(message)));
    }
    return true;
  };
  REQUIRE(cluster.converge());
  CHECK(is_first);
}

TEST_CASE("many messages for a peer that reads slowly wait, then are dropped, in order") {
  PeerSubscription ear;
  const std::string text(100'000, 't');
  std::size_t accepted = 0;
  for (std::size_t i = 0; i < 200; ++i) {
    accepted += ear.offer({std::to_string(i), text, false}) ? 1 : 0;
  }
  CHECK((accepted - 1) * text.size() <= PeerSubscription::max_waiting);
  CHECK(accepted > 80);
  std::size_t next = 0;
  std::uint64_t sent = 0;
  const auto take = [&] {
    std::uint64_t bytes = 0;
    for (const wire::Message& message : ear.take(1)) {
      CHECK(message.channel == std::to_string(next++));
      bytes += wire::weight(message);
    }
    CHECK(bytes <= PeerSubscription::max_in_flight);
    sent += bytes;
    return bytes;
  };
  CHECK(take() > PeerSubscription::max_in_flight / 2);
  CHECK(take() == 0);  // no message was acknowledged
  while (next < accepted) {
    ear.acknowledged(sent);
    REQUIRE(take() > 0);
  }
  CHECK(ear.offer({"", std::string(20u << 20, 'x'), false}));  // a large message waits alone
  CHECK_FALSE(ear.offer({"", "", false}));
  CHECK(ear.take(1).empty());
  ear.acknowledged(sent);
  CHECK(ear.take(1).size() == 1);
}

TEST_CASE("a long queue delays publishers, unless its peer has left a message there for a second") {
  PeerSubscription peer;
  const auto offer_mib = [&](std::size_t mib) {
    REQUIRE(peer.offer({"news", std::string(mib << 20, 't'), false}));
  };
  const std::uint64_t start_us = 5'000'000;
  offer_mib(1);
  REQUIRE(peer.take(start_us).size() == 1);  // it is never acknowledged
  offer_mib(3);
  CHECK(peer.delay_us(start_us) == 0);
  offer_mib(1);
  CHECK(peer.delay_us(start_us) == 1000);
  offer_mib(2);
  REQUIRE(peer.take(start_us).empty());
  CHECK(peer.delay_us(start_us + 999'999) == 1'000'000);
  CHECK(peer.delay_us(start_us + 1'000'000) == 0);
  offer_mib(5);  // the queue had room, however large the message is
}

TEST_CASE("acknowledgements let a stream of messages go on for ever") {
  TestCluster cluster;
  meet(cluster, {"b"});
  channels(cluster, "b").listen("news");
  cluster.run_ms(200);
  const std::string text(100'000, 't');
  for (int i = 0; i < 300; ++i) {
    publish(cluster, "a", "news", text);
  }
  CHECK(heard(cluster, "b").size() == 300);
  CHECK(cluster.view("a").messages.dropped == 0);
}

TEST_CASE("a node whose listener takes nothing keeps a bounded amount") {
  Channels channels;
  wire::Messages messages;
  messages.messages.assign(100, {"news", std::string(1u << 20, 't'), false});
  channels.heard(std::move(messages));
  CHECK(channels.take_heard().size() == 63);
  CHECK(channels.counts().dropped == 37);
}

}  // namespace
}  // namespace starling::test
