#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "server/http/admin_server.h"
#include "server/http/pages.h"
#include "tests/server/support/fakes.h"
#include "tests/server/support/raw_socket.h"

namespace starling::http {
namespace {

using std::chrono::milliseconds;
using test::RawSocket;

struct Bench {
  explicit Bench(milliseconds timeout = milliseconds(10'000)) {
    auto socket = net::listen_on({"127.0.0.1", 0}, "--http");
    REQUIRE_MESSAGE(socket, socket.error().message);
    port = socket->address().port;
    auto opened = AdminServer::open(std::move(*socket), {.data = "/", .request_timeout = timeout},
                                    board, rejections);
    REQUIRE_MESSAGE(opened, opened.error().message);
    server = std::move(*opened);
  }

  // Sets the status that the core publishes on request.
  void serve(NodeStatus snapshot) {
    auto shared = std::make_shared<const NodeStatus>(std::move(snapshot));
    board.serve(
        [this, shared] { std::thread([this, shared] { board.publish(shared); }).detach(); });
    std::this_thread::sleep_for(milliseconds(1));
  }
  std::string ask(const std::string& bytes, milliseconds timeout = milliseconds(300)) {
    RawSocket socket(port);
    socket.send(bytes);
    return socket.receive_all(timeout);
  }
  std::string get(const std::string& path) {
    return ask("GET " + path + " HTTP/1.1\r\nHost: 127.0.0.1:1\r\nConnection: close\r\n\r\n",
               milliseconds(5000));
  }

  test::ReadableLog log;
  Rejections rejections{log.log};
  StatusBoard board;
  std::uint16_t port = 0;
  std::unique_ptr<AdminServer> server;
};

NodeStatus ready_status() {
  NodeStatus snapshot;
  snapshot.name = "n1";
  snapshot.cluster = "c";
  snapshot.view.ready = true;
  return snapshot;
}

StatusBoard::Answer answer(NodeStatus snapshot, StatusBoard::Answer like = {}) {
  like.snapshot = std::make_shared<const NodeStatus>(std::move(snapshot));
  return like;
}

TEST_CASE("while it recovers a node is alive, not ready, and says so") {
  Bench bench;
  CHECK(bench.get("/livez").starts_with("HTTP/1.1 200"));
  const std::string readyz = bench.get("/readyz");
  CHECK(readyz.starts_with("HTTP/1.1 503"));
  CHECK(readyz.contains("recovering"));
  CHECK(bench.get("/health").contains("\"status\":\"degraded\""));
  CHECK(bench.get("/metrics").contains("\nstarling_ready 0\n"));
}

TEST_CASE("a serving node answers all four pages") {
  Bench bench;
  bench.serve(ready_status());
  CHECK(bench.get("/livez").ends_with("alive\n"));
  CHECK(bench.get("/readyz").ends_with("ready\n"));
  CHECK(bench.get("/health").contains("{\"status\":\"ok\",\"ready\":true,\"reasons\":[]"));
  const std::string metrics = bench.get("/metrics");
  CHECK(metrics.contains("Content-Type: text/plain; version=0.0.4"));
  CHECK(metrics.contains("\nstarling_info{name=\"n1\",cluster=\"c\",version=\""));
  CHECK(metrics.contains("\nstarling_ready 1\n"));
  CHECK(metrics.contains("\nstarling_conflicts_total{type=\"hash\"} 0\n"));
  CHECK(metrics.contains("\nstarling_rejected_total{door=\"client\",reason=\"bad_frame\"} 0\n"));
  CHECK(metrics.contains("\nstarling_rejected_total{door=\"resp\",reason=\"slow_reader\"} 0\n"));
}

TEST_CASE("the page for people comes whole, loads nothing from elsewhere and needs no core") {
  Bench bench;
  const std::string page = bench.get("/");
  CHECK(page.starts_with("HTTP/1.1 200"));
  CHECK(page.contains("Content-Type: text/html"));
  CHECK(page.contains("default-src 'none'"));
  CHECK(page.ends_with("</html>\n"));
  CHECK(bench.get("/web/main.js").contains("Content-Type: text/javascript"));
  CHECK(bench.get("/web/chart.min.js").contains("Chart.js"));
  CHECK(bench.get("/web/other.js").starts_with("HTTP/1.1 404"));
}

TEST_CASE("the core answers questions of the page, and others are served meanwhile") {
  Bench bench;
  CHECK(bench.get("/why?key=a").starts_with("HTTP/1.1 503"));  // not before the core runs
  std::function<void(CoreAnswer)> later;
  bench.server->serve([&](const AdminQuery& query, std::function<void(CoreAnswer)> done) {
    if (query.kind == AdminQuery::Kind::why) {
      done("{\"key\":\"" + query.key + "\",\"db\":" + std::to_string(query.db) + "}");
    } else if (query.kind == AdminQuery::Kind::conflicts) {
      done(std::unexpected(CoreRefusal{"no conflicts today"}));
    } else {
      later = std::move(done);
    }
  });
  for (const char* const db : {"999", "abc", "-1", "3x"}) {
    CHECK(bench.get("/why?key=a&db=" + std::string(db)).starts_with("HTTP/1.1 400"));
    CHECK(bench.get("/livez?db=" + std::string(db)).starts_with("HTTP/1.1 200"));
  }
  CHECK(bench.get("/keys?cursor=x").starts_with("HTTP/1.1 400"));
  CHECK(bench.get("/keys?match=" + std::string(1025, '*')).starts_with("HTTP/1.1 400"));
  CHECK(bench.get("/why?key=a+b%2B%c3%A9%2&db=3").ends_with("{\"key\":\"a b+é%2\",\"db\":3}\n"));
  const std::string refused = bench.get("/conflicts");
  CHECK(refused.starts_with("HTTP/1.1 503"));
  CHECK(refused.ends_with("no conflicts today\n"));
  RawSocket slow(bench.port);
  slow.send("GET /digests HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  while (!later) {
    CHECK(bench.get("/livez").ends_with("alive\n"));
  }
  later("{\"converged\":true}");
  CHECK(slow.receive_all(milliseconds(5000)).ends_with("{\"converged\":true}\n"));
}

TEST_CASE("a page shows data only to those who may read it") {
  Bench bench;
  bench.serve(ready_status());
  bench.server->serve(
      [](const AdminQuery&, const std::function<void(CoreAnswer)>& done) { done("{}"); });
  bench.server->access().set_anonymous({.is_admitted = true, .status = true});
  CHECK(bench.get("/health").starts_with("HTTP/1.1 200"));
  CHECK(bench.get("/digests").starts_with("HTTP/1.1 200"));
  for (const char* const path : {"/why?key=a", "/conflicts", "/keys", "/slowlog"}) {
    CHECK_MESSAGE(bench.get(path).starts_with("HTTP/1.1 401"), path);
  }
  bench.server->access().serve([](const std::string&, const std::string& user, const std::string&,
                                  const std::function<void(PageUser)>& done) {
    done({.name = user, .has_password = true, .status = true, .conflicts = user == "admin"});
  });
  const auto get_as = [&](const std::string& login) {
    return bench.ask(
        "GET /conflicts HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: Basic " + login +
            "\r\n\r\n",
        milliseconds(5000));
  };
  CHECK(get_as("YWRtaW46cHc=").starts_with("HTTP/1.1 200"));  // admin:pw
  CHECK(get_as("d2F0Y2g6cHc=").starts_with("HTTP/1.1 401"));  // watch:pw
}

TEST_CASE("a web page whose name points here reads no data") {
  Bench bench;
  bench.server->serve(
      [](const AdminQuery&, const std::function<void(CoreAnswer)>& done) { done("{}"); });
  for (const auto& [host, status] :
       {std::pair{"evil.example:7080", "403"}, std::pair{"127.0.0.1.evil.example", "403"},
        std::pair{"localhost:7080", "200"}, std::pair{"[::1]:7080", "200"}}) {
    CAPTURE(host);
    CHECK(bench
              .ask(std::string("GET /why?key=a HTTP/1.1\r\nConnection: close\r\nHost: ") + host +
                       "\r\n\r\n",
                   milliseconds(5000))
              .starts_with(std::string("HTTP/1.1 ") + status));
  }
  CHECK(bench
            .ask("GET /keys HTTP/1.1\r\nConnection: close\r\nHost: evil.example\r\n"
                 "Authorization: Basic ZGVmYXVsdDp4\r\n\r\n",  // default:x, who has no password
                 milliseconds(5000))
            .starts_with("HTTP/1.1 403"));
}

TEST_CASE("a fault lasts while a problem has its code and subject, whatever the text") {
  using enum replica::Problem::Code;
  FaultLog log;
  CHECK(log.note({{member_unreachable, "3 KiB", "b"}}, 1000).begun.size() == 1);
  CHECK(
      log.note({{clock_skew, "5 s", "b"}, {member_unreachable, "2 MiB", "b"}}, 2000).begun.size() ==
      1);
  CHECK(log.note({{clock_skew, "6 s", "b"}}, 5000).ended.size() == 1);
  CHECK(to_json(log.faults()) == R"([{"text":"6 s","began_ms":2000,"ended_ms":null},)"
                                 R"({"text":"2 MiB","began_ms":1000,"ended_ms":5000}])");
  for (int i = 0; i < 300; ++i) {
    log.note({{clock_skew, "5 s", std::to_string(i)}}, 6000 + i);
  }
  CHECK(log.faults().size() == FaultLog::max);
}

TEST_CASE("a core that does not answer makes the node unready, not slow and not dead") {
  Bench bench;
  bench.board.serve([] {});
  bench.board.publish(std::make_shared<const NodeStatus>(ready_status()));
  std::this_thread::sleep_for(milliseconds(2100));
  const auto begin = std::chrono::steady_clock::now();
  CHECK(bench.get("/readyz").starts_with("HTTP/1.1 503"));
  CHECK(bench.get("/livez").starts_with("HTTP/1.1 200"));
  CHECK(std::chrono::steady_clock::now() - begin < milliseconds(2500));
}

TEST_CASE("a missing page or a forbidden request gets an error status") {
  Bench bench;
  bench.serve(ready_status());
  struct Row {
    std::string request;
    std::string status;
  };
  const std::string host = "Host: x\r\n";
  const std::vector<Row> table{
      {"GET /index.html HTTP/1.1\r\n" + host + "\r\n", "404"},
      {"GET /../../etc/passwd HTTP/1.1\r\n" + host + "\r\n", "404"},
      {"GET /%2e%2e/health HTTP/1.1\r\n" + host + "\r\n", "404"},
      {"GET /health%00 HTTP/1.1\r\n" + host + "\r\n", "404"},
      {"GET //health HTTP/1.1\r\n" + host + "\r\n", "404"},
      {"GET http://x/health HTTP/1.1\r\n" + host + "\r\n", "404"},
      {"GET /health HTTP/1.1\r\n\r\n", "400"},  // no Host
      {"POST /health HTTP/1.1\r\n" + host + "Content-Length: 3\r\n\r\nabc", "405"},
      {"DELETE /health HTTP/1.1\r\n" + host + "\r\n", "405"},
      {"BREW /health HTTP/1.1\r\n" + host + "\r\n", "405"},
      {"GET /health HTTP/1.1\r\n" + host + "Content-Length: -1\r\n\r\n", "400"},
      {"GET /health HTTP/1.1\r\n" + host + "Content-Length: abc\r\n\r\n", "400"},
      {"GET /health HTTP/1.1\r\n" + host + "Content-Length: 0\r\nContent-Length: 0\r\n\r\n", "400"},
      {"GET /health HTTP/1.1\r\n" + host + "Content-Length: 1\r\nContent-Length: 2\r\n\r\na",
       "400"},
      {"GET /health HTTP/1.1\r\n" + host +
           "Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
       "400"},
      {"POST /health HTTP/1.1\r\n" + host +
           "Transfer-Encoding: chunked\r\n\r\n10000000000000000\r\n",
       "4"},
      {"GET /health HTTP/1.1\r\n" + host + "X: " + std::string(30'000, 'a') + "\r\n\r\n", "431"},
      {"GET /" + std::string(30'000, 'a') + " HTTP/1.1\r\n" + host + "\r\n", "4"},
  };
  for (const Row& row : table) {
    const std::string reply = bench.ask(row.request);
    CAPTURE(row.request.substr(0, 100));
    CHECK_MESSAGE(reply.starts_with("HTTP/1.1 " + row.status), reply);
    CHECK_FALSE(reply.contains("\"status\""));
  }
  // Requests that are not HTTP/1 are refused or the connection is closed.
  for (const std::string request : {"GET /health\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"}) {
    CHECK_FALSE(bench.ask(request).contains("\"status\""));
  }
  CHECK(bench.get("/livez").starts_with("HTTP/1.1 200"));
  CHECK(bench.rejections.count(Port::http, Rejection::unknown_path) == 6);
  // libmicrohttpd refuses the others itself.
  CHECK(bench.rejections.count(Port::http, Rejection::bad_request) >= 2);
}

TEST_CASE("HEAD has the headers only, and a connection serves many requests") {
  Bench bench;
  RawSocket socket(bench.port);
  for (int i = 0; i < 3; ++i) {
    socket.send("HEAD /livez HTTP/1.1\r\nHost: x\r\n\r\n");
    const std::string reply =
        socket.receive([](const std::string& text) { return text.contains("\r\n\r\n"); });
    CHECK(reply.starts_with("HTTP/1.1 200"));
    CHECK(reply.ends_with("\r\n\r\n"));
    CHECK_FALSE(socket.closed());
  }
}

TEST_CASE("slow clients are cut off in time and slow down nobody") {
  Bench bench(milliseconds(1000));
  bench.serve(ready_status());
  std::vector<RawSocket> slow;
  for (int i = 0; i < 200; ++i) {
    slow.emplace_back(bench.port);
    slow.back().send("GET /health HTTP/1.1\r\nHo");
  }
  for (int i = 0; i < 20; ++i) {
    slow[0].send("s");  // the connection is never idle and never complete
    const auto begin = std::chrono::steady_clock::now();
    CHECK(bench.get("/health").starts_with("HTTP/1.1 200"));
    CHECK(std::chrono::steady_clock::now() - begin < milliseconds(500));
    std::this_thread::sleep_for(milliseconds(100));
  }
  CHECK(slow[0].receive_all(milliseconds(1000)).empty());
  CHECK(slow[0].closed());
  CHECK(bench.rejections.count(Port::http, Rejection::slow_sender) > 0);
}

TEST_CASE("health is ok, degraded or draining, with reasons") {
  Facts facts;
  facts.answer = answer(ready_status());
  CHECK(health(facts).body.contains("\"status\":\"ok\""));
  NodeStatus lonely = ready_status();
  lonely.view.degraded.push_back({replica::Problem::Code::member_unreachable, "n2 is unreachable"});
  facts.answer = answer(lonely);
  CHECK(health(facts).body.contains(
      "\"status\":\"degraded\",\"ready\":true,\"reasons\":[\"n2 is unreachable\"]"));
  CHECK(readyz(facts.answer).status == 200);  // a node serves without a majority
  NodeStatus full = ready_status();
  full.view.not_ready.push_back(
      {replica::Problem::Code::disk_full, "the disk is nearly full: writes are refused"});
  facts.answer = answer(full);
  CHECK(readyz(facts.answer).status == 503);
  CHECK(readyz(facts.answer).body == "the disk is nearly full: writes are refused\n");
  NodeStatus stopping = ready_status();
  stopping.stopping = true;
  facts.answer = answer(stopping);
  CHECK(health(facts).body.contains("\"status\":\"draining\""));
  CHECK(readyz(facts.answer).status == 503);
}

TEST_CASE("the load that health tells of is that of both listeners") {
  NodeStatus snapshot = ready_status();
  snapshot.requests_per_second = 12.5;
  snapshot.cpu_cores = 0.75;
  snapshot.counters.clients = 2;
  snapshot.counters.resp_clients = 3;
  snapshot.counters.requests_in_flight = 4;
  snapshot.counters.resp_clients_waiting = 5;
  snapshot.counters.client_buffered_bytes = 600;
  snapshot.counters.resp_buffered_bytes = 70;
  Facts facts;
  facts.answer = answer(snapshot);
  CHECK_MESSAGE(health(facts).body.contains(
                    "\"load\":{\"requests_per_second\":12.5,\"clients\":5,\"resp_clients\":3,"
                    "\"requests_in_flight\":9,\"client_buffered_bytes\":670,"),
                health(facts).body);
  CHECK_MESSAGE(health(facts).body.contains("\"cpu_cores\":0.75,"), health(facts).body);
}

TEST_CASE("only a loop that is stuck for long is a reason to restart") {
  CHECK(livez(answer(ready_status(), {.snapshot = {}, .age = std::chrono::seconds(29)})).status ==
        200);
  CHECK(livez(answer(ready_status(), {.snapshot = {}, .age = std::chrono::seconds(31)})).status ==
        503);
}

TEST_CASE("lag is a metric for each peer") {
  test::ReadableLog log;
  const Rejections rejections(log.log);
  NodeStatus snapshot = ready_status();
  replica::PeerView peer;
  peer.name = "n2";
  peer.node = 2;
  peer.behind_ops = 17;
  snapshot.view.peers.push_back(peer);
  peer.node = 3;  // a new member has taken its place and its name
  peer.behind_ops = 0;
  snapshot.view.peers.push_back(peer);
  Facts facts;
  facts.answer = answer(snapshot);
  const std::string text = metrics(facts, rejections).body;
  CHECK(text.contains("\nstarling_peer_behind_ops{peer=\"n2\",node=\"2\"} 17\n"));
  CHECK(text.contains("\nstarling_peer_behind_ops{peer=\"n2\",node=\"3\"} 0\n"));
}

TEST_CASE("a member that was never heard has no time at which it was: not 0") {
  test::ReadableLog log;
  const Rejections rejections(log.log);
  NodeStatus snapshot = ready_status();
  replica::PeerView stranger;
  stranger.name = "n2";
  snapshot.view.peers.push_back(stranger);
  replica::PeerView gone;
  gone.name = "n3";
  gone.heard = {.ms_ago = 8500, .clock_skew_ms = -250};
  gone.round_trip_us = 80'500;
  snapshot.view.peers.push_back(gone);
  Facts facts;
  facts.answer = answer(snapshot);
  const std::string text = metrics(facts, rejections).body;
  CHECK_FALSE(text.contains("starling_peer_round_trip_seconds{peer=\"n2\""));
  CHECK(text.contains("\nstarling_peer_round_trip_seconds{peer=\"n3\",node=\"0\"} 0.0805\n"));
  CHECK_FALSE(text.contains("starling_peer_last_heard_seconds{peer=\"n2\""));
  CHECK_FALSE(text.contains("starling_peer_clock_skew_seconds{peer=\"n2\""));
  CHECK(text.contains("\nstarling_peer_last_heard_seconds{peer=\"n3\",node=\"0\"} 8.5\n"));
  CHECK(text.contains("\nstarling_peer_clock_skew_seconds{peer=\"n3\",node=\"0\"} -0.25\n"));
  const std::string page = health(facts).body;
  CHECK(page.contains("\"last_heard_ms\":null,\"clock_skew_ms\":null"));
  CHECK(page.contains("\"last_heard_ms\":8500,\"clock_skew_ms\":-250"));
}

}  // namespace
}  // namespace starling::http
