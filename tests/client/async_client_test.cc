#include <chrono>
#include <memory>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <doctest/doctest.h>
#include <starling/async_client.h>

#include "tests/client/fake_server.h"

namespace starling {
namespace {

using namespace std::chrono_literals;
using test::FakeServer;

asio::awaitable<void> use_it(std::string address, int* done) {
  const auto executor = co_await asio::this_coro::executor;
  AsyncClient client(executor, {.endpoints = {address}});
  CHECK((co_await client.string("k").set("v")).has_value());
  CHECK((co_await client.counter("c").add(5)) == 5);
  Batch batch;
  const auto sum = batch.counter("c").add(2);
  const auto reply = co_await client.run(batch);
  REQUIRE(reply.has_value());
  CHECK(reply->get(sum) == 2);
  ++*done;
}

TEST_CASE("coroutines use the same handles; the context ends when the client does") {
  FakeServer server;
  asio::io_context context;
  int done = 0;
  asio::co_spawn(context, use_it(server.address(), &done), asio::detached);
  asio::co_spawn(context, use_it(server.address(), &done), asio::detached);
  context.run();
  CHECK(done == 2);
}

asio::awaitable<void> read_around_reset(std::string address) {
  const auto executor = co_await asio::this_coro::executor;
  AsyncClient client(executor, {.endpoints = {address}});
  (void)co_await client.string("k").get();
  (void)co_await client.string("k").get();
  client.reset_session();
  (void)co_await client.string("k").get();
}

TEST_CASE("a coroutine can reset its session") {
  FakeServer server;
  server.behave([](const wire::Request& request) {
    auto response = FakeServer::plain(request);
    response.token.advance({{.node = 1, .epoch = 1, .nonce = 1}, 5});
    return response;
  });
  asio::io_context context;
  asio::co_spawn(context, read_around_reset(server.address()), asio::detached);
  context.run();
  const auto requests = server.requests();
  REQUIRE(requests.size() == 3);
  CHECK_FALSE(requests[1].token.empty());
  CHECK(requests[2].token.empty());
}

asio::awaitable<void> destroy_after_failure(std::unique_ptr<AsyncClient>* client, int* failed) {
  const auto sum = co_await (*client)->counter("c").add(1);
  if (!sum) {
    ++*failed;
    client->reset();
  }
}

TEST_CASE("a coroutine may destroy the client while other calls fail") {
  FakeServer server;
  server.stop();
  asio::io_context context;
  auto options = test::options_for({server.address()});
  options.retry_for = 0ms;
  auto client = std::make_unique<AsyncClient>(context.get_executor(), options);
  int failed = 0;
  for (int i = 0; i < 20; ++i) {
    asio::co_spawn(context, destroy_after_failure(&client, &failed), asio::detached);
  }
  context.run();
  CHECK(failed == 20);
}

asio::awaitable<void> remove_fields(std::string address, std::size_t* removed) {
  const auto executor = co_await asio::this_coro::executor;
  AsyncClient client(executor, {.endpoints = {address}});
  if (co_await client.hash("h").remove("f", "g")) {
    *removed += 2;
  }
  if (co_await client.hash("h").remove({"i", "j"})) {
    *removed += 2;
  }
}

TEST_CASE("a coroutine removes fields of a hash, with and without a braced list") {
  FakeServer server;
  asio::io_context context;
  std::size_t removed = 0;
  asio::co_spawn(context, remove_fields(server.address(), &removed), asio::detached);
  context.run();
  CHECK(removed == 4);
  CHECK(server.requests()[0].commands[0].args == std::vector<std::string>{"f", "g"});
  CHECK(server.requests()[1].commands[0].args == std::vector<std::string>{"i", "j"});
}

asio::awaitable<void> count_answers(AsyncClient* client, int* answers) {
  if (co_await client->counter("c").add(1)) {
    ++*answers;
  }
}

TEST_CASE("many coroutines on one client are pipelined") {
  FakeServer server;
  asio::io_context context;
  AsyncClient client(context.get_executor(), {.endpoints = {server.address()}});
  int answers = 0;
  for (int i = 0; i < 2'000; ++i) {
    asio::co_spawn(context, count_answers(&client, &answers), asio::detached);
  }
  while (answers < 2'000) {
    REQUIRE(context.run_one_for(5s) == 1);
  }
  CHECK(server.connections() == 1);
}

TEST_CASE("a context that is destroyed with calls under way takes them along") {
  FakeServer server;
  server.behave([](const wire::Request&) { return FakeServer::Silence{}; });
  int answers = 0;
  asio::io_context context;
  AsyncClient client(context.get_executor(), {.endpoints = {server.address()}});
  asio::co_spawn(context, count_answers(&client, &answers), asio::detached);
  context.run_for(100ms);
  CHECK(answers == 0);
}

asio::awaitable<void> await_late(asio::awaitable<Result<std::int64_t>> call, ErrorCode* code) {
  const auto result = co_await std::move(call);
  *code = result.error().code;
}

TEST_CASE("a call that is awaited after its client is gone says so") {
  asio::io_context context;
  auto client = std::make_unique<AsyncClient>(context.get_executor(), Options{});
  auto call = client->counter("c").add(1);
  client.reset();
  context.run();
  context.restart();
  ErrorCode code{};
  asio::co_spawn(context, await_late(std::move(call), &code), asio::detached);
  context.run();
  CHECK(code == ErrorCode::closed);
}

}  // namespace
}  // namespace starling
