#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <set>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include <doctest/doctest.h>
#include <starling/client.h>

#include "tests/client/fake_server.h"

namespace starling {
namespace {

using namespace std::chrono_literals;
using test::FakeServer;
using test::options_for;

TEST_CASE("every handle sends its command and gives its answer as a type") {
  FakeServer server;
  Client client(server.address());
  CHECK(client.string("k").set("v").has_value());
  CHECK(client.string("k").get().value() == "value of k");
  CHECK(client.counter("c").add(-7) == -7);
  CHECK(client.set("s").add({"a", "b"}) == 1);
  CHECK(client.set("s").has("a") == true);
  CHECK(client.set("s").members() == std::vector<std::string>{"one", "two"});
  CHECK(client.set("s").size() == 1);
  CHECK(client.hash("h").size() == 1);
  CHECK(client.hash("h").set("f", "v") == true);
  CHECK(client.hash("h").all() == Fields{{"one", "two"}});
  CHECK(client.flag("f").enable().has_value());
  CHECK(client.mv_register("m").values() == std::vector<std::string>{"one", "two"});
  CHECK(client.type("k") == "string");
  CHECK(client.connected_to() == "fake-1");

  const auto requests = server.requests();
  REQUIRE(requests.size() == 13);
  CHECK(requests[0].commands[0] == wire::Command{wire::CommandCode::set, 0, "k", {"v"}, 0});
  CHECK(requests[2].commands[0] == wire::Command{wire::CommandCode::incr, 0, "c", {}, -7});
  CHECK(requests[6].commands[0] == wire::Command{wire::CommandCode::set_size, 0, "s", {}, 0});
  CHECK(requests[7].commands[0] == wire::Command{wire::CommandCode::hash_size, 0, "h", {}, 0});
  CHECK(requests[8].commands[0] ==
        wire::Command{wire::CommandCode::hash_set, 0, "h", {"f", "v"}, 0});
}

TEST_CASE("the handles of remove-wins sets and disable-wins flags send their own commands") {
  FakeServer server;
  Client client(server.address());
  const auto admins = client.remove_wins_set("admins");
  CHECK(admins.add("ada", "bob") == 1);
  CHECK(admins.remove("bob") == 1);
  CHECK(admins.has("ada") == true);
  CHECK(admins.members() == std::vector<std::string>{"one", "two"});
  CHECK(admins.size() == 1);
  const auto active = client.disable_wins_flag("active");
  CHECK(active.enable().has_value());
  CHECK(active.disable().has_value());
  CHECK(active.get() == true);

  std::vector<wire::CommandCode> sent;
  for (const wire::Request& request : server.requests()) {
    sent.push_back(request.commands.front().code);
  }
  using enum wire::CommandCode;
  CHECK(sent == std::vector{rw_set_add, rw_set_remove, rw_set_has, rw_set_members, rw_set_size,
                            dw_flag_enable, dw_flag_disable, dw_flag_get});
}

TEST_CASE("a JSON handle sends whole documents natively, and paths as commands of Redis") {
  FakeServer server;
  Client client(server.address());
  const auto user = client.json("u");
  CHECK(user.set("{}").has_value());
  CHECK(user.get().value() == "value of u");
  (void)user.get("$.a");
  (void)user.set("$.a", "1");
  (void)user.merge("$", "{}");
  (void)user.remove("$.a");
  (void)user.add("$.n", -2);
  (void)user.append("$.l", "1", "2");

  using Words = std::vector<std::string>;
  std::vector<Words> sent;
  for (const wire::Request& request : server.requests()) {
    sent.push_back(request.commands.front().args);
  }
  CHECK(sent == std::vector<Words>{{"{}"},
                                   {},
                                   {"JSON.GET", "u", "$.a"},
                                   {"JSON.SET", "u", "$.a", "1"},
                                   {"JSON.MERGE", "u", "$", "{}"},
                                   {"JSON.DEL", "u", "$.a"},
                                   {"JSON.NUMINCRBY", "u", "$.n", "-2"},
                                   {"JSON.ARRAPPEND", "u", "$.l", "1", "2"}});
  CHECK(convert_reply<bool>({"OK"}) == true);
  CHECK(convert_reply<bool>({}) == false);
}

TEST_CASE("a braced list of options makes a client, and so does an address") {
  FakeServer server;
  const std::string address = server.address();
  Client listed({.endpoints = {address}});
  Client alone({.endpoints = {address}, .learn_endpoints = false});
  Client braced{{.endpoints = {address}, .name = "x"}};
  Client of_text(address);
  for (Client* client : {&listed, &alone, &braced, &of_text}) {
    CHECK(client->string("k").get().has_value());
  }
  const Client with_login({.user = "u", .password = "p"});
  const Client with_token({.token = listed.token()});
  CHECK(with_token.status().endpoints[0].address == "127.0.0.1:7001");
}

TEST_CASE("the top of a sorted set has no members if the count is not above 0") {
  FakeServer server;
  Client client(server.address());
  for (const std::int64_t count : {2, 0, -1}) {
    (void)client.sorted_set("z").top(count);
  }
  const auto requests = server.requests();
  REQUIRE(requests.size() == 3);
  const auto range = [&](std::size_t i) {
    const auto& args = requests[i].commands[0].args;
    return std::pair(args[2], args[3]);
  };
  CHECK(range(0) == std::pair<std::string, std::string>("0", "1"));
  CHECK(range(1) == std::pair<std::string, std::string>("1", "0"));  // an empty range
  CHECK(range(2) == range(1));
}

TEST_CASE("the longest possible time to live is one that a node accepts") {
  FakeServer server;
  Client client(server.address());
  CHECK(client.string("k").expire(std::chrono::milliseconds::max()) == true);
  CHECK(client.string("k").expire(7ms) == true);
  const auto requests = server.requests();
  REQUIRE(requests.size() == 2);
  CHECK(requests[0].commands[0].number == 31'556'952'000'000);  // a thousand years
  CHECK(requests[1].commands[0].number == 7);
}

TEST_CASE("every request that writes has an op id of its own, and reads have none") {
  FakeServer server;
  Client client(server.address());
  CHECK(client.string("k").set("1").has_value());
  CHECK(client.counter("c").add(1).has_value());
  CHECK(client.string("k").get().has_value());
  const auto requests = server.requests();
  REQUIRE(requests.size() == 3);
  REQUIRE(requests[0].op_id.has_value());
  REQUIRE(requests[1].op_id.has_value());
  CHECK(requests[0].op_id->session == requests[1].op_id->session);
  CHECK(requests[0].op_id->sequence != requests[1].op_id->sequence);
  CHECK_FALSE(requests[2].op_id.has_value());
}

TEST_CASE("a counter is read as a number, and says so when it holds text") {
  FakeServer server;
  std::atomic<int> calls = 0;
  server.behave([&](const wire::Request& request) {
    const std::vector<wire::Result> results{std::string("-17"), wire::Nil{}, std::string("text")};
    return wire::Response{.id = request.id,
                          .token = {},
                          .repeated = false,
                          .results = {results[static_cast<std::size_t>(calls++)]}};
  });
  Client client(server.address());
  CHECK(client.counter("c").get().value() == -17);
  CHECK(client.counter("c").get().value() == std::nullopt);
  CHECK(client.counter("c").get().error().code == ErrorCode::not_a_number);
}

TEST_CASE("an answer of the wrong shape is an error, not a crash") {
  FakeServer server;
  server.behave([](const wire::Request& request) {
    return wire::Response{.id = request.id,
                          .token = {},
                          .repeated = false,
                          .results = {std::vector<std::string>{"x"}}};
  });
  Client client(server.address());
  CHECK(client.counter("c").add(1).error().code == ErrorCode::protocol);
  CHECK(client.string("c").get().error().code == ErrorCode::protocol);
  CHECK(client.string("c").set("").error().code == ErrorCode::protocol);
}

TEST_CASE("an error of the node arrives as it is") {
  FakeServer server;
  server.behave([](const wire::Request& request) {
    return FakeServer::error(request, wire::ErrorCode::wrong_type);
  });
  Client client(server.address());
  const auto result = client.set("s").add({"a"});
  REQUIRE_FALSE(result.has_value());
  CHECK(result.error() == Error{ErrorCode::wrong_type, "the fake node says no", false});
}

TEST_CASE("a retry whose first answer was not kept may have taken effect") {
  FakeServer server;
  server.behave([](const wire::Request& request) {
    return FakeServer::error(
        request, wire::ErrorCode::too_large,
        "the command took effect at the first attempt, but its reply was too long to be kept");
  });
  Client client(server.address());
  const auto popped = client.list("queue").with({.operation = OperationId{1, 2}}).pop_left();
  CHECK(popped.error().code == ErrorCode::too_large);
  CHECK(popped.error().maybe_applied);
}

TEST_CASE("a query that writes is told which function to call") {
  FakeServer server;
  server.behave([](const wire::Request& request) {
    return FakeServer::error(request, wire::ErrorCode::bad_request,
                             "SET writes; send it with the code for writes");
  });
  Client client(server.address());
  CHECK(client.query("SET", "a", "b").error().message ==
        "SET writes; call command() instead of query()");
}

TEST_CASE("a batch is one request; its slots give the answers") {
  FakeServer server;
  Client client(server.address());
  Batch batch;
  batch.string("greeting").set("hello");
  const auto visits = batch.counter("visits").add(3);
  const auto greeting = batch.string("greeting").get();
  const auto reply = client.run(batch);
  REQUIRE(reply.has_value());
  CHECK(reply->get(visits) == 3);
  CHECK(reply->get(greeting).value() == "value of greeting");
  REQUIRE(server.requests().size() == 1);
  CHECK(server.requests()[0].commands.size() == 3);
  CHECK(client.run(Batch{}).has_value());  // an empty batch succeeds
}

TEST_CASE("calls are pipelined: later ones are sent before the first is answered") {
  FakeServer server;
  std::atomic<int> seen = 0;
  // Holds back all answers until ten requests have arrived. So the client must send them without
  // waiting for answers.
  server.behave([&](const wire::Request& request) -> FakeServer::Answer {
    ++seen;
    if (seen < 10) {
      return FakeServer::Silence{};
    }
    return FakeServer::plain(request);
  });
  Client client(options_for({server.address()}));
  std::vector<std::future<Result<Reply>>> futures;
  futures.reserve(10);
  for (int i = 0; i < 10; ++i) {
    futures.push_back(
        client.start({{.code = CommandCode::get, .key = std::to_string(i)}}, {.deadline = 1s}));
  }
  CHECK(futures.back().get().has_value());
  CHECK(server.requests().size() == 10);
  for (std::size_t i = 0; i < 10; ++i) {
    CHECK(server.requests()[i].commands[0].key == std::to_string(i));
  }
}

TEST_CASE("threads share one connection") {
  FakeServer server;
  Client client(server.address());
  std::vector<std::thread> threads;
  threads.reserve(8);
  std::atomic<int> good = 0;
  for (int t = 0; t < 8; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 100; ++i) {
        good += client.counter("c").add(1).has_value() ? 1 : 0;
      }
    });
  }
  for (auto& thread : threads) {
    thread.join();
  }
  CHECK(good == 800);
  CHECK(server.connections() == 1);
}

TEST_CASE("a call without an answer ends at its deadline, and says whether it may have counted") {
  FakeServer server;
  server.behave([](const wire::Request&) { return FakeServer::Silence{}; });
  Client client(options_for({server.address()}));
  const auto begin = std::chrono::steady_clock::now();
  const auto read = client.string("k").with({.deadline = 100ms}).get();
  CHECK(read.error().code == ErrorCode::timeout);
  CHECK_FALSE(read.error().maybe_applied);
  // The write needs a new connection before its deadline.
  const auto write = client.counter("k").with({.deadline = 500ms}).add(1);
  CHECK(write.error().code == ErrorCode::timeout);
  CHECK(write.error().maybe_applied);
  CHECK(std::chrono::steady_clock::now() - begin < 2s);
}

TEST_CASE("the longest deadlines and a window of no requests work") {
  FakeServer server;
  constexpr auto longest = std::chrono::milliseconds::max();
  Client client({.endpoints = {server.address()},
                 .deadline = longest,
                 .connect_timeout = longest,
                 .retry_for = longest,
                 .home_patience = longest,
                 .window = 0});
  auto call = client.start({{.code = CommandCode::get, .key = "k"}});
  REQUIRE(call.wait_for(3s) == std::future_status::ready);
  CHECK(call.get().has_value());
  CHECK(client.counter("c").with({.deadline = longest}).add(1) == 1);
}

TEST_CASE("a dead port is reported with its address, at once where retrying is off") {
  FakeServer server;
  server.stop();
  auto options = options_for({server.address()});
  options.retry_for = 0ms;
  Client client(options);
  const auto begin = std::chrono::steady_clock::now();
  const auto result = client.string("k").get();
  CHECK(result.error().code == ErrorCode::unreachable);
  CHECK(result.error().message.find(server.address()) != std::string::npos);
  CHECK(std::chrono::steady_clock::now() - begin < 1s);
}

TEST_CASE("a node that went silent is called anew by the next call, also where retrying is off") {
  FakeServer server;
  server.behave([](const wire::Request& request) -> FakeServer::Answer {
    if (request.commands[0].key == "hole") {
      return FakeServer::Silence{};
    }
    return FakeServer::plain(request);
  });
  auto options = options_for({server.address()});
  options.retry_for = 0ms;
  Client client(options);
  for (int i = 0; i < 10; ++i) {
    CHECK(client.string("hole").with({.deadline = 20ms}).get().error().code == ErrorCode::timeout);
    CHECK(client.string("k").get().has_value());
  }
}

TEST_CASE("the short deadline of a read does not cost a write its connection to the only node") {
  FakeServer server;
  std::promise<void> read_has_failed;
  server.behave([may_answer = read_has_failed.get_future().share()](const wire::Request& request) {
    if (request.commands[0].key == "slow") {
      may_answer.wait();
    }
    return FakeServer::plain(request);
  });
  auto options = options_for({server.address()});
  options.learn_endpoints = false;
  Client client(options);
  REQUIRE(client.string("k").get().has_value());
  auto write = client.start({{.code = CommandCode::incr, .key = "slow", .number = 1}});
  CHECK(client.string("k").with({.deadline = 50ms}).get().error().code == ErrorCode::timeout);
  read_has_failed.set_value();
  CHECK(write.get().has_value());
  CHECK(server.requests().size() <= 3);  // the write was not sent again
  CHECK(client.status().retries == 0);
}

TEST_CASE("a child process gets an error from the client of its parent, and may destroy it") {
  FakeServer server;
  auto client = std::make_unique<Client>(options_for({server.address()}));
  REQUIRE(client->string("k").get().has_value());
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(10);
    const auto value = client->string("k").get();
    client.reset();
    ::_exit(!value && value.error().code == ErrorCode::closed ? 0 : 1);
  }
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  CHECK(client->string("k").get().has_value());
}

TEST_CASE("with retrying on, a dead port is reported at the deadline") {
  FakeServer server;
  server.stop();
  Client client(options_for({server.address()}));
  const auto result = client.string("k").with({.deadline = 200ms}).get();
  CHECK(result.error().code == ErrorCode::unreachable);
}

TEST_CASE("a call waits for a node that comes back before the deadline") {
  FakeServer server;
  server.stop();
  Client client(options_for({server.address()}));
  auto future = client.start({{.code = CommandCode::get, .key = "k"}});
  std::this_thread::sleep_for(100ms);
  server.start();
  CHECK(future.get().has_value());
}

TEST_CASE("a listener that is silent or speaks something else is named") {
  FakeServer server;
  server.garbage_instead_of_greeting("HTTP/1.1 400 Bad Request\r\n\r\n");
  auto options = options_for({server.address()});
  options.retry_for = 0ms;
  {
    Client client(options);
    const auto result = client.string("k").get();
    CHECK(result.error().code == ErrorCode::protocol);
    CHECK(result.error().message.find("does not speak") != std::string::npos);
  }
  server.garbage_instead_of_greeting("");
  server.set_greeting(
      {.protocol = 77, .cluster = "c", .name = "n", .node = 1, .client_addresses = {}});
  Client client(options);
  CHECK(client.string("k").get().error().message.find("version 77") != std::string::npos);
}

TEST_CASE("the token of a refusal is joined only if the refusal depends on the data") {
  using enum wire::ErrorCode;
  const Origin origin{.node = 1, .epoch = 1, .nonce = 1};
  for (const auto code : {behind, not_ready, busy, refused, no_space, storage, wrong_type}) {
    CAPTURE(static_cast<int>(code));
    FakeServer server;
    server.behave([&](const wire::Request& request) {
      auto response = FakeServer::error(request, code);
      response.token.advance({origin, 5});
      return response;
    });
    Client client({.endpoints = {server.address()}, .retry_for = 0ms});
    CHECK_FALSE(client.string("k").get().has_value());
    server.behave(FakeServer::plain);
    CHECK(client.string("k").get().has_value());
    CHECK(server.requests().back().token.at(origin) == (code == wrong_type ? 5 : 0));
  }
}

TEST_CASE("a session can be reset, and switched off for a client or for a call") {
  FakeServer server;
  server.behave([&](const wire::Request& request) {
    auto response = FakeServer::plain(request);
    response.token.advance({{.node = 1, .epoch = 1, .nonce = 1}, 5});
    return response;
  });
  const auto sends_token = [&](Client& client, const CallOptions& options = {}) {
    CHECK(client.string("k").with(options).get().has_value());
    return !server.requests().back().token.empty();
  };
  Client client(options_for({server.address()}));
  CHECK_FALSE(sends_token(client, {.session = false}));
  CHECK_FALSE(sends_token(client));  // the first call has added nothing
  CHECK_FALSE(sends_token(client, {.session = false}));
  CHECK(sends_token(client));

  Client continued({.endpoints = {server.address()}, .token = client.token()});
  continued.reset_session();
  const Watch watch =
      continued.watch({});  // shares the session, and must not revive Options::token
  CHECK(continued.token() == Client(options_for({server.address()})).token());

  Client without({.endpoints = {server.address()}, .token = client.token(), .session = false});
  CHECK_FALSE(sends_token(without));
  CHECK(sends_token(without, {.session = true}));
  (void)without.wait_for_replicas(1, 10ms);
  CHECK_FALSE(server.requests().back().token.empty());
}

TEST_CASE("the session token is joined from every answer and sent with every request") {
  FakeServer first(1);
  FakeServer second(2);
  const Origin origin{.node = 1, .epoch = 1, .nonce = 1};
  first.behave([&](const wire::Request& request) {
    auto response = FakeServer::plain(request);
    response.token.advance({origin, 5});
    return response;
  });
  Client client(options_for({first.address(), second.address()}));
  CHECK(client.string("k").set("v").has_value());
  first.stop();
  CHECK(client.string("k").get().has_value());  // at the other node
  REQUIRE(second.requests().size() == 1);
  CHECK(second.requests()[0].token.at(origin) == 5);
  CHECK(second.requests()[0].deadline_ms > 0);

  Client other(options_for({second.address()}));
  CHECK(other.join_token(client.token()).has_value());
  CHECK(other.string("k").get().has_value());
  CHECK(second.requests().back().token.at(origin) == 5);
  CHECK(other.join_token("nonsense").error().code == ErrorCode::bad_request);

  Client damaged({.endpoints = {second.address()}, .token = "nonsense"});
  const auto read = damaged.string("k").get();
  REQUIRE_FALSE(read.has_value());
  CHECK(read.error() ==
        Error{ErrorCode::bad_request, "Options::token is not a session token", false});
}

TEST_CASE("a certificate without its key is named") {
  FakeServer server;
  Client client({.endpoints = {server.address()},
                 .retry_for = 0ms,
                 .tls = Tls{.authority = "ca.crt", .certificate = "tls.crt"}});
  CHECK(client.string("k").get().error().message ==
        "TLS: the certificate needs the file of its key");
}

TEST_CASE("too many waiting requests are refused at once, with a word why") {
  FakeServer server;
  server.behave([](const wire::Request&) { return FakeServer::Silence{}; });
  auto options = options_for({server.address()});
  options.queue_bytes = 10'000;
  options.deadline = 300ms;
  Client client(options);
  std::vector<std::future<Result<Reply>>> futures;
  futures.reserve(10);
  for (int i = 0; i < 10; ++i) {
    futures.push_back(
        client.start({{.code = CommandCode::set, .key = "k", .args = {std::string(2'000, 'x')}}}));
  }
  std::set<ErrorCode> codes;
  for (auto& future : futures) {
    codes.insert(future.get().error().code);
  }
  CHECK(codes == std::set{ErrorCode::busy, ErrorCode::timeout});
}

TEST_CASE("a request larger than an entry may be is refused here") {
  FakeServer server;
  Client client(server.address());
  const auto result = client.string("k").set(std::string((64u << 20) + 1, 'x'));
  CHECK(result.error().code == ErrorCode::too_large);
}

TEST_CASE("destroying a client ends its calls") {
  FakeServer server;
  server.behave([](const wire::Request&) { return FakeServer::Silence{}; });
  auto client = std::make_unique<Client>(server.address());
  auto future = client->start({{.code = CommandCode::get, .key = "k"}});
  while (server.requests().empty()) {
    std::this_thread::sleep_for(1ms);
  }
  client.reset();
  CHECK(future.get().error().code == ErrorCode::closed);
}

}  // namespace
}  // namespace starling
