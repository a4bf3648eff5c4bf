// Requests of Redis clients as parts of traces.
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "server/resp/request_traces.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

const std::string trace_id = "4bf92f3577b34da6a3ce929d0e0e4736";
const std::string sampled = "00-" + trace_id + "-00f067aa0ba902b7-01";
const std::string unsampled = "00-" + trace_id + "-00f067aa0ba902b7-00";

// Records every request with a context, and one in `one_in` of the others.
class NotingTraces final : public resp::RequestTraces {
 public:
  explicit NotingTraces(std::uint64_t one_in = 0) : one_in_(one_in) { until_next_ = one_in; }

  void end(std::unique_ptr<resp::TracedRequest> request, std::string_view name,
           bool failed) override {
    notes.push_back(std::string(name) + (request->parent != 0 ? " of a client" : "") +
                    (request->context.baggage.empty() ? "" : " with " + request->context.baggage) +
                    (failed ? ", failed" : ""));
  }
  std::vector<std::string> take() { return std::exchange(notes, {}); }
  std::vector<std::string> notes;

 protected:
  std::unique_ptr<resp::TracedRequest> record(const wire::TraceContext* client,
                                              std::uint64_t since_us) override {
    auto request = std::make_unique<resp::TracedRequest>();
    if (client != nullptr) {
      request->context = *client;
      request->parent = client->span;
    } else {
      until_next_ = one_in_;
    }
    request->carried = "carried";
    request->since_us = since_us;
    return request;
  }

 private:
  std::uint64_t one_in_;
};

resp::Options recorded_in(NotingTraces& traces) {
  resp::Options options = usual_options();
  options.traces = &traces;
  return options;
}

using Notes = std::vector<std::string>;

TEST_CASE("CLIENT TRACEPARENT counts for the next command, or from MULTI to EXEC") {
  NotingTraces traces;
  TestServer redis({}, recorded_in(traces));
  CHECK(redis.ask("SET k v") == "OK");
  CHECK(traces.take().empty());
  CHECK(redis.ask("CLIENT TRACEPARENT " + sampled + " user=ada") == "OK");
  CHECK(redis.ask("CLIENT ID") != "");
  CHECK(redis.ask("SET k v") == "OK");
  CHECK(redis.ask("SET k v") == "OK");
  CHECK(traces.take() == Notes{"set of a client with user=ada"});
  redis.ask("CLIENT TRACEPARENT " + sampled);
  CHECK(redis.ask("MULTI") == "OK");
  CHECK(redis.ask("SET k w") == "QUEUED");
  CHECK(redis.ask("GET k") == "QUEUED");
  CHECK(redis.ask("EXEC") == "[OK, 'w']");
  CHECK(redis.ask("GET k") == "'w'");
  CHECK(traces.take() == Notes{"exec of a client"});
  redis.ask("CLIENT TRACEPARENT " + sampled);
  CHECK(redis.ask("RESET") == "RESET");
  CHECK(redis.ask("GET k") == "'w'");
  redis.ask("CLIENT TRACEPARENT " + unsampled);
  CHECK(redis.ask("GET k") == "'w'");
  traces.take();
  redis.ask("CLIENT TRACEPARENT " + sampled);
  CHECK(redis.ask("LPUSH k 1") == wrong_type);
  CHECK(traces.take() == Notes{"lpush of a client, failed"});
}

TEST_CASE("CLIENT TRACEPARENT refuses what W3C does not allow, also without traces") {
  NotingTraces traces;
  TestServer with({}, recorded_in(traces));
  TestServer without;
  for (TestServer* redis : {&with, &without}) {
    CHECK(redis->ask("CLIENT TRACEPARENT " + sampled) == "OK");
    CHECK(redis->ask("CLIENT TRACEPARENT nonsense").starts_with("-ERR this is no traceparent"));
    CHECK(redis->ask(Words{"CLIENT", "TRACEPARENT", sampled, "a=\n"}).starts_with("-ERR baggage"));
    CHECK(redis->ask("CLIENT TRACEPARENT " + sampled + " a=1 b=2")
              .starts_with("-ERR unknown subcommand or wrong number"));
  }
}

TEST_CASE("without a context only commands on data begin traces, one in N") {
  NotingTraces traces(2);
  TestServer redis({}, recorded_in(traces));
  for (int i = 0; i < 6; ++i) {
    CHECK(redis.ask("PING") == "PONG");
    CHECK(redis.ask("INCR n") == std::to_string(i + 1));
  }
  CHECK(traces.take() == Notes{"incr", "incr", "incr"});
}

TEST_CASE("a command that waits is one request of its trace") {
  NotingTraces traces;
  TestServer redis({}, recorded_in(traces));
  resp::Session other(redis.server, "other", "server");
  other.received(request(words("CLIENT TRACEPARENT " + sampled)));
  other.received(request(words("BLPOP q 0")));
  redis.backend.end_tick();
  CHECK(traces.take().empty());
  CHECK(redis.ask("RPUSH q 1") == "1");
  redis.backend.end_tick();
  redis.server.resume();
  CHECK(other.output().contains("$1\r\n1\r\n"));
  CHECK(traces.take() == Notes{"blpop of a client"});
}

}  // namespace
}  // namespace starling::test
