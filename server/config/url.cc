#include "server/config/url.h"

#include <algorithm>

#include "common/try.h"

namespace starling::http {
namespace {

constexpr std::string_view plain_scheme = "http://";
constexpr std::string_view tls_scheme = "https://";

}  // namespace

Expected<Url> parse_url(std::string_view text) {
  Url url;
  url.tls = text.starts_with(tls_scheme);
  if (!url.tls && !text.starts_with(plain_scheme)) {
    return errors::invalid("is no URL; write http://HOST:PORT or https://HOST:PORT");
  }
  if (!std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; })) {
    return errors::invalid("has a character that a URL cannot have; write it as %20");
  }
  text.remove_prefix((url.tls ? tls_scheme : plain_scheme).size());
  const std::size_t end = std::min(text.find_first_of("/?#"), text.size());
  std::string address(text.substr(0, end));
  url.path = text.substr(end, text.find('#') - end);
  if (!url.path.starts_with('/')) {
    url.path.insert(0, 1, '/');
  }
  if (address.contains('@')) {
    return errors::invalid("has a user or a password, which are not sent; leave them out");
  }
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || address.ends_with(']')) {
    address += url.tls ? ":443" : ":80";
  }
  auto parsed = TRY(net::parse_address(address));
  url.address = std::move(parsed);
  return url;
}

std::string to_string(const Url& url) {
  return std::string(url.tls ? tls_scheme : plain_scheme) + net::to_string(url.address) + url.path;
}

}  // namespace starling::http
