// Writes that wait because memory is full of changes that are not on disk yet.
#include <string>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

replica::Config small_memory() {
  replica::Config config;
  config.memory_bytes = 1u << 20;
  return config;
}

// Writes new lists until one of them has to wait.
void fill(TestServer& redis, const std::string& name) {
  for (int i = 0; !redis.session.is_blocked(); ++i) {
    REQUIRE(i < 10'000);
    redis.session.received(request({"RPUSH", name + std::to_string(i), std::string(100, 'x')}));
  }
}

// Then the waiting session tries again.
void finish_tick(TestServer& redis) {
  redis.backend.end_tick();
  redis.server.resume();
}

TEST_SUITE("resp: full memory") {
  TEST_CASE("a write that waits for a checkpoint keeps no processor busy") {
    TestServer redis(small_memory(), resp::Options{});
    redis.backend.hold_checkpoints = true;
    fill(redis, "l");
    redis.backend.end_tick();
    redis.backend.ticks_wanted = 0;
    redis.server.resume();
    CHECK(redis.session.is_blocked());
    CHECK(redis.backend.ticks_wanted == 0);
    redis.backend.hold_checkpoints = false;
    finish_tick(redis);
    CHECK(!redis.session.is_blocked());
  }

  // The cells that the first checkpoint has written become clean in small steps.
  TEST_CASE(
      "a checkpoint for which writes wait begins at once, also permission after another one") {
    TestServer redis(small_memory(), resp::Options{});
    fill(redis, "first");
    finish_tick(redis);
    REQUIRE(!redis.session.is_blocked());
    fill(redis, "second");
    finish_tick(redis);
    CHECK(!redis.session.is_blocked());
  }

  // As a backup, an export or a new member needs it.
  TEST_CASE("a checkpoint that somebody asks for begins at once, too") {
    TestServer redis(small_memory(), resp::Options{});
    fill(redis, "l");
    finish_tick(redis);
    redis.session.received(request({"SET", "k", "v"}));
    redis.backend.end_tick();
    REQUIRE(redis.backend.store.state_position() < redis.backend.store.bounds().last);
    redis.backend.replica().request_checkpoint();
    redis.backend.end_tick();
    CHECK(redis.backend.store.state_position() == redis.backend.store.bounds().last);
  }
}

}  // namespace
}  // namespace starling::test
