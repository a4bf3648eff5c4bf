// Connections over real sockets, and the actions of a session while it handles an event.
#include "server/net/socket_set.h"

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <netinet/tcp.h>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>
#include <doctest/doctest.h>

#include "server/net/tcp_connection.h"

using namespace starling::net;
using asio::ip::tcp;

namespace {

struct Heard final : ConnectionHandler {
  void received(std::string_view bytes) override {
    text += bytes;
    if (on_received) {
      on_received();
    }
  }
  void ended() override { has_ended = true; }
  void broken() override { is_broken = true; }
  void sent_all() override { has_sent_all = true; }
  [[nodiscard]] bool serves_client() const override { return is_client; }

  bool is_client = false;
  std::string text;
  std::function<void()> on_received;
  bool has_ended = false;
  bool is_broken = false;
  bool has_sent_all = false;
};

// A connection, and the socket at its other end.
struct Pair {
  Pair(asio::io_context& context, SocketSet& sockets) : client(context) {
    tcp::acceptor acceptor(context, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
    client.connect(acceptor.local_endpoint());
    connection = tcp_connection(acceptor.accept(), sockets);
    connection->start(heard);
  }
  void send(std::string_view text) { asio::write(client, asio::buffer(text)); }

  tcp::socket client;
  Heard heard;
  std::unique_ptr<Connection> connection;
};

struct Loop {
  // Runs until no more events come.
  void settle() {
    for (int quiet = 0; quiet < 3;) {
      quiet = context.run_for(std::chrono::milliseconds(2)) == 0 ? quiet + 1 : 0;
      context.restart();
    }
  }
  asio::io_context context{1};
  SocketSet sockets{context};
};

}  // namespace

TEST_CASE("bytes that come while reading is paused are there afterwards, and so is the end") {
  Loop loop;
  Pair pair(loop.context, loop.sockets);
  pair.connection->pause_reading();
  pair.send("one");
  loop.settle();
  pair.client.close();
  loop.settle();
  CHECK(pair.heard.text.empty());
  CHECK_FALSE(pair.heard.has_ended);
  pair.connection->resume_reading();
  loop.settle();
  CHECK(pair.heard.text == "one");
  CHECK(pair.heard.has_ended);
}

TEST_CASE("requests that a client has given up while the node was stalled are not passed on") {
  Loop loop;
  Pair gone(loop.context, loop.sockets);
  Pair patient(loop.context, loop.sockets);
  Pair peer(loop.context, loop.sockets);
  Pair held_back(loop.context, loop.sockets);
  Pair one_shot(loop.context, loop.sockets);
  one_shot.heard.is_client = true;
  gone.heard.is_client = patient.heard.is_client = held_back.heard.is_client = true;
  held_back.connection->pause_reading();
  held_back.send("old");
  loop.settle();
  for (Pair* pair : {&gone, &patient, &peer}) {
    pair->send("old");
  }
  const int on = 1;  // the request and the end travel in one packet
  REQUIRE(::setsockopt(one_shot.client.native_handle(), IPPROTO_TCP, TCP_CORK, &on, sizeof on) ==
          0);
  one_shot.send("old");
  one_shot.client.shutdown(tcp::socket::shutdown_send);
  std::this_thread::sleep_for(std::chrono::milliseconds(600));
  for (Pair* pair : {&gone, &peer, &held_back}) {
    pair->client.close();
  }
  held_back.connection->resume_reading();
  loop.settle();
  CHECK(gone.heard.text.empty());
  CHECK(gone.heard.is_broken);
  CHECK(patient.heard.text == "old");
  CHECK(one_shot.heard.text == "old");
  CHECK(peer.heard.text == "old");
  CHECK(held_back.heard.text == "old");
}

TEST_CASE("a session may drop another connection that has something to say in the same turn") {
  Loop loop;
  std::vector<std::unique_ptr<Pair>> pairs;
  for (int i = 0; i < 3; ++i) {
    pairs.push_back(std::make_unique<Pair>(loop.context, loop.sockets));
  }
  for (const auto& pair : pairs) {
    pair->heard.on_received = [&] {
      for (const auto& other : pairs) {
        if (other != pair) {
          other->connection.reset();
        }
      }
    };
    pair->send("hello");
  }
  loop.settle();
  int calls = 0;
  for (const auto& pair : pairs) {
    calls += pair->heard.text.empty() ? 0 : 1;
  }
  CHECK(calls == 1);
}

TEST_CASE("a socket that is removed from the set gets no more events, even in the same turn") {
  struct Taker final : SocketSet::Member {
    void ready(std::uint32_t) override {
      ++told;
      for (Taker* taker : {this, other}) {
        sockets->want(*taker, taker->ends[0], EPOLLIN, 0);
      }
    }
    SocketSet* sockets = nullptr;
    Taker* other = nullptr;
    std::array<int, 2> ends{};
    int told = 0;
  };
  Loop loop;
  std::array<Taker, 2> takers;
  for (std::size_t i = 0; i < takers.size(); ++i) {
    Taker& taker = takers[i];
    taker.sockets = &loop.sockets;
    taker.other = &takers[1 - i];
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, taker.ends.data()) == 0);
    REQUIRE(::write(taker.ends[1], "x", 1) == 1);
    loop.sockets.want(taker, taker.ends[0], 0, EPOLLIN);
  }
  loop.settle();
  CHECK(takers[0].told + takers[1].told == 1);
  for (const Taker& taker : takers) {
    ::close(taker.ends[0]);
    ::close(taker.ends[1]);
  }
}

TEST_CASE("a session may drop its own connection while it is told of bytes") {
  Loop loop;
  Pair pair(loop.context, loop.sockets);
  pair.heard.on_received = [&] { pair.connection.reset(); };
  pair.send("hello");
  loop.settle();
  CHECK(pair.heard.text == "hello");
  std::array<char, 8> rest{};
  std::error_code error;
  CHECK(pair.client.read_some(asio::buffer(rest), error) == 0);
  CHECK(error == asio::error::eof);
}

TEST_CASE("bytes that do not fit into the socket are sent as the other side reads") {
  Loop loop;
  Pair pair(loop.context, loop.sockets);
  const std::string much(32 << 20, 'x');
  pair.connection->write(much);
  pair.connection->flush();
  loop.settle();
  CHECK(pair.connection->unsent() > 0);
  CHECK_FALSE(pair.heard.has_sent_all);
  std::string got;
  std::vector<char> part(1 << 20);
  while (got.size() < much.size()) {
    const std::size_t n = pair.client.read_some(asio::buffer(part));
    got.append(part.data(), n);
    loop.context.poll();
    loop.context.restart();
  }
  loop.settle();
  CHECK(got == much);
  CHECK(pair.heard.has_sent_all);
  CHECK(pair.connection->unsent() == 0);
}

TEST_CASE("a deferred task runs after all ready sockets have got their events") {
  Loop loop;
  Pair one(loop.context, loop.sockets);
  Pair two(loop.context, loop.sockets);
  std::vector<std::string> order;
  for (Pair* pair : {&one, &two}) {
    pair->heard.on_received = [&, pair] {
      order.push_back(pair->heard.text);
      std::move_only_function<void()> task = [&] { order.emplace_back("behind"); };
      CHECK(loop.sockets.run_behind_turn(task));
    };
    pair->send("told");
  }
  loop.settle();
  CHECK(order == std::vector<std::string>{"told", "told", "behind", "behind"});
  std::move_only_function<void()> task = [] {};
  CHECK_FALSE(loop.sockets.run_behind_turn(task));
}

TEST_CASE("an idle connection survives two lost keepalive probes") {
  asio::io_context context;
  SocketSet sockets(context);
  tcp::acceptor acceptor(context, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  tcp::socket client(context);
  client.connect(acceptor.local_endpoint());
  tcp::socket accepted = acceptor.accept();
  const int copy = ::dup(accepted.native_handle());  // the same socket
  const auto connection = tcp_connection(std::move(accepted), sockets);
  const auto option = [&](int name) {
    int value = 0;
    socklen_t size = sizeof value;
    CHECK(::getsockopt(copy, IPPROTO_TCP, name, &value, &size) == 0);
    return value;
  };
  // Linux closes an idle connection at the first probe after this timeout if no probe was answered.
  const int timeout_s = option(TCP_USER_TIMEOUT) / 1000;
  CHECK(option(TCP_KEEPIDLE) + 2 * option(TCP_KEEPINTVL) < timeout_s);
  ::close(copy);
}
