#include "client/kvctl/redis/redis_url.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::migration {
namespace {

TEST_CASE("an address may be host:port, or a URL with all its parts") {
  const auto plain = parse_redis_url("redis.example:7000");
  REQUIRE(plain);
  CHECK(plain->address() == "redis.example:7000");
  CHECK_FALSE(plain->has_tls);
  CHECK_FALSE(plain->password.has_value());

  const auto full = parse_redis_url("rediss://app%40home:p%3Aw%25@[::1]:6380/3");
  REQUIRE(full);
  CHECK(full->has_tls);
  CHECK(full->user == "app@home");
  CHECK(full->password == "p:w%");
  CHECK(full->host == "::1");
  CHECK(full->address() == "[::1]:6380");
  CHECK(full->db == 3);

  const auto short_one = parse_redis_url("redis://:secret@localhost");
  REQUIRE(short_one);
  CHECK(short_one->user == "");
  CHECK(short_one->password == "secret");
  CHECK(short_one->address() == "localhost:6379");
  CHECK(parse_redis_url("redis://ada@host")->password == std::nullopt);
}

TEST_CASE("a wrong address is named without its password") {
  for (const std::string wrong :
       {"redis.example", ":7000", "host:0", "host:99999", "host:x", "http://host:80",
        "redis://u:secret@host:port", "redis://u:secret%4@host", "redis://u:secret@host/db"}) {
    CAPTURE(wrong);
    const auto url = parse_redis_url(wrong);
    REQUIRE_FALSE(url);
    CHECK_FALSE(url.error().message.contains("secret"));
  }
}

}  // namespace
}  // namespace starling::migration
