// A session under overload: which requests of a late pipeline are refused, and how they count.
#include <list>
#include <string>

#include <doctest/doctest.h>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

const std::string try_again =
    "-TRYAGAIN this node gets more requests than it can serve; retry later";

class OverloadedServer : public TestServer {
 public:
  OverloadedServer() : TestServer({}, resp::Options{}) {
    std::list<resp::LoadShedder::Client> crowd;
    while (crowd.size() < 50) {
      crowd.emplace_back(server.load_shedder());
    }
    for (std::uint64_t second = 1; second <= 12; ++second) {
      for (auto& client : crowd) {
        client.sample(0, second, second * 1'000'000);
      }
      session.load().sample(0, second, second * 1'000'000);
      server.load_shedder().end_tick(second * 1'000'000);
    }
    REQUIRE(session.load().is_shed());
  }

  // The replies to bytes that have waited for 50 ms.
  Words ask_late(std::string_view bytes) {
    session.received(bytes, backend.now().monotonic_us - 50'000);
    backend.end_tick();
    (void)server.take_sessions_to_flush();
    const std::string output = std::exchange(session.output(), {});
    Words replies;
    for (ReplyReader reader(output); !reader.done();) {
      replies.push_back(reader.read());
    }
    return replies;
  }
};

std::string pipeline_of(const Words& lines) {
  std::string bytes;
  for (const std::string& line : lines) {
    bytes += request(words(line));
  }
  return bytes;
}

TEST_CASE("a late pipeline gets the same replies as its requests one by one, wherever it is cut") {
  const Words lines = {"SET a 1", "SET b 1", "GET a",    "PING",     "get a",
                       "GET",     "INCR a",  "MULTI",    "INCR n",   "INCR n",
                       "EXEC",    "GET a",   "NOSUCH a", "GET a",    "OBJECT HELP",
                       "GET a",   "DBSIZE",  "GET a",    "BLPOP n 1"};
  OverloadedServer one_by_one;
  Words expected;
  for (const std::string& line : lines) {
    expected.push_back(one_by_one.ask_late(request(words(line))).at(0));
  }
  CHECK(std::ranges::count(expected, try_again) == 9);
  CHECK(expected[10] == "[1, 2]");

  const std::string bytes = pipeline_of(lines);
  for (std::size_t cut = 0; cut < bytes.size(); cut += 3) {
    CAPTURE(cut);
    OverloadedServer node;
    Words replies = node.ask_late(bytes.substr(0, cut));
    std::ranges::copy(node.ask_late(bytes.substr(cut)), std::back_inserter(replies));
    CHECK(replies == expected);
    CHECK(node.ask("EXISTS a b") == "0");
  }
}

TEST_CASE("every refused request counts") {
  OverloadedServer node;
  CHECK(node.ask_late(pipeline_of({"SET a 1", "SET b 1", "GET a", "SET c 1"})) ==
        Words(4, try_again));
  CHECK(node.server.load_shedder().refused() == 4);
  const std::string info = node.ask("INFO everything");
  for (const char* line : {"errorstat_TRYAGAIN:count=4\r", "total_commands_processed:4\r",
                           "cmdstat_set:calls=0,usec=0,usec_per_call=0.00,rejected_calls=3,"}) {
    CHECK_MESSAGE(info.contains(line), std::string(line));
  }
}

TEST_CASE("a late client without replies is served") {
  OverloadedServer node;
  CHECK(node.ask_late(pipeline_of({"GET n", "CLIENT REPLY SKIP", "INCR n", "INCR n"})) ==
        Words(2, try_again));
  CHECK(node.ask("GET n") == "'1'");
}

}  // namespace
}  // namespace starling::test
