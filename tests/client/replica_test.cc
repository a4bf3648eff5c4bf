#include "client/kvctl/redis/replication/replica.h"

#include <chrono>
#include <future>
#include <netinet/in.h>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

#include <doctest/doctest.h>

namespace starling::migration {
namespace {

TEST_CASE("a followed server that falls silent counts as lost, in the copy and behind it") {
  using namespace std::chrono_literals;
  std::string replies = "+PONG\r\n+OK\r\n+OK\r\n+FULLRESYNC id 0\r\n";
  SUBCASE("in the copy") { replies += "$9\r\nREDIS"; }
  SUBCASE("behind it") { replies += "$5\r\nREDIS"; }

  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  REQUIRE(::bind(listener, reinterpret_cast<sockaddr*>(&address), size) == 0);
  REQUIRE(::getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  REQUIRE(::listen(listener, 1) == 0);
  auto accepted = std::async(std::launch::async, [&] {
    const int connection = ::accept(listener, nullptr, nullptr);
    (void)::send(connection, replies.data(), replies.size(), MSG_NOSIGNAL);
    return connection;
  });

  const RedisUrl url{.host = "127.0.0.1", .port = std::to_string(ntohs(address.sin_port))};
  const auto replica = Replica::start({.url = url}, {}, {.retry_for = 0s, .timeout = 2s});
  const auto deadline = std::chrono::steady_clock::now() + 60s;
  while (replica && !(*replica)->changes().is_finished() &&
         std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(10ms);
  }
  CHECK((replica ? (*replica)->error() : replica.error()).reason == RedisError::Reason::timeout);
  (void)::close(accepted.get());
  (void)::close(listener);
}

}  // namespace
}  // namespace starling::migration
