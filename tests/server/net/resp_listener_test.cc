// The RESP listener with bad clients: other protocols, broken requests, silence. Rows are those of
// tests/bad-inputs.md.
#include "server/net/resp_listener.h"

#include <doctest/doctest.h>

#include "tests/server/resp/memory_node.h"
#include "tests/server/support/fakes.h"

namespace starling::net {
namespace {

using test::FakeConnection;
using test::Remote;

struct RespBench {
  explicit RespBench(RespListener::Limits limits = {}, const resp::Options& options = {})
      : listener(node, options, limits, counters, rejections) {}

  std::shared_ptr<Remote> connects() {
    auto remote = std::make_shared<Remote>();
    listener.accept(std::make_unique<FakeConnection>(remote));
    return remote;
  }
  void tick() {
    listener.run_batch();
    node.end_tick();
    listener.flush();
  }
  void passes_ms(std::uint64_t ms) {
    node.pass_ms(ms);
    listener.sweep();
    tick();
  }
  std::string answers(Remote& remote, std::string_view line) {
    remote.sent.clear();
    remote.sends(std::string(line) + "\r\n");
    tick();
    return remote.sent;
  }
  [[nodiscard]] std::uint64_t rejected(Rejection reason) const {
    return rejections.count(Port::resp, reason);
  }

  test::MemoryNode node;
  test::ReadableLog log;
  ShellCounters counters;
  Rejections rejections{log.log};
  RespListener listener;
};

constexpr std::string_view half_a_request = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10\r\nhalf";

TEST_CASE("however much one client has asked for, another is answered within three ticks") {
  for (const std::size_t max : {std::size_t{1} << 30, std::size_t{768} << 10}) {
    CAPTURE(max);  // limit for a reply; with the larger one all are sent, with the smaller one all
                   // are refused
    resp::Options options;
    options.max_reply_bytes = max;
    RespBench bench({}, options);
    const auto greedy = bench.connects();
    const auto other = bench.connects();
    const std::string value(900 << 10, 'v');
    greedy->sends("*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$921600\r\n" + value + "\r\n");
    bench.tick();
    std::string pipeline;
    for (int i = 0; i < 1000; ++i) {
      pipeline += "GET big\r\n";
    }
    greedy->sends(pipeline);
    REQUIRE(greedy->handler != nullptr);
    CHECK(greedy->paused);
    for (int tick = 0; tick < 3; ++tick) {
      bench.tick();
      REQUIRE_FALSE(other->paused);
      other->sent.clear();
      other->sends("PING\r\n");
      bench.tick();  // the greedy client was first
      bench.tick();  // run …
      bench.tick();  // … and sent
      CHECK(other->sent == "+PONG\r\n");
    }
    CHECK(greedy->paused);  // it has more commands to run
  }
}

TEST_CASE("a waiting client is not read until it is served, even with half a request sent") {
  RespBench bench;
  const auto greedy = bench.connects();
  const auto other = bench.connects();
  greedy->sends("SET big " + std::string(60 << 10, 'v') + "\r\n");
  bench.tick();
  std::string pipeline;
  for (int i = 0; i < 20; ++i) {
    pipeline += "GET big\r\n";  // fill the tick
  }
  greedy->sends(pipeline);
  other->sends(half_a_request);
  bench.listener.run_batch();
  CHECK(other->paused);
  for (int tick = 0; tick < 5; ++tick) {
    bench.tick();
  }
  CHECK_FALSE(other->paused);
  CHECK_FALSE(greedy->paused);
  CHECK(bench.answers(*greedy, "PING") == "+PONG\r\n");
}

TEST_CASE("the requests of many clients run in the order of their reads, within one tick") {
  RespBench bench;
  std::vector<std::shared_ptr<Remote>> clients(100);
  for (std::size_t i = 0; i < clients.size(); ++i) {
    clients[i] = bench.connects();
    bench.answers(*clients[i], "SELECT " + std::to_string(i % 2));
    clients[i]->sent.clear();
  }
  std::ranges::reverse(clients);
  const std::uint64_t before = bench.listener.server().commands_processed;
  for (const auto& client : clients) {
    client->sends("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n");
  }
  CHECK(bench.listener.server().commands_processed - before == 96);  // three full batches
  bench.tick();
  for (std::size_t i = 0; i < clients.size(); ++i) {
    CHECK(clients[i]->sent == ":" + std::to_string(i / 2 + 1) + "\r\n");
  }
}

TEST_CASE("the end of a connection does not overtake its requests in the read batch") {
  RespBench bench;
  const auto leaver = bench.connects();
  leaver->sends("SET a 1\r\nBLPOP q 0\r\n");
  SUBCASE("it ends") { leaver->handler->ended(); }
  SUBCASE("it breaks") { leaver->handler->broken(); }
  CHECK(leaver->closed);
  const auto other = bench.connects();
  bench.answers(*other, "RPUSH q job");
  CHECK(bench.answers(*other, "EXISTS a q") == ":2\r\n");
}

TEST_CASE("a client that is dismissed runs none of its requests in the read batch") {
  RespBench bench;
  const auto other = bench.connects();
  const auto client = bench.connects();
  SUBCASE("an earlier request of the batch kills it") {
    other->sends("CLIENT KILL TYPE normal\r\n");
    client->sends("SET a 1\r\n");
  }
  SUBCASE("it has given them up") {
    client->sends("SET a 1\r\n");
    client->handler->abandoned();
  }
  SUBCASE("the node stops") {
    client->sends("SET a 1\r\n");
    bench.listener.drain();
  }
  const VersionVector before = bench.node.replica().applied();
  bench.tick();
  CHECK(bench.node.replica().applied() == before);
  CHECK(client->sent.empty());
  CHECK((client->finished || client->closed));
}

TEST_CASE("row 6: who begins a request and does not go on is cut off in time, who idles is not") {
  RespBench bench;
  const auto idle = bench.connects();
  const auto sleeper = bench.connects();
  sleeper->sends(half_a_request);
  bench.passes_ms(59'000);
  CHECK_FALSE(sleeper->closed);
  sleeper->sends("more");
  bench.passes_ms(59'000);
  CHECK_FALSE(sleeper->closed);
  bench.passes_ms(2'000);
  CHECK(sleeper->closed);
  CHECK(bench.rejected(Rejection::slow_sender) == 1);
  bench.passes_ms(1'000'000);
  CHECK(bench.answers(*idle, "EXISTS k") == ":0\r\n");
}

TEST_CASE(
    "row 19: who stops writing gets the answers to what was whole, and nothing else happens") {
  RespBench bench;
  const auto leaver = bench.connects();
  leaver->sends("SET a 1\r\n" + std::string(half_a_request));
  leaver->handler->ended();
  bench.tick();
  CHECK(leaver->sent == "+OK\r\n");
  CHECK(leaver->closed);
  const auto other = bench.connects();
  CHECK(bench.answers(*other, "EXISTS a k") == ":1\r\n");
}

TEST_CASE("row 21: a connection that breaks in the middle of a value leaves nothing behind") {
  RespBench bench;
  const auto other = bench.connects();
  const auto breaks = bench.connects();
  breaks->sends("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$8000000\r\n" + std::string(7'000'000, 'v'));
  CHECK(bench.counters.resp_buffered_bytes >= 7'000'000);
  breaks->handler->broken();
  bench.tick();
  CHECK(bench.answers(*other, "EXISTS k") == ":0\r\n");
  bench.passes_ms(1000);
  CHECK(bench.counters.resp_buffered_bytes < 100'000);
  CHECK(bench.counters.resp_clients == 1);
  other->handler->broken();
  CHECK(bench.counters.resp_buffered_bytes == 0);
}

TEST_CASE("row 22: who does not read is not served, and cut off alone after a minute") {
  RespListener::Limits limits;
  limits.unsent = 1000;
  RespBench bench(limits);
  const auto deaf = bench.connects();
  const auto other = bench.connects();
  deaf->stuck = true;
  for (int i = 0; i < 100; ++i) {
    deaf->sends("PING\r\n");
    bench.tick();
  }
  CHECK(deaf->written == "+PONG\r\n");
  for (int second = 0; second < 59; ++second) {
    bench.passes_ms(1000);
  }
  CHECK_FALSE(deaf->closed);
  bench.passes_ms(2000);
  CHECK(deaf->closed);
  CHECK(bench.rejected(Rejection::slow_reader) == 1);
  CHECK(bench.answers(*other, "PING") == "+PONG\r\n");
}

TEST_CASE("a subscriber that does not read is disconnected at the output limit") {
  RespListener::Limits limits;
  limits.unsent = 1000;
  RespBench bench(limits);
  const auto deaf = bench.connects();
  const auto other = bench.connects();
  bench.answers(*deaf, "SUBSCRIBE news");
  deaf->stuck = true;
  for (int i = 0; i < 30; ++i) {
    bench.answers(*other, "PUBLISH news " + std::string(100, 'n'));
  }
  CHECK(deaf->closed);
  CHECK(bench.rejected(Rejection::slow_reader) == 1);
}

TEST_CASE("a client that reads gets all replies, even if their sum exceeds the output limit") {
  RespListener::Limits limits;
  limits.unsent = 10u << 20;
  RespBench bench(limits);
  const auto client = bench.connects();
  bench.answers(*client, "SETRANGE big 999999 x");
  client->sent.clear();
  client->stuck = true;
  std::string requests;
  for (int i = 0; i < 100; ++i) {
    requests += "GET big\r\n";
  }
  client->sends(requests);
  std::size_t max = 0;
  std::size_t read = 0;
  for (int round = 0; round < 1000 && read < 100 * 1'000'000; ++round) {
    for (int tick = 0; tick < 5; ++tick) {
      bench.tick();
    }
    max = std::max(max, client->written.size());
    client->takes();
    read += std::exchange(client->sent, {}).size();
  }
  CHECK_FALSE(client->closed);
  CHECK(read == 100 * (1'000'000 + std::string_view("$1000000\r\n\r\n").size()));
  CHECK(max < limits.unsent);
}

TEST_CASE("a client may send its whole pipeline before it reads the first reply") {
  const std::string value(1'000'000, 'x');
  const std::string get = "GET big\r\n";
  const std::string swap = "*3\r\n$6\r\nGETSET\r\n$3\r\nbig\r\n$1000000\r\n" + value + "\r\n";
  for (const auto& [request, requests] : {std::pair(get, 100), std::pair(swap, 25)}) {
    RespListener::Limits limits;
    limits.unsent = 10u << 20;
    RespBench bench(limits);
    const auto client = bench.connects();
    bench.answers(*client, "SETRANGE big 999999 x");
    client->sent.clear();
    client->stuck = true;
    for (int i = 0; i < requests; ++i) {
      for (int tick = 0; tick < 50 && client->paused; ++tick) {
        bench.tick();
      }
      REQUIRE_FALSE(client->paused);
      client->sends(request);
      bench.tick();
    }
    const std::size_t all = requests * (value.size() + std::string_view("$1000000\r\n\r\n").size());
    std::size_t read = 0;
    for (int round = 0; round < 1000 && read < all; ++round) {
      bench.tick();
      client->takes();
      read += std::exchange(client->sent, {}).size();
    }
    CHECK(read == all);
  }
}

TEST_CASE("a client that hangs up during a pause is answered and closed when the pause ends") {
  RespBench bench;
  const auto other = bench.connects();
  const auto leaver = bench.connects();
  bench.answers(*other, "CLIENT PAUSE 100");
  leaver->sends("PING\r\nBLPOP q 0\r\n");
  bench.listener.run_batch();
  CHECK(leaver->paused);
  leaver->handler->hung_up();
  CHECK_FALSE(leaver->closed);
  bench.passes_ms(200);
  bench.tick();
  CHECK(leaver->sent == "+PONG\r\n");
  CHECK((leaver->finished || leaver->closed));
  CHECK(bench.answers(*other, "RPUSH q job") == ":1\r\n");
  CHECK(bench.answers(*other, "LLEN q") == ":1\r\n");
}

TEST_CASE("row 74: when all together hold too much, the largest is cut off") {
  RespListener::Limits limits;
  limits.held = 1'000'000;
  RespBench bench(limits);
  const auto large = bench.connects();
  const auto small = bench.connects();
  const std::string beginning = "*2\r\n$4\r\nECHO\r\n$8000000\r\n";
  large->sends(beginning + std::string(600'000, 'v'));
  small->sends(beginning + std::string(100'000, 'v'));
  CHECK_FALSE(large->closed);
  large->sends(std::string(600'000, 'v'));
  CHECK(large->closed);
  CHECK_FALSE(small->closed);
  CHECK(bench.rejected(Rejection::memory) == 1);
}

TEST_CASE("row 69: one client too many is told so") {
  RespListener::Limits limits;
  limits.clients = 2;
  RespBench bench(limits);
  const auto first = bench.connects();
  const auto second = bench.connects();
  const auto third = bench.connects();
  CHECK(third->sent == "-ERR max number of clients reached\r\n");
  CHECK(third->finished);
  CHECK(bench.rejected(Rejection::too_many) == 1);
  CHECK(bench.answers(*first, "PING") == "+PONG\r\n");
}

TEST_CASE("rows 2 to 15: strangers are counted, and the log names them but not what they said") {
  RespBench bench;
  const auto sends = [&](std::string_view bytes) {
    const auto stranger = bench.connects();
    stranger->sends(bytes);
    bench.tick();
    CHECK((stranger->finished || stranger->closed));
  };
  sends("*1\r\n$secret\r\n");
  CHECK(bench.rejected(Rejection::bad_frame) == 1);
  sends("POST /secret HTTP/1.1\r\nHost: secret\r\n\r\n");
  sends("\x16\x03\x01 secret");
  CHECK(bench.rejected(Rejection::wrong_protocol) == 2);
  const std::string log = bench.log.text();
  CHECK(log.find("192.0.2.1:4711") != std::string::npos);
  CHECK(log.find("secret") == std::string::npos);
}

TEST_CASE("the replies for a client that does not read stay within the memory limit") {
  RespListener::Limits limits;
  limits.unsent = 10u << 20;
  RespBench bench(limits);
  const auto other = bench.connects();
  bench.answers(*other, "SETRANGE big 1000000 x");
  const auto deaf = bench.connects();
  deaf->stuck = true;
  std::string requests;
  for (int i = 0; i < 10'000; ++i) {
    requests += "GET big\r\n";
  }
  deaf->sends(requests);
  for (int tick = 0; tick < 100; ++tick) {
    bench.tick();
    REQUIRE(bench.counters.resp_buffered_bytes < limits.unsent);
  }
}

}  // namespace
}  // namespace starling::net
