// An error of a Redis server, or of the connection to it.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace starling::migration {

struct RedisError {
  enum class Reason : std::uint8_t {
    other,
    timeout,
    access,  // the login, the TLS files or the scheme of the URL are wrong
    unknown_ca,
    hostname_mismatch,
    busy_list,       // a long list changes while it is read
    no_replication,  // the server has no replication stream
  };

  RedisError(const char* text = "") : message(text) {}
  RedisError(std::string text, Reason why = Reason::other)
      : message(std::move(text)), reason(why) {}

  [[nodiscard]] RedisError after(const std::string& context) const {
    return {context + message, reason};
  }
  [[nodiscard]] bool is_denied() const { return message.contains("NOPERM "); }  // Redis's own code
  // True if a retry cannot help: the address, the login, its permissions or the certificates must
  // change.
  [[nodiscard]] bool is_about_access() const { return reason == Reason::access || is_denied(); }

  std::string message;
  Reason reason = Reason::other;
};

template <typename T>
using RedisResult = std::expected<T, RedisError>;

}  // namespace starling::migration
