// Which node a call goes to: failover, retries, slow and busy nodes.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>

#include <doctest/doctest.h>
#include <starling/client.h>

#include "tests/client/fake_server.h"
#include "wire/codec.h"

namespace starling {
namespace {

using namespace std::chrono_literals;
using test::FakeServer;
using test::options_for;

TEST_CASE("reads fail over to the next endpoint when a connection breaks") {
  FakeServer first(1);
  FakeServer second(2);
  first.behave([](const wire::Request&) { return FakeServer::HangUp{}; });
  Client client(options_for({first.address(), second.address()}));
  CHECK(client.string("k").get().has_value());
  CHECK(client.connected_to() == "fake-2");
  CHECK(second.requests().size() == 1);
}

TEST_CASE("the other members are learned from the greeting") {
  FakeServer first(1);
  FakeServer second(2);
  first.set_greeting({.cluster = "c",
                      .name = "one",
                      .node = 1,
                      .client_addresses = {first.address(), second.address(), "0.0.0.0:7001"}});
  Client client(options_for({first.address()}));
  CHECK(client.string("k").get().has_value());
  first.stop();
  CHECK(client.string("k").get().has_value());
  CHECK(client.connected_to() == "fake-2");
}

TEST_CASE("a write whose answer was lost is repeated at the same node under the same op id") {
  FakeServer first(1);
  FakeServer second(2);
  std::atomic<int> calls = 0;
  first.behave([&](const wire::Request& request) -> FakeServer::Answer {
    if (++calls == 1) {
      return FakeServer::HangUp{};
    }
    auto response = FakeServer::plain(request);
    response.repeated = true;
    return response;
  });
  Client client(options_for({first.address(), second.address()}));
  const auto reply = client.execute({{.code = CommandCode::incr, .key = "c", .number = 1}});
  REQUIRE(reply.has_value());
  CHECK(reply->repeated);
  CHECK(second.requests().empty());
  const auto requests = first.requests();
  REQUIRE(requests.size() == 2);
  CHECK(requests[0].op_id == requests[1].op_id);
}

TEST_CASE("the same holds across a restart of that node") {
  FakeServer server;
  server.behave([](const wire::Request&) { return FakeServer::HangUp{}; });
  auto options = options_for({server.address()});
  options.home_patience = 2s;
  Client client(options);
  auto future = client.start({{.code = CommandCode::incr, .key = "c", .number = 1}});
  while (server.requests().empty()) {
    std::this_thread::sleep_for(1ms);
  }
  server.stop();
  std::this_thread::sleep_for(50ms);
  server.behave([](const wire::Request& request) { return FakeServer::plain(request); });
  server.start();
  CHECK(future.get().has_value());
  const auto requests = server.requests();
  for (const auto& request : requests) {
    CHECK(request.op_id == requests[0].op_id);
  }
}

TEST_CASE("a write that may have been applied does not go to another node unless allowed") {
  FakeServer first(1);
  FakeServer second(2);
  first.behave([](const wire::Request&) { return FakeServer::HangUp{}; });
  auto options = options_for({first.address(), second.address()});
  options.home_patience = 100ms;
  SUBCASE("not allowed") {
    Client client(options);
    const auto result = client.counter("c").add(1);
    CHECK(result.error().code == ErrorCode::unreachable);
    CHECK(result.error().maybe_applied);
    CHECK(second.requests().empty());
    CHECK(client.string("k").get().has_value());  // other calls use the second node
  }
  SUBCASE("allowed: it goes there under the same op id, after its own node had its chance") {
    Client client(options);
    CHECK(client.counter("c").with({.retry_elsewhere = true}).add(1) == 1);
    REQUIRE(second.requests().size() == 1);
    CHECK(first.requests().size() >= 2);
    CHECK(second.requests()[0].op_id == first.requests()[0].op_id);
  }
  SUBCASE("another node on the same address is another node") {
    options.endpoints = {first.address()};
    options.home_patience = 5s;
    Client client(options);
    auto future = client.start({{.code = CommandCode::incr, .key = "c", .number = 1}});
    while (first.requests().empty()) {
      std::this_thread::sleep_for(1ms);
    }
    first.stop();
    first.set_greeting({.cluster = "c", .name = "new", .node = 99, .client_addresses = {}});
    first.behave([](const wire::Request& request) { return FakeServer::plain(request); });
    const auto before = first.requests().size();
    first.start();
    const auto result = future.get();
    CHECK(result.error().maybe_applied);
    CHECK(first.requests().size() == before);
  }
}

TEST_CASE("a write that was sent before may have taken effect, whatever the last error is") {
  FakeServer server;
  std::atomic<int> calls = 0;
  auto later = wire::ErrorCode::not_ready;
  SUBCASE("the node is not ready after its restart") {}
  SUBCASE("the disk of the node is full after its restart") { later = wire::ErrorCode::no_space; }
  server.behave([&](const wire::Request& request) -> FakeServer::Answer {
    if (++calls == 1) {
      return FakeServer::HangUp{};
    }
    return FakeServer::error(request, later);
  });
  // The retries end long before the deadline. An attempt that is under way at the deadline would
  // end with a timeout.
  auto options = options_for({server.address()});
  options.retry_for = 300ms;
  options.deadline = 10s;
  const auto sum = Client(options).counter("c").add(1);
  CHECK(sum.error().code == static_cast<ErrorCode>(later));
  CHECK(sum.error().maybe_applied);

  calls = 0;
  options.retry_for = 10s;
  options.deadline = 500ms;
  CHECK(Client(options).counter("c").add(1).error().maybe_applied);
}

TEST_CASE("calls do not wait for a dead node because a write may have been applied there") {
  FakeServer first(1);
  FakeServer second(2);
  first.behave([](const wire::Request& request) -> FakeServer::Answer {
    if (request.commands[0].code == wire::CommandCode::incr) {
      return FakeServer::Silence{};
    }
    return FakeServer::plain(request);
  });
  auto options = options_for({first.address(), second.address()});
  options.deadline = 10s;
  options.home_patience = 5s;
  auto client = std::make_unique<Client>(options);
  auto write = client->start({{.code = CommandCode::incr, .key = "c", .number = 1}});
  while (first.requests().empty()) {
    std::this_thread::sleep_for(1ms);
  }
  first.stop();
  const auto begin = std::chrono::steady_clock::now();
  CHECK(client->string("k").get().has_value());
  CHECK(client->counter("d").add(1) == 1);
  CHECK(std::chrono::steady_clock::now() - begin < 3s);
  CHECK(second.requests().size() == 2);  // the first write still waits for its node
  client.reset();
  const auto result = write.get();
  CHECK(result.error().code == ErrorCode::closed);
  CHECK(result.error().maybe_applied);
}

TEST_CASE("a node that is not ready is left for one that is; nothing was done there") {
  FakeServer first(1);
  FakeServer second(2);
  first.behave([](const wire::Request& request) {
    return FakeServer::error(request, wire::ErrorCode::not_ready);
  });
  Client client(options_for({first.address(), second.address()}));
  CHECK(client.counter("c").add(1) == 1);
  CHECK(client.connected_to() == "fake-2");
}

TEST_CASE("when no node is ready, that is the answer") {
  FakeServer first(1);
  FakeServer second(2);
  for (auto* server : {&first, &second}) {
    server->behave([](const wire::Request& request) {
      return FakeServer::error(request, wire::ErrorCode::not_ready);
    });
  }
  auto options = options_for({first.address(), second.address()});
  Client patient(options);
  // On a slow machine the deadline may come while an answer is on its way. The result is then a
  // timeout.
  ErrorCode answer = ErrorCode::timeout;
  std::size_t tries = 0;
  for (; tries < 10 && answer == ErrorCode::timeout; ++tries) {
    answer = patient.counter("c").with({.deadline = 300ms}).add(1).error().code;
  }
  CHECK(answer == ErrorCode::not_ready);
  CHECK(first.requests().size() + second.requests().size() <
        40 * tries);  // the client pauses between attempts
  options.retry_for = 0ms;
  Client impatient(options);
  CHECK(impatient.counter("c").add(1).error().code == ErrorCode::not_ready);
}

TEST_CASE("where one node is dead and the others lack writes of the session, that is the answer") {
  FakeServer first(1);
  FakeServer second(2);
  FakeServer third(3);
  for (auto* server : {&second, &third}) {
    server->behave([](const wire::Request& request) {
      return FakeServer::error(request, wire::ErrorCode::behind);
    });
  }
  Client client(options_for({first.address(), second.address(), third.address()}));
  CHECK(client.string("k").set("v").has_value());
  first.stop();
  for (int i = 0; i < 5; ++i) {
    const auto read = client.string("k").with({.deadline = 200ms}).get();
    CHECK(read.error().code == ErrorCode::behind);
    CHECK(read.error().message.find("begin a new session") != std::string::npos);
  }
  second.behave([](const wire::Request& request) { return FakeServer::plain(request); });
  CHECK(client.string("k").get().has_value());
}

TEST_CASE("a busy node is asked again, a little later") {
  FakeServer server;
  std::atomic<int> calls = 0;
  server.behave([&](const wire::Request& request) {
    return ++calls < 4 ? FakeServer::error(request, wire::ErrorCode::busy)
                       : FakeServer::plain(request);
  });
  Client client(options_for({server.address()}));
  CHECK(client.counter("c").add(1) == 1);
  CHECK(calls == 4);
}

// Calls `client` until `is_true`, for up to ten seconds.
bool comes_true(Client& client, const std::function<bool()>& is_true) {
  const auto until = std::chrono::steady_clock::now() + 10s;
  while (!is_true()) {
    if (std::chrono::steady_clock::now() > until) {
      return false;
    }
    CHECK(client.string("k").get().has_value());
    std::this_thread::sleep_for(1ms);
  }
  return true;
}

TEST_CASE("a slow node is left for a faster one, and probed until it is fast again") {
  FakeServer first(1);
  FakeServer second(2);
  std::atomic<bool> slow = false;
  first.behave([&](const wire::Request& request) {
    if (slow) {
      std::this_thread::sleep_for(150ms);
    }
    return FakeServer::plain(request);
  });
  Client client(options_for({first.address(), second.address()}));
  CHECK(client.string("k").get().has_value());
  CHECK(client.connected_to() == "fake-1");
  CHECK(client.status().endpoints[0].is_current);

  slow = true;
  CHECK(comes_true(client, [&] { return client.connected_to() == "fake-2"; }));
  CHECK(comes_true(client, [&] { return client.status().endpoints[1].is_current; }));
  CHECK(client.status().endpoints[0].breaker != Breaker::closed);
  CHECK(client.status().endpoints[0].openings == 1);
  CHECK(client.status().endpoints[0].reason.find("at another endpoint") != std::string::npos);
  // The client closes its connection to the slow node, which is no failure of that node.
  const auto until = std::chrono::steady_clock::now() + 200ms;
  CHECK(comes_true(client, [&] { return std::chrono::steady_clock::now() > until; }));
  CHECK(client.status().endpoints[0].reason.find("broke") == std::string::npos);

  slow = false;
  CHECK(
      comes_true(client, [&] { return client.status().endpoints[0].breaker == Breaker::closed; }));
  CHECK(client.connected_to() == "fake-2");  // there is no reason to go back
}

TEST_CASE("a slow node is not left for one that lacks the writes of the session") {
  FakeServer first(1);
  FakeServer second(2);
  first.behave([](const wire::Request& request) {
    std::this_thread::sleep_for(request.token.empty() ? 0ms : 50ms);
    wire::Response response = FakeServer::plain(request);
    response.token.advance({{1, 1, 1}, 7});
    return response;
  });
  second.behave([](const wire::Request& request) {
    return request.token.empty() ? FakeServer::plain(request)
                                 : FakeServer::error(request, wire::ErrorCode::behind);
  });
  Client client(options_for({first.address(), second.address()}));
  CHECK(comes_true(client, [&] { return client.status().endpoints[1].openings > 0; }));
  CHECK(std::ranges::all_of(second.requests(), [](const wire::Request& request) {
    return request.commands.front().key == wire::probe_key;
  }));
}

TEST_CASE("a client that has logged in before passes over a node that refuses its password") {
  FakeServer first(1);
  FakeServer second(2);
  FakeServer third(3);
  second.garbage_instead_of_greeting(
      wire::encode(wire::ClientMessage(FakeServer::error({}, wire::ErrorCode::refused))));
  Client client(options_for({first.address(), second.address(), third.address()}));
  CHECK(client.string("k").get().has_value());
  first.stop();
  CHECK(client.string("k").get().has_value());
  CHECK(client.connected_to() == "fake-3");
}

TEST_CASE("a write that a slow node may have applied waits for the answer of that node") {
  FakeServer first(1);
  FakeServer second(2);
  first.behave([&](const wire::Request& request) {
    std::this_thread::sleep_for(700ms);
    return FakeServer::plain(request);
  });
  Client client(options_for({first.address(), second.address()}));
  auto write = client.start({{.code = CommandCode::incr, .key = "c", .number = 1}});
  while (first.requests().empty()) {
    std::this_thread::sleep_for(1ms);
  }
  auto read = client.start({{.code = CommandCode::get, .key = "k"}});
  CHECK(write.get().has_value());
  CHECK(read.get().has_value());
  const auto is_write = [](const wire::Request& request) {
    return request.commands[0].code == wire::CommandCode::incr;
  };
  CHECK(std::ranges::count_if(first.requests(), is_write) == 1);
  CHECK(std::ranges::count_if(second.requests(), is_write) == 0);
}

TEST_CASE("a node that is as slow as the others is not left") {
  FakeServer first(1);
  FakeServer second(2);
  for (FakeServer* server : {&first, &second}) {
    server->behave([](const wire::Request& request) {
      std::this_thread::sleep_for(60ms);
      return FakeServer::plain(request);
    });
  }
  Client client(options_for({first.address(), second.address()}));
  for (int i = 0; i < 20; ++i) {
    CHECK(client.string("k").get().has_value());
  }
  CHECK(client.connected_to() == "fake-1");
  CHECK(client.status().endpoints[0].breaker == Breaker::closed);
  CHECK(client.status().endpoints[1].breaker == Breaker::closed);
  CHECK(client.status().probes > 0);
}

TEST_CASE("a busy node gets few retries") {
  FakeServer server;
  server.behave([](const wire::Request& request) {
    return FakeServer::error(request, wire::ErrorCode::busy);
  });
  Client client(options_for({server.address()}));
  std::vector<std::future<Result<Reply>>> calls;
  for (int i = 0; i < 200; ++i) {
    calls.push_back(client.start({{.code = CommandCode::get, .key = "k"}}, {.deadline = 1s}));
  }
  for (auto& call : calls) {
    CHECK_FALSE(call.get().has_value());
  }
  const ClientStatus status = client.status();
  CHECK(status.requests == 200);
  CHECK(status.retries > 0);
  CHECK(status.retries <= 200 / 5 + 10 + 10 + 1);  // a fifth, ten to begin with, ten a second
}

}  // namespace
}  // namespace starling
