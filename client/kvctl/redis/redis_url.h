// The address of a Redis as people write it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::migration {

struct RedisUrl {
  bool has_tls = false;
  std::string user{};                     // empty: the user `default`
  std::optional<std::string> password{};  // none: that of the environment variable REDISCLI_AUTH
  std::string host{};                     // without the brackets of an IPv6 address
  std::string port{};
  std::optional<std::uint32_t> db{};

  // "host:port", for messages: no password is in it.
  [[nodiscard]] std::string address() const;
};

// Takes "host:port" and "redis://user:password@host:port/db". "rediss://" means TLS. All but the
// host may be missing in a URL. User and password may have %XX. The error is a sentence.
[[nodiscard]] Expected<RedisUrl> parse_redis_url(std::string_view text);

}  // namespace starling::migration
