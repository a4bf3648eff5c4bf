#include "server/net/late_client.h"

#include <array>

#include <doctest/doctest.h>

#include "tests/node/fakes.h"

namespace starling::net {
namespace {

// Fifty clients of a node that needs 50 ms to read 64 KiB of each.
struct LateCrowd {
  void send_pipelines(int count, int reads, std::size_t bytes_each = 64 << 10) {
    for (int read = 1; read <= count * reads; ++read) {
      const std::uint64_t since_us = std::exchange(now_us, now_us + 50'000);
      remote->has_unread = read % reads != 0;
      for (LateClient& client : clients) {
        client.received(bytes_each);
        client.answered(shedder, connection, since_us, now_us);
      }
      shedder.end_tick(now_us);
      was_refused = was_refused || shedder.is_on();
    }
  }

  std::shared_ptr<test::Remote> remote = std::make_shared<test::Remote>();
  test::FakeConnection connection{remote};
  resp::LoadShedder shedder;
  std::array<LateClient, 50> clients;
  std::uint64_t now_us = 1'000'000;
  bool was_refused = false;
};

TEST_CASE_FIXTURE(LateCrowd, "clients that wait after each long pipeline are not refused") {
  send_pipelines(10, 15);
  CHECK_FALSE(was_refused);
  SUBCASE("nor with longer pipelines") {
    send_pipelines(5, 30);
    CHECK_FALSE(was_refused);
  }
  SUBCASE("but they are once they stop waiting") {
    send_pipelines(1, 70);
    CHECK(was_refused);
  }
  SUBCASE("and short requests end the allowance") {
    send_pipelines(100, 1, 100);
    send_pipelines(1, 30);
    CHECK(was_refused);
  }
}

}  // namespace
}  // namespace starling::net
