// Looks up the IP addresses of a host name.
#pragma once

#include <string>
#include <system_error>

#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>

#include "server/config/address.h"

namespace starling::net {

// Calls `done(error, endpoints)` later. Asio starts a thread for its first lookup, and throws if
// the system refuses one. That becomes the error here, and the next lookup tries again. An IP
// address needs no lookup.
template <typename Done>
void resolve(asio::ip::tcp::resolver& resolver, const Address& address, const Done& done) {
  using Resolver = asio::ip::tcp::resolver;
  std::error_code is_name;
  const auto ip = asio::ip::make_address(address.host, is_name);
  if (!is_name) {
    const auto itself =
        Resolver::results_type::create(asio::ip::tcp::endpoint(ip, address.port), "", "");
    asio::post(resolver.get_executor(), [done, itself] { done(std::error_code(), itself); });
    return;
  }
  try {
    resolver.async_resolve(address.host, std::to_string(address.port), Resolver::numeric_service,
                           done);
  } catch (const std::system_error& refusal) {
    asio::post(resolver.get_executor(),
               [done, error = refusal.code()] { done(error, Resolver::results_type()); });
  }
}

}  // namespace starling::net
