// Spans from the decision to record them to the collector.
#include <chrono>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "common/error.h"
#include "server/traces/exporter.h"
#include "server/traces/http_post.h"
#include "server/traces/otlp.h"
#include "server/traces/tracer.h"
#include "tests/server/support/fakes.h"
#include "tests/server/support/listener.h"

namespace starling::traces {
namespace {

using namespace std::chrono_literals;
using Json = nlohmann::json;
using Answer = Expected<http::PostAnswer>;

const Resource resource{.cluster = "birds", .node = "a", .version = "1"};

Span span(std::string baggage = {}) {
  return {.trace = {0x4bf92f3577b34da6, 0xa3ce929d0e0e4736},
          .id = 1,
          .parent = 0xf067aa0ba902b7,
          .kind = SpanKind::server,
          .name = "set",
          .problem = {},
          .member = {},
          .baggage = std::move(baggage),
          .begin_us = 1'790'000'000'000'000,
          .end_us = 1'790'000'000'000'250};
}

// A collector that answers as the test says, and keeps the names of the spans.
class FakeCollector {
 public:
  explicit FakeCollector(std::vector<Answer> answers = {}) : answers_(std::move(answers)) {}

  Exporter::Line line() {
    return {.send = [this](std::string_view body, std::chrono::milliseconds) { return take(body); },
            .cancel = [] {}};
  }
  std::size_t spans() {
    const std::lock_guard lock(mutex_);
    return spans_;
  }
  std::size_t requests() {
    const std::lock_guard lock(mutex_);
    return requests_;
  }

 private:
  Answer take(std::string_view body) {
    const std::lock_guard lock(mutex_);
    const std::size_t at = requests_++;
    Answer answer =
        at < answers_.size() ? answers_[at] : Answer(http::PostAnswer{.status = 200, .body = "{}"});
    if (answer && answer->status == 200) {
      spans_ += Json::parse(body).at("/resourceSpans/0/scopeSpans/0/spans"_json_pointer).size();
    }
    return answer;
  }

  std::mutex mutex_;
  std::vector<Answer> answers_;
  std::size_t spans_ = 0;
  std::size_t requests_ = 0;
};

template <typename Truth>
bool soon(const Truth& truth) {
  for (int i = 0; i < 3000 && !truth(); ++i) {
    std::this_thread::sleep_for(10ms);
  }
  return truth();
}

constexpr Exporter::Limits quick{.interval = 5ms, .first_pause = 1ms, .longest_pause = 5ms};

TEST_CASE("a span in the JSON of OTLP has ids in hexadecimal and nanoseconds as text") {
  const Span child = span("user=ada;meta , city = K%C3%B6ln%21,user=eve,bad,=x,%=%ff%4");
  const Json json = Json::parse(to_otlp(resource, {&child, 1}));
  const Json& sent = json.at("/resourceSpans/0/scopeSpans/0/spans/0"_json_pointer);
  CHECK(sent.at("traceId") == "4bf92f3577b34da6a3ce929d0e0e4736");
  CHECK(sent.at("spanId") == "0000000000000001");
  CHECK(sent.at("parentSpanId") == "00f067aa0ba902b7");
  CHECK(sent.at("name") == "SET");
  CHECK(sent.at("kind") == 2);
  CHECK(sent.at("startTimeUnixNano") == "1790000000000000000");
  CHECK(sent.at("endTimeUnixNano") == "1790000000000250000");
  CHECK_FALSE(sent.contains("status"));
  CHECK(sent.at("attributes") == Json::parse(R"([
      {"key": "user", "value": {"stringValue": "ada"}},
      {"key": "city", "value": {"stringValue": "Köln!"}},
      {"key": "%", "value": {"stringValue": "\ufffd%4"}}])"));
  const Json& of = json.at("/resourceSpans/0/resource/attributes"_json_pointer);
  CHECK(of.at(0).at("key") == "service.name");
  CHECK(of.at(2).at("value").at("stringValue") == "a");
}

TEST_CASE("a span without a parent names none, and a failed one says why") {
  Span root = span();
  root.parent = 0;
  root.problem = "the reply is an error";
  const Json json = Json::parse(to_otlp(resource, {&root, 1}));
  const Json& sent = json.at("/resourceSpans/0/scopeSpans/0/spans/0"_json_pointer);
  CHECK_FALSE(sent.contains("parentSpanId"));
  CHECK_FALSE(sent.contains("attributes"));
  CHECK(sent.at("status") == Json{{"code", 2}, {"message", "the reply is an error"}});
}

TEST_CASE("the answer of a collector tells how many spans it has refused") {
  CHECK(refused_spans(R"({"partialSuccess": {"rejectedSpans": "3"}})") == 3);
  CHECK(refused_spans(R"({"partialSuccess": {"rejectedSpans": 4}})") == 4);
  for (const char* answer :
       {"", "{}", "[]", "null", "garbage", R"({"partialSuccess": {}})", R"({"partialSuccess": 7})",
        R"({"partialSuccess": {"rejectedSpans": {}}})",
        R"({"partialSuccess": {"rejectedSpans": -1}})"}) {
    CAPTURE(answer);
    CHECK(refused_spans(answer) == 0);
  }
}

TEST_CASE("spans wait while the collector is unreachable, and one line of the log says so") {
  test::ReadableLog log;
  FakeCollector collector({errors::invalid("cannot be reached"),
                           errors::invalid("cannot be reached"),
                           http::PostAnswer{.status = 503, .body = {}}});
  Exporter exporter("http://c", collector.line(), resource, quick, log.log);
  std::vector<Span> spans{span(), span()};
  exporter.add(spans);
  CHECK(spans.empty());
  REQUIRE(soon([&] { return exporter.sent() == 2; }));
  CHECK(collector.spans() == 2);
  CHECK(collector.requests() == 4);
  CHECK(exporter.dropped() == 0);
  exporter.stop();
  const std::string text = log.text();
  CHECK(text.contains("it cannot be reached"));
  CHECK(text.find("takes no traces") == text.rfind("takes no traces"));
  CHECK(text.contains("takes traces again"));
}

TEST_CASE("spans that the collector refuses are counted and not sent again") {
  test::ReadableLog log;
  FakeCollector collector(
      {http::PostAnswer{.status = 400, .body = {}},
       http::PostAnswer{.status = 200, .body = R"({"partialSuccess":{"rejectedSpans":"1"}})"}});
  Exporter exporter("http://c", collector.line(), resource, quick, log.log);
  std::vector<Span> spans{span()};
  exporter.add(spans);
  REQUIRE(soon([&] { return exporter.dropped() == 1; }));
  spans = {span(), span()};
  exporter.add(spans);
  REQUIRE(soon([&] { return exporter.sent() == 1; }));
  CHECK(exporter.dropped() == 2);
  CHECK(collector.requests() == 2);
  exporter.stop();
  CHECK(log.text().contains("it refuses some of them"));
}

TEST_CASE("spans that find no room are dropped; a stop sends the others") {
  test::ReadableLog log;
  FakeCollector collector;
  Exporter::Limits limits;
  limits.interval = 1h;
  limits.waiting_bytes = 3 * span().bytes();
  Exporter exporter("http://c", collector.line(), resource, limits, log.log);
  std::vector<Span> spans(5, span());
  exporter.add(spans);
  CHECK(exporter.dropped() == 2);
  exporter.stop();
  CHECK(collector.spans() == 3);
  CHECK(exporter.sent() == 3);
  CHECK(log.text().contains("too slow for so many"));
  spans = {span()};
  exporter.add(spans);
  CHECK(exporter.dropped() == 3);
}

struct TracerBench {
  explicit TracerBench(std::uint64_t one_in) : tracer(one_in, 7, exporter) {}
  test::ReadableLog log;
  FakeCollector collector;
  Exporter exporter{"http://c", collector.line(), resource, quick, log.log};
  Tracer tracer;
};

TEST_CASE("a request with a context follows its client, others begin traces one in N") {
  TracerBench always(1);
  wire::TraceContext client =
      *wire::parse_traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
  client.baggage = "a=b";
  const auto request = always.tracer.begin(&client, 5);
  REQUIRE(request);
  CHECK(request->parent == client.span);
  CHECK(request->context.trace == client.trace);
  CHECK(request->context.span != client.span);
  CHECK(wire::decode_trace(request->carried) == request->context);
  client.sampled = false;
  CHECK_FALSE(always.tracer.begin(&client, 5));
  const auto root = always.tracer.begin(nullptr, 5);
  REQUIRE(root);
  CHECK(root->parent == 0);
  CHECK(root->context.trace != client.trace);

  const auto begun = [](std::uint64_t one_in) {
    TracerBench bench(one_in);
    int count = 0;
    for (int i = 0; i < 100'000; ++i) {
      count += bench.tracer.begin(nullptr, 5) ? 1 : 0;
    }
    return count;
  };
  CHECK(begun(0) == 0);
  CHECK(begun(1) == 100'000);
  CHECK(begun(100) > 800);
  CHECK(begun(100) < 1200);
}

TEST_CASE("the steps of a write are spans below its request; steps of hostile peers are none") {
  TracerBench bench(1);
  auto request = bench.tracer.begin(nullptr, 1000);
  const std::string carried = request->carried;
  bench.tracer.end(std::move(request), "set", false);
  bench.tracer.add({{.kind = replica::TracedStep::Kind::send,
                     .end = replica::TracedStep::End::connection_lost,
                     .trace = carried,
                     .member = "b",
                     .begin_us = 1100,
                     .end_us = 1200},
                    {.trace = "garbage"}});
  CHECK(bench.tracer.has_spans());
  bench.tracer.export_spans(1300, 1'790'000'000'001'300);
  CHECK_FALSE(bench.tracer.has_spans());
  CHECK(soon([&] { return bench.collector.spans() == 2; }));
}

TEST_CASE("a POST sends what HTTP wants, keeps its connection, and connects again") {
  test::Listener server;
  http::HttpPost post({false, {"127.0.0.1", server.port()}, "/v1/traces"}, "application/json");
  std::thread serving([&] {
    auto first = server.accept();
    CHECK(first.read_request().starts_with("POST /v1/traces HTTP/1.1\r\nHost: 127.0.0.1:"));
    first.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    CHECK(first.read_request().ends_with("\r\nContent-Length: 6\r\n\r\nsecond"));
    first.write("HTTP/1.1 503 Busy\r\nretry-after: 7\r\nCONTENT-LENGTH: 0\r\n\r\n");
    first.close();  // while the client believes that it is open
    auto second = server.accept();
    CHECK(second.read_request().ends_with("third"));
    second.write("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
  });
  const auto first = post.send("first", 30s);
  REQUIRE(first);
  CHECK(first->status == 200);
  CHECK(first->body == "ok");
  const auto second = post.send("second", 30s);
  REQUIRE(second);
  CHECK(second->status == 503);
  CHECK(second->retry_after == 7s);
  const auto third = post.send("third", 30s);
  serving.join();
  REQUIRE(third);
  CHECK(third->status == 204);
}

TEST_CASE("a POST passes over an interim answer, and reads a body in chunks") {
  test::Listener server;
  http::HttpPost post({false, {"127.0.0.1", server.port()}, "/"}, "text/plain");
  std::thread serving([&] {
    auto connection = server.accept();
    (void)connection.read_request();
    connection.write(
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
        "2\r\nab\r\na\r\n0123456789\r\n0\r\n\r\n");
  });
  const auto answer = post.send("x", 30s);
  serving.join();
  REQUIRE(answer);
  CHECK(answer->status == 200);
  CHECK(answer->body == "ab0123456789");
}

TEST_CASE("a POST to nobody, to silence and to another protocol ends with a reason") {
  std::uint16_t port = 0;
  {
    const test::Listener gone;
    port = gone.port();
  }
  http::HttpPost nobody({false, {"127.0.0.1", port}, "/"}, "text/plain");
  CHECK(nobody.send("x", 5s).error().message.starts_with("cannot be reached"));

  const test::Listener silent;
  http::HttpPost unheard({false, {"127.0.0.1", silent.port()}, "/"}, "text/plain");
  CHECK(unheard.send("x", 100ms).error().message == "does not answer in time");
  std::thread later([&] {
    std::this_thread::sleep_for(100ms);
    unheard.cancel();
  });
  CHECK(unheard.send("x", 60s).error().message == "was not waited for");
  later.join();

  test::Listener other;
  std::thread serving([&] {
    auto connection = other.accept();
    (void)connection.read_request();
    connection.write("SSH-2.0-other\r\n\r\n");
  });
  http::HttpPost wrong({false, {"127.0.0.1", other.port()}, "/"}, "text/plain");
  CHECK(wrong.send("x", 30s).error().message == "does not speak HTTP");
  serving.join();
}

}  // namespace
}  // namespace starling::traces
