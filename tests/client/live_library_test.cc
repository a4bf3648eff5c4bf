// Watches, messages and waits of the library on two real nodes, a and b, which
// tests/e2e/feed_scenarios.py starts and names in $NODE_A and $NODE_B.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <chrono>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <doctest/doctest.h>
#include <starling/async_client.h>
#include <starling/client.h>

namespace starling {
namespace {

using namespace std::chrono_literals;
using Kind = KeyChange::Kind;

Options options_of(const char* variable) {
  const char* const address = std::getenv(variable);
  REQUIRE(address != nullptr);
  return {.endpoints = {address}, .learn_endpoints = false, .deadline = 30s};
}

// Up to the end of the feed.
std::vector<KeyChange> drain(Watch& watch) {
  std::vector<KeyChange> all;
  do {
    const auto changes = watch.next(0ms);
    REQUIRE(changes.has_value());
    all.insert(all.end(), changes->begin(), changes->end());
  } while (!watch.is_caught_up());
  return all;
}

void ask_node(Client& client, CommandCode code) {
  REQUIRE(client.execute({{.code = code}}).has_value());
}

TEST_CASE("a watch continues at another node from the cursor of an earlier one") {
  Client a(options_of("NODE_A"));
  Client b(options_of("NODE_B"));
  REQUIRE(a.hash("w:h", 3).set("f", "1").has_value());
  Watch first = a.watch({.prefix = "w:", .db = 3});
  CHECK(drain(first) == std::vector<KeyChange>{{.kind = Kind::reset},
                                               {.kind = Kind::read, .key = "w:h", .type = "hash"},
                                               {.kind = Kind::synced}});
  const auto replies = first.run({{"HGET", "w:h", "f"}, {"GET", "w:h"}});
  REQUIRE(replies.has_value());
  CHECK(replies->at(0)->text() == "1");
  CHECK(replies->at(1).error().code == ErrorCode::wrong_type);
  CHECK(first.run({{"PING"}}).error().code == ErrorCode::bad_request);
  CHECK(first.next(20ms).value().empty());

  REQUIRE(a.string("w:s", 3).set("2").has_value());
  Watch second = b.watch({.prefix = "w:", .db = 3, .cursor = first.cursor()});
  CHECK(second.next(30s) ==
        std::vector<KeyChange>{{.kind = Kind::set, .key = "w:s", .type = "string", .value = "2"}});
  CHECK(b.watch({.prefix = "w:", .cursor = first.cursor()}).next(0ms).error().code ==
        ErrorCode::bad_request);
  CHECK(b.watch({.cursor = ";"}).next(0ms).error().code == ErrorCode::bad_request);
}

TEST_CASE("a watch outlives its client") {
  std::optional<Client> client(options_of("NODE_A"));
  Watch watch = client->watch({.prefix = "late:", .from_now = true});
  CHECK(drain(watch).empty());
  REQUIRE(client->string("late:k").set("v").has_value());
  client.reset();
  CHECK(drain(watch).size() == 1);
}

TEST_CASE("a subscription gets the messages of another node, and reports a lost connection") {
  Client a(options_of("NODE_A"));
  Client b(options_of("NODE_B"));
  auto news = b.subscribe({.names = {"news"}, .patterns = {"log.*"}});
  REQUIRE(news.has_value());
  CHECK(b.publish("log.1", std::string("a\0b", 3)) == 1);
  CHECK(news->next(30s) == std::vector<ChannelMessage>{{"log.1", std::string("a\0b", 3), "log.*"}});
  while (a.publish("news", "hello").value() == 0) {  // until a knows of the subscription
  }
  CHECK(news->next(30s).value().at(0) == ChannelMessage{"news", "hello"});

  Watch session = b.watch({});
  REQUIRE(session.run({{"CLIENT", "KILL", "TYPE", "pubsub"}})->at(0)->number() == 1);
  auto lost = news->next(30s);
  while (lost && !lost->empty()) {
    lost = news->next(30s);
  }
  CHECK(lost.error().reason == ErrorReason::session_ended);
  CHECK(news->next(0ms).value().empty());
  CHECK(b.publish("log.2", "again") == 1);
  CHECK(news->next(30s).value().at(0).text == "again");
  CHECK(b.subscribe({}).error().code == ErrorCode::bad_request);
}

TEST_CASE("a wait for replicas counts the members that have the writes of the session") {
  Client a(options_of("NODE_A"));
  ask_node(a, CommandCode::partition);
  REQUIRE(a.counter("replicated").add(1).has_value());
  CHECK(a.wait_for_replicas(1, 50ms) == 0);
  ask_node(a, CommandCode::heal);
  CHECK(a.wait_for_replicas(1, 30s) == 1);
}

asio::awaitable<void> follow_and_listen(AsyncClient* client, bool* is_done) {
  WatchOptions options;
  options.prefix = "async:";
  options.from_now = true;
  std::optional<AsyncWatch> watch = client->watch(options);
  auto changes = co_await watch->next(0ms);
  CHECK(watch->is_caught_up());
  const auto written = co_await client->string("async:k").set("v");
  const auto replicas = co_await client->wait_for_replicas(1, 30s);
  changes = co_await watch->next(30s);
  CHECK(written.has_value());
  CHECK(replicas == 1);
  CHECK(changes.value().at(0).value == "v");

  ChannelSet channels;
  channels.names.emplace_back("async");
  auto subscription = co_await client->subscribe(channels);
  const auto receivers = co_await client->publish("async", "hello");
  const auto messages = co_await subscription.value().next(30s);
  CHECK(receivers == 1);
  CHECK(messages.value().at(0).text == "hello");

  auto open_call = watch->next(30s);
  watch.reset();
  changes = co_await std::move(open_call);
  CHECK(changes.error().code == ErrorCode::closed);
  *is_done = true;
}

TEST_CASE("coroutines watch, publish and subscribe; the context ends with their objects") {
  asio::io_context context;
  std::optional<AsyncClient> client(std::in_place, context.get_executor(), options_of("NODE_A"));
  bool is_done = false;
  asio::co_spawn(context, follow_and_listen(&*client, &is_done),
                 [&](const std::exception_ptr&) { client.reset(); });
  context.run();
  CHECK(is_done);
}

}  // namespace
}  // namespace starling
