// Conditions, scripts, waits, streams, locks and cancellation on real nodes, where the prefix "s:"
// is strong. tests/e2e/library_scenarios.py starts them and sets the variables.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <doctest/doctest.h>
#include <starling/async_client.h>
#include <starling/client.h>

namespace starling {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Texts = std::vector<std::string>;

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  REQUIRE(value != nullptr);
  return value;
}

Options options_of(const char* node, std::chrono::milliseconds reply_margin = 30s) {
  return {.endpoints = {variable(node)},
          .learn_endpoints = false,
          .deadline = 30s,
          .reply_margin = reply_margin};
}

// Lets a call of this thread begin first.
template <typename Work>
std::future<void> soon(Work work) {
  return std::async(std::launch::async, [work] {
    std::this_thread::sleep_for(300ms);
    work();
  });
}

template <typename T>
ErrorReason reason_of(const Result<T>& result) {
  return result ? ErrorReason::none : result.error().reason;
}

template <typename T>
std::string message_of(const Result<T>& result) {
  return result ? "no error" : result.error().message;
}

bool stops_in_time(const std::stop_token& token) {
  const auto until = Clock::now() + 20s;
  while (!token.stop_requested() && Clock::now() < until) {
    std::this_thread::sleep_for(10ms);
  }
  return token.stop_requested();
}

TEST_SUITE_BEGIN("any cluster");

TEST_CASE("a string is set with a TTL, if absent, or if equal") {
  Client client(options_of("NODE_A"));
  for (const char* key : {"text", "s:text"}) {
    const auto text = client.string(key);
    CHECK(text.set_if_equal("a", "b") == false);
    CHECK(text.set_if_absent("a", 1h) == true);
    CHECK(text.set_if_absent("b") == false);
    CHECK(text.time_to_live().value() > 59min);
    CHECK(text.set_if_equal("b", "c") == false);
    CHECK(text.set_if_equal("a", "c") == true);
    CHECK(text.time_to_live().value() == std::nullopt);
    CHECK(text.set("d", std::chrono::milliseconds::max()).has_value());
    CHECK(text.time_to_live().value() > 24h);
    CHECK(message_of(text.set("e", 0ms)).contains("invalid expire time"));
    CHECK(text.del_if_equal("e") == false);
    CHECK(text.del_if_equal("d") == true);
  }
}

TEST_CASE("scripts and functions run in their database, and the session sees their writes") {
  Client a(options_of("NODE_A"));
  const std::string add = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  for (const std::string key : {"sum:1", "sum:2", "sum:3", "sum:4", "s:sum"}) {
    CHECK(a.script(add).run({key}, {"2"}).value().number() == 2);
    CHECK(a.command("eval", add, "1", key, "1").value().number() == 3);
    Options options = options_of("NODE_B");
    options.token = a.token();
    CHECK(Client(options).counter(key).get() == 3);
    CHECK(message_of(a.script(add).query({key}, {"1"})).contains("read-only"));
    const auto loaded = a.load_functions(
        "#!lua name=lib\nredis.register_function{function_name='twice', flags={'no-writes'}, "
        "callback=function(keys) return 2 * redis.call('GET', keys[1]) end}",
        key);
    CHECK(loaded.value().text() == "lib");
    CHECK(a.function("twice").run({key}).value().number() == 6);
    CHECK(a.function("twice").query({key}).value().number() == 6);
  }
  CHECK(a.script("return {1, {err='no'}}").run({}).value().list().at(1).text() == "no");
  CHECK(message_of(a.script("return (").run({})).contains("compiling"));
  CHECK(reason_of(a.query("EVAL", add, "1", "sum:1", "1")) == ErrorReason::write_in_query);

  Batch batch;
  batch.string("{b}1").set("v");
  batch.script(add).run({"{b}2"}, {"1"});
  CHECK_FALSE(a.run(batch).has_value());
  CHECK(a.exists("{b}1") == false);
}

TEST_CASE("a pop waits for an element, and other calls do not wait behind it") {
  Client a(options_of("NODE_A"));
  for (const std::string key : {"list:{1}", "list:{2}", "s:list:{3}"}) {
    const auto list = a.list(key);
    const auto began = Clock::now();
    CHECK(list.pop_left(150ms).value() == std::nullopt);
    CHECK(Clock::now() - began >= 149ms);
    auto pushed = soon([&] {
      CHECK(a.script("return redis.call('RPUSH', KEYS[1], 'x', 'y')").run({key}).has_value());
    });
    CHECK(list.pop_right(std::chrono::milliseconds::max()) == "y");
    CHECK(list.pop_left(30s) == "x");
    pushed.get();
    pushed = soon([&] { CHECK(list.push_left("z").has_value()); });
    CHECK(list.move_to(key + ":taken", ListSide::left, ListSide::right, 30s) == "z");
    pushed.get();
    CHECK(a.list(key + ":taken").remove("z") == 1);
  }
  REQUIRE(a.string("no list").set("v").has_value());
  CHECK(a.list("no list").pop_left(30s).error().code == ErrorCode::wrong_type);
  Batch batch;
  const auto first = batch.list("empty").pop_left(1h);
  batch.list("empty").pop_left(1h);
  CHECK(a.run(batch).value().get(first).value() == std::nullopt);
}

TEST_CASE("a consumer group hands out entries, and another consumer claims the pending ones") {
  Client a(options_of("NODE_A"));
  for (const char* key : {"stream", "s:stream"}) {
    const auto stream = a.stream(key);
    CHECK(message_of(stream.read_group("g", "ada", 1, 30s)).contains("NOGROUP"));
    REQUIRE(stream.create_group("g").has_value());
    CHECK(reason_of(stream.create_group("g")) == ErrorReason::group_exists);
    CHECK(stream.read_group("g", "ada", 1, 20ms).value().empty());
    const Fields fields{{"a", "1"}, {"b", ""}};
    auto added = soon([&] { CHECK(stream.add(fields).has_value()); });
    const auto first = stream.read_group("g", "ada", 5, 30s).value();
    added.get();
    REQUIRE(first.size() == 1);
    CHECK(first[0].fields == fields);
    added = soon([&] { CHECK(stream.add("c", "3").value() > first[0].id); });
    const auto second = stream.read(first[0].id, 5, 30s).value();
    added.get();
    CHECK(second.at(0).fields == Fields{{"c", "3"}});
    CHECK(stream.latest(1) == second);
    CHECK(stream.read({}, 1) == first);

    CHECK(stream.claim("g", "bob", 1h, 5).value().records.empty());
    CHECK(stream.claim("g", "bob", 0ms, 5).value().records == first);
    const PendingRecord pending = stream.pending("g", 5).value().at(0);
    CHECK(pending.id == first[0].id);
    CHECK(pending.consumer == "bob");
    CHECK(pending.deliveries == 2);
    CHECK(stream.ack("g", pending.id) == true);
    CHECK(stream.ack("g", pending.id) == false);
    CHECK(stream.trim(1) == 1);
    CHECK(stream.remove(second[0].id) == true);
    CHECK(stream.size() == 0);
    CHECK(stream.remove_group("g") == true);
  }
}

TEST_CASE("a lock has one owner beyond its TTL, and each owner gets a greater token") {
  Client a(options_of("NODE_A"));
  Client b(options_of("NODE_B"));
  auto first = a.lock("s:lock", {.ttl = 3s});
  REQUIRE_MESSAGE(first.has_value(), message_of(first));
  CHECK(reason_of(b.lock("s:lock", {})) == ErrorReason::lock_held);
  CHECK(reason_of(b.lock("s:lock", {.timeout = 4s})) == ErrorReason::lock_held);
  CHECK(first->is_held());
  auto released = soon([&] { CHECK(first->release() == true); });
  {
    const auto second = b.lock("s:lock", {.timeout = 30s});
    released.get();
    CHECK(second.value().fencing_token() > first->fencing_token());
    CHECK(first->stop_token().stop_requested());
    CHECK(first->release() == false);
  }
  CHECK(a.lock("s:lock", {}).has_value());
}

TEST_CASE("an assignment releases the lock that it replaces") {
  Client a(options_of("NODE_A"));
  auto first = a.lock("s:replaced", {});
  auto second = a.lock("s:assigned", {});
  first.value() = std::move(second.value());
  CHECK(first->is_held());
  CHECK(a.lock("s:replaced", {}).has_value());
}

TEST_CASE("a lock on an ordinary key names the rule to add, and writes nothing") {
  Client a(options_of("NODE_A"));
  const auto lock = a.lock("plain:report", {.timeout = 1h});
  CHECK(reason_of(lock) == ErrorReason::not_strong);
  CHECK(message_of(lock).ends_with("kvctl strong add --prefix 'plain:'"));
  CHECK(a.scan("plain:", "").value().items.empty());
  CHECK(a.lock("s:short", {.ttl = 0ms}).error().code == ErrorCode::bad_request);
}

TEST_SUITE_END();
TEST_SUITE_BEGIN("one shard");

TEST_CASE("scripts, waits and locks use their database, or fail without the permission") {
  Client a(options_of("NODE_A"));
  const std::string push = "return redis.call('RPUSH', KEYS[1], 'x')";
  auto pushed = soon([&] { CHECK(a.script(push, 3).run({"db"}).value().number() == 1); });
  CHECK(a.list("db", 3).pop_left(30s) == "x");
  pushed.get();
  CHECK(a.script(push).run({"db"}).value().number() == 1);
  CHECK(a.list("db").size() == 1);
  const auto lock = a.lock("s:db", {.db = 3});
  CHECK(a.exists("s:db", 3) == true);

  Options options = options_of("NODE_A");
  options.user = "no-select";
  options.password = "secret";
  CHECK(Client(options).script(push, 3).run({"db"}).error().code == ErrorCode::refused);
  CHECK(a.list("db").size() == 1);

  options.user = "select-3";
  Client limited(options);
  CHECK(limited.script(push, 3).run({"db"}).value().number() == 1);
  CHECK(limited.script(push).run({"db"}).value().number() == 2);
  CHECK(limited.list("db:empty", 3).pop_left(50ms).value() == std::nullopt);
  pushed = soon([&] { CHECK(a.list("db:empty").push_left("y").has_value()); });
  CHECK(limited.list("db:empty").pop_left(30s) == "y");
}

TEST_CASE("contending owners of a lock never overlap") {
  std::atomic<int> owners = 0;
  std::atomic<std::int64_t> last_token = 0;
  std::vector<std::jthread> threads;
  for (const char* node : {"NODE_A", "NODE_B", "NODE_A", "NODE_B"}) {
    threads.emplace_back([&, node] {
      Client client(options_of(node));
      for (int round = 0; round < 10; ++round) {
        const auto lock = client.lock("s:busy", {.ttl = 30s, .timeout = 60s});
        CHECK(++owners == 1);
        CHECK(last_token.exchange(lock.value().fencing_token()) < lock->fencing_token());
        std::this_thread::sleep_for(2ms);
        --owners;
      }
    });
  }
}

TEST_CASE("an owner learns that its lock is lost, and leaves the key of its successor alone") {
  std::optional<Client> a(options_of("NODE_A"));
  auto lock = a->lock("s:stolen", {.ttl = 3s});
  REQUIRE(a->string("s:stolen").set("another owner").has_value());
  CHECK(stops_in_time(lock.value().stop_token()));
  CHECK_FALSE(lock->is_held());
  CHECK(lock->release() == false);
  CHECK(a->string("s:stolen").get() == "another owner");

  lock = a->lock("s:orphan", {.ttl = 1h});
  a.reset();
  CHECK(lock.value().stop_token().stop_requested());
}

TEST_CASE("a lock is lost when its rule is removed") {
  Client a(options_of("NODE_A"));
  const auto lock = a.lock("brief:lock", {.ttl = 6s});
  REQUIRE_MESSAGE(lock.has_value(), message_of(lock));
  REQUIRE(a.execute({{.code = CommandCode::strong, .args = {"remove", "", "brief:"}}}).has_value());
  CHECK(stops_in_time(lock->stop_token()));
}

TEST_CASE("a stop request ends a watch, a subscription, a pop and the wait for a lock") {
  Client a(options_of("NODE_A"));
  Watch watch = a.watch({.prefix = "stop:", .from_now = true});
  REQUIRE(watch.next(0ms).has_value());
  auto news = a.subscribe({.names = {"stop"}});
  const auto held = a.lock("s:stop", {});
  const auto is_cancelled = [](const auto& call) {
    std::stop_source source;
    const auto stopped = soon([&] { source.request_stop(); });
    const auto result = call(source.get_token());
    return reason_of(result) == ErrorReason::cancelled && !result.error().maybe_applied;
  };
  CHECK(is_cancelled([&](const auto& stop) { return watch.next(1h, stop); }));
  CHECK(is_cancelled([&](const auto& stop) { return news.value().next(1h, stop); }));
  CHECK(is_cancelled(
      [&](const auto& stop) { return a.list("stop:l").with({.stop = stop}).pop_left(1h); }));
  CHECK(is_cancelled(
      [&](const auto& stop) { return a.stream("st").with({.stop = stop}).read({}, 1, 1h); }));
  CHECK(is_cancelled(
      [&](const auto& stop) { return a.lock("s:stop", {.timeout = 1h, .stop = stop}); }));

  CHECK(a.list("stop:l").push_left("x") == 1);
  CHECK(a.publish("stop", "x") == 1);
  CHECK(watch.next(30s).value().at(0).key == "stop:l");
  CHECK(news->next(30s).value().at(0).text == "x");
  CHECK(a.list("stop:l").size() == 1);
}

TEST_CASE("a pop that is cancelled while an element arrives returns it or leaves it") {
  Client a(options_of("NODE_A"));
  for (int round = 0; round < 20; ++round) {
    std::stop_source source;
    const auto list = a.list("s:race");
    auto popped = std::async(std::launch::async,
                             [&] { return list.with({.stop = source.get_token()}).pop_left(1h); });
    std::this_thread::sleep_for(round * 1ms);
    auto pushed = a.start({{.code = CommandCode::list_push, .key = "s:race", .args = {"x"}}});
    source.request_stop();
    REQUIRE(pushed.get().has_value());
    const bool was_popped = popped.get().has_value();
    CHECK(list.pop_left().value().has_value() != was_popped);
  }
}

asio::awaitable<void> serve(AsyncClient* client, bool* is_done) {
  const LockOptions options;
  auto lock = co_await client->lock("s:async", options);
  const auto second = co_await client->lock("s:async", options);
  CHECK(reason_of(second) == ErrorReason::lock_held);
  const auto is_set = co_await client->string("s:async:k").set_if_absent("v", 1h);
  CHECK(is_set == true);
  const Texts keys(1, "s:async:k");
  const auto got = co_await client->script("return redis.call('GET', KEYS[1])").query(keys);
  CHECK(got.value().text() == "v");

  const auto stream = client->stream("s:async:stream");
  const auto created = co_await stream.create_group("g");
  CHECK(created.has_value());
  const auto added = soon([] {
    CHECK(Client(options_of("NODE_B")).stream("s:async:stream").add("f", "v").has_value());
  });
  const auto records = co_await stream.read_group("g", "ada", 1, 30s);
  added.wait();
  CHECK(records.value().at(0).fields.at("f") == "v");

  CallOptions while_held;
  while_held.stop = lock.value().stop_token();
  const auto list = client->list("s:async:list").with(while_held);
  const auto executor = co_await asio::this_coro::executor;
  const auto released = soon([&] {
    asio::co_spawn(executor, lock->release(),
                   [](const std::exception_ptr&, const Result<bool>&) {});
  });
  const auto popped = co_await list.pop_left(1h);
  released.wait();
  CHECK(reason_of(popped) == ErrorReason::cancelled);
  const WatchOptions everything;
  AsyncWatch watch = client->watch(everything);
  const auto changes = co_await watch.next(1h, while_held.stop);
  CHECK(reason_of(changes) == ErrorReason::cancelled);

  LockOptions waiting;
  waiting.timeout = 5s;  // less than the TTL
  const auto third = co_await client->lock("s:async", waiting);
  CHECK(third.value().fencing_token() > lock->fencing_token());
  *is_done = true;
}

TEST_CASE("coroutines lock, run scripts, wait and cancel; the context ends with the client") {
  asio::io_context context;
  std::optional<AsyncClient> client(std::in_place, context.get_executor(), options_of("NODE_A"));
  bool is_done = false;
  ErrorCode end_of_pop{};
  asio::co_spawn(context, client->list("never").pop_left(1h),
                 [&](const std::exception_ptr&, const Result<std::optional<std::string>>& popped) {
                   end_of_pop = popped ? ErrorCode() : popped.error().code;
                 });
  asio::co_spawn(context, serve(&*client, &is_done),
                 [&](const std::exception_ptr&) { client.reset(); });
  context.run();
  CHECK(is_done);
  CHECK(end_of_pop == ErrorCode::closed);
}

TEST_SUITE_END();

// The deadline of these clients is 30 s, so a call that ignores its own timeout takes that long.
void check_timeouts(Client& client) {
  const auto began = Clock::now();
  CHECK(client.watch({}).next(0ms).value().empty());
  CHECK_FALSE(client.watch({.from_now = true}).next(0ms).has_value());
  CHECK_FALSE(client.list("l").pop_left(50ms).has_value());
  CHECK_FALSE(client.stream("x").read({}, 1, 50ms).has_value());
  CHECK_FALSE(client.lock("s:l", {.timeout = 50ms}).has_value());
  CHECK_FALSE(client.wait_for_replicas(1, 50ms).has_value());
  CHECK_FALSE(client.script("return 1").with({.deadline = 50ms}).run({}).has_value());
  std::stop_source source;
  const auto stopped = soon([&] { source.request_stop(); });
  const CallOptions options{.stop = source.get_token()};
  auto pop =
      std::async(std::launch::async, [&] { return client.list("l").with(options).pop_left(1h); });
  CHECK(reason_of(client.string("k").with(options).get()) == ErrorReason::cancelled);
  CHECK(reason_of(pop.get()) == ErrorReason::cancelled);
  stopped.wait();
  CHECK(Clock::now() - began < 15s);
}

TEST_CASE("calls return within their timeout while the node hangs, and after its death" *
          doctest::test_suite("failing node")) {
  const pid_t node = std::stoi(variable("PID_OF_A"));
  Client a(options_of("NODE_A", 200ms));
  Watch watch = a.watch({.prefix = "nothing:"});
  while (!watch.is_caught_up()) {
    REQUIRE(watch.next(0ms).has_value());
  }
  auto news = a.subscribe({.names = {"news"}});
  const auto lock = a.lock("s:hung", {.ttl = 3s});
  REQUIRE(lock.has_value());

  REQUIRE(::kill(node, SIGSTOP) == 0);
  CHECK(stops_in_time(lock->stop_token()));
  CHECK(watch.next(0ms).value().empty());
  CHECK_FALSE(watch.is_caught_up());
  CHECK(news.value().next(0ms).value().empty());
  check_timeouts(a);

  REQUIRE(::kill(node, SIGKILL) == 0);
  check_timeouts(a);
  const auto began = Clock::now();
  CHECK_FALSE(news.value().next(30s).has_value());
  CHECK(news->next(0ms).error().code == ErrorCode::timeout);
  CHECK(Clock::now() - began < 15s);
}

}  // namespace
}  // namespace starling
