#include "client/kvctl/redis/redis_url.h"

#include <array>
#include <charconv>
#include <system_error>
#include <utility>

#include "common/text/percent.h"
#include "common/try.h"

namespace starling::migration {
namespace {

constexpr std::string_view usual_port = "6379";

struct Scheme {
  std::string_view name;
  bool has_tls;
};
constexpr std::array<Scheme, 4> schemes{
    {{"redis://", false}, {"rediss://", true}, {"valkey://", false}, {"valkeys://", true}}};

bool is_port(std::string_view text) {
  unsigned port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc{} && end == text.data() + text.size() && port > 0 && port < 65'536;
}

// "user:password", "user" or ":password"
Expected<void> read_login(std::string_view text, RedisUrl& url) {
  const std::size_t colon = text.find(':');
  auto user = percent_decode(text.substr(0, colon));
  auto password = percent_decode(colon == std::string_view::npos ? "" : text.substr(colon + 1));
  if (!user.is_valid || !password.is_valid) {
    return errors::invalid(
        "a % in the user or password must be followed by two hexadecimal digits; write % itself as "
        "%25");
  }
  url.user = std::move(user.bytes);
  if (colon != std::string_view::npos) {
    url.password = std::move(password.bytes);
  }
  return {};
}

Expected<void> read_place(std::string_view text, bool is_url, RedisUrl& url) {
  const std::size_t bracket = text.starts_with('[') ? text.find(']') : 0;
  const std::size_t colon = bracket == std::string_view::npos ? bracket : text.find(':', bracket);
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  }
  const bool has_port = colon != std::string_view::npos && colon + 1 < text.size();
  url.host = host.empty() && is_url ? "127.0.0.1" : std::string(host);
  url.port = has_port ? text.substr(colon + 1) : usual_port;
  if (url.host.empty() || (!has_port && !is_url) || !is_port(url.port)) {
    return errors::invalid("'" + std::string(text) + "' is not host:port");
  }
  return {};
}

}  // namespace

std::string RedisUrl::address() const {
  return (host.contains(':') ? "[" + host + "]" : host) + ":" + port;
}

Expected<RedisUrl> parse_redis_url(std::string_view text) {
  RedisUrl url;
  bool is_url = false;
  for (const Scheme& scheme : schemes) {
    if (text.starts_with(scheme.name)) {
      text.remove_prefix(scheme.name.size());
      url.has_tls = scheme.has_tls;
      is_url = true;
      break;
    }
  }
  if (!is_url && text.contains("://")) {
    return errors::invalid("'" + std::string(text.substr(0, text.find("://"))) +
                           "://' is unknown; write redis://, or rediss:// for TLS");
  }
  if (const std::size_t at = text.rfind('@'); is_url && at != std::string_view::npos) {
    TRY(read_login(text.substr(0, at), url));
    text.remove_prefix(at + 1);
  }
  if (const std::size_t slash = text.find('/'); is_url && slash != std::string_view::npos) {
    const std::string_view db = text.substr(slash + 1);
    std::uint32_t number = 0;
    const auto [end, error] = std::from_chars(db.data(), db.data() + db.size(), number);
    if (!db.empty() && (error != std::errc{} || end != db.data() + db.size())) {
      return errors::invalid("'" + std::string(db) +
                             "' after the address is not the number of a database");
    }
    url.db = db.empty() ? std::nullopt : std::optional(number);
    text = text.substr(0, slash);
  }
  TRY(read_place(text, is_url, url));
  return url;
}

}  // namespace starling::migration
