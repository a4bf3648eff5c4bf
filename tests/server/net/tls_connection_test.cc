// TLS between a session and a connection without a socket.
#include "server/net/tls_connection.h"

#include <thread>

#include <doctest/doctest.h>

#include "tests/common/tls/tls_pair.h"
#include "tests/server/support/fakes.h"

namespace starling::net {
namespace {

using test::End;
using test::FakeConnection;
using test::Remote;

struct NotingHandler final : ConnectionHandler {
  void received(std::string_view bytes) override { heard += bytes; }
  void ended() override { ++ends; }
  void broken() override { ++breaks; }
  void sent_all() override { ++sent; }
  std::string heard;
  int ends = 0;
  int breaks = 0;
  int sent = 0;
};

struct TlsBench {
  explicit TlsBench(bool allow_plain = false, TlsLoop::Limits limits = {}) : loop(io, limits) {
    rules = std::make_shared<const TlsRules>(
        test::context(test::pems_of(authority, {"localhost"}), {.certificate = tls::Ask::never}),
        Port::resp, allow_plain, "-ERR needs TLS\r\n", rejections);
  }

  struct Visit {
    std::shared_ptr<Remote> remote = std::make_shared<Remote>();
    NotingHandler handler;
    std::unique_ptr<Connection> connection;
  };
  std::unique_ptr<Visit> accepts() {
    auto visit = std::make_unique<Visit>();
    visit->connection = tls_accepted(std::make_unique<FakeConnection>(visit->remote), loop, rules);
    visit->connection->start(visit->handler);
    return visit;
  }
  End client() {
    return {tls::Channel::connect(test::context({.authority = authority.certificate}), "localhost"),
            {}};
  }
  // Carries bytes between the client and the connection until both are silent.
  static void talk(End& client, Visit& visit, std::size_t step = std::string_view::npos) {
    while (!client.channel.output().empty() || !visit.remote->sent.empty()) {
      const std::string question = std::exchange(client.channel.output(), {});
      for (std::size_t at = 0; at < question.size(); at += std::min(step, question.size())) {
        visit.remote->sends(std::string_view(question).substr(at, step));
      }
      client.hear(std::exchange(visit.remote->sent, {}));
    }
  }
  [[nodiscard]] std::uint64_t rejected() const {
    return rejections.count(Port::resp, Rejection::tls);
  }

  tls::Issued authority = test::authority();
  asio::io_context io;
  test::ReadableLog log;
  Rejections rejections{log.log};
  TlsLoop loop;
  std::shared_ptr<const TlsRules> rules;
};

TEST_CASE("a session hears decrypted bytes, and its answers are encrypted") {
  for (const std::size_t step : {std::size_t{1}, std::string_view::npos}) {
    CAPTURE(step);
    TlsBench bench;
    const auto visit = bench.accepts();
    visit->connection->write("hello first");  // waits for the handshake
    visit->connection->flush();
    CHECK(visit->remote->sent.empty());
    End client = bench.client();
    bench.talk(client, *visit, step);
    CHECK(client.received == "hello first");
    client.channel.write("PING\r\n");
    bench.talk(client, *visit, step);
    CHECK(visit->handler.heard == "PING\r\n");
    visit->connection->write("+PONG\r\n");
    visit->connection->flush();
    CHECK_FALSE(visit->remote->sent.contains("PONG"));
    bench.talk(client, *visit, step);
    CHECK(client.received == "hello first+PONG\r\n");
  }
}

TEST_CASE("a client without TLS reads a sentence of its protocol") {
  TlsBench bench;
  const auto visit = bench.accepts();
  visit->remote->sends("PING\r\n");
  CHECK(visit->remote->sent == "-ERR needs TLS\r\n");
  CHECK(visit->remote->finished);
  CHECK(visit->handler.heard.empty());
  CHECK(bench.rejected() == 1);
  visit->remote->handler->ended();
  CHECK(visit->handler.breaks == 1);
}

TEST_CASE("while TLS is turned on, both kinds of clients are served") {
  TlsBench bench(true);
  const auto plain = bench.accepts();
  plain->connection->write("greeting ");
  plain->remote->sends("PING\r\n");
  CHECK(plain->handler.heard == "PING\r\n");
  plain->connection->write("+PONG\r\n");
  plain->connection->flush();
  CHECK(plain->remote->sent == "greeting +PONG\r\n");
  const auto secure = bench.accepts();
  End client = bench.client();
  bench.talk(client, *secure);
  CHECK(client.channel.state() == tls::Channel::State::open);
}

TEST_CASE("a large reply is encrypted as the socket takes it, and counts as unsent") {
  TlsBench bench;
  const auto visit = bench.accepts();
  End client = bench.client();
  bench.talk(client, *visit);
  visit->remote->stuck = true;
  const std::string reply(4 << 20, 'r');
  std::string moved = reply;
  visit->connection->hand_over(moved);
  visit->connection->flush();
  CHECK(visit->connection->unsent() >= reply.size());
  CHECK(visit->remote->written.size() < 600u << 10);
  while (visit->connection->unsent() > 0) {
    visit->remote->takes();
  }
  CHECK(visit->handler.sent == 1);
  bench.talk(client, *visit);
  CHECK(client.received == reply);
}

TEST_CASE("finish sends what waits, then close_notify") {
  TlsBench bench;
  const auto visit = bench.accepts();
  visit->connection->write("last");
  visit->connection->finish();  // before the handshake
  CHECK_FALSE(visit->remote->finished);
  End client = bench.client();
  bench.talk(client, *visit);
  CHECK(client.received == "last");
  CHECK(visit->remote->finished);
  CHECK(client.channel.state() == tls::Channel::State::ended);
}

TEST_CASE("a client that ends while reading is paused is reported after the pause") {
  TlsBench bench;
  const auto visit = bench.accepts();
  End client = bench.client();
  bench.talk(client, *visit);
  visit->connection->pause_reading();
  client.channel.finish();
  bench.talk(client, *visit);
  CHECK(visit->handler.ends == 0);
  visit->connection->resume_reading();
  CHECK(visit->handler.ends == 0);  // not within the call
  bench.io.poll();
  CHECK(visit->handler.ends == 1);
}

TEST_CASE("handshakes are bounded in time, number and size") {
  using std::chrono::milliseconds;
  TlsBench bench(false, {.timeout = milliseconds(50), .handshakes = 2});
  const auto first = bench.accepts();
  const auto second = bench.accepts();
  const auto third = bench.accepts();
  CHECK(first->handler.breaks == 1);  // the oldest makes room
  CHECK(second->handler.breaks == 0);
  second->remote->sends("\x16\x03");
  std::this_thread::sleep_for(milliseconds(60));
  bench.io.poll();
  CHECK(second->handler.breaks == 1);
  CHECK(third->handler.breaks == 1);
  CHECK(second->remote->closed);
  const auto long_hello = bench.accepts();
  long_hello->remote->sends(std::string("\x16\x03\x01\x40\x00\x01\x01\x00\x00", 9));
  CHECK(long_hello->remote->finished);
  CHECK_MESSAGE(bench.log.text().contains("too long") == false, "one line a second");
  CHECK(bench.rejected() == 4);
}

TEST_CASE("a client that does not trust the certificate is named in the log") {
  TlsBench bench;
  const auto visit = bench.accepts();
  End client{tls::Channel::connect(test::context({.authority = test::authority().certificate}), ""),
             {}};
  bench.talk(client, *visit);
  CHECK(bench.log.text().contains("does not trust the CA"));
  CHECK(visit->connection->failure().contains("does not trust the CA"));
}

// Two ends, each with its own fake socket.
TEST_CASE("a node that dials hands the connection on after the handshake") {
  TlsBench bench;
  struct Dialer final : ConnectionHandler {
    void received(std::string_view) override { FAIL("bytes before the connection was passed on"); }
    void ended() override {}
    void broken() override { FAIL("broken"); }
    void secured() override { connection->start(*next); }
    Connection* connection = nullptr;
    NotingHandler* next = nullptr;
  } dialer;
  NotingHandler session;
  const auto remote = std::make_shared<Remote>();
  const auto dialed = tls_dialed(std::make_unique<FakeConnection>(remote), bench.loop, bench.rules);
  dialer.connection = dialed.get();
  dialer.next = &session;
  dialed->start(dialer);
  End server{tls::Channel::accept(bench.rules->context), {}};
  server.hear(std::exchange(remote->sent, {}));
  remote->sends(std::exchange(server.channel.output(), {}));
  server.hear(std::exchange(remote->sent, {}));
  server.channel.write("welcome");
  remote->sends(std::exchange(server.channel.output(), {}));
  CHECK(session.heard == "welcome");
}

// The listener of a process that is being killed accepts a connection and then resets it.
TEST_CASE("a node that dials may release the connection when its first write fails") {
  TlsBench bench;
  struct Dialer final : ConnectionHandler {
    void received(std::string_view) override {}
    void ended() override {}
    void broken() override { connection.reset(); }
    std::unique_ptr<Connection> connection;
  } dialer;
  const auto remote = std::make_shared<Remote>();
  remote->reset = true;
  dialer.connection = tls_dialed(std::make_unique<FakeConnection>(remote), bench.loop, bench.rules);
  dialer.connection->start(dialer);
  CHECK(remote->destroyed);
}

}  // namespace
}  // namespace starling::net
