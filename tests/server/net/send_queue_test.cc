#include "server/net/send_queue.h"

#include <algorithm>
#include <array>
#include <random>

#include <doctest/doctest.h>

namespace starling::net {
namespace {

// A socket that takes at most so many bytes.
std::string send_part(SendQueue& queue, std::size_t max) {
  std::array<iovec, 3> room{};
  std::string bytes;
  for (const iovec& piece : queue.front(room)) {
    bytes.append(static_cast<const char*>(piece.iov_base),
                 std::min(piece.iov_len, max - bytes.size()));
  }
  queue.drop_front(bytes.size());
  return bytes;
}

TEST_CASE("copied, moved and shared bytes leave in their order, in parts of any size") {
  std::mt19937_64 random(1);
  const auto any_size = [&] { return random() % (random() % 2 == 0 ? 100 : 100'000); };
  SendQueue queue;
  std::string unsent;
  for (int step = 0; step < 2'000; ++step) {
    CAPTURE(step);
    if (!queue.empty() && random() % 5 < 3) {
      const std::string sent = send_part(queue, 1 + any_size());
      REQUIRE((!sent.empty() && unsent.starts_with(sent)));
      unsent.erase(0, sent.size());
    } else {
      std::string bytes(any_size(), '\0');
      std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
      unsent += bytes;
      if (step % 3 == 0) {
        queue.append(bytes);
      } else if (step % 3 == 1) {
        queue.take(bytes);
      } else {
        queue.share(std::make_shared<const std::string>(bytes));
      }
    }
    REQUIRE(queue.size() == unsent.size());
  }
}

TEST_CASE("a queue shares a block until its last byte is sent") {
  const auto block = std::make_shared<const std::string>(10'000, 'x');
  SendQueue queue;
  queue.append("ab");
  queue.share(block);
  queue.drop_front(10'001);
  CHECK(block.use_count() == 2);
  queue.drop_front(1);
  CHECK(block.use_count() == 1);
  CHECK(queue.empty());
}

}  // namespace
}  // namespace starling::net
