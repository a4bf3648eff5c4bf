// Looks up the IP addresses of a host name.
#pragma once

#include <string>
#include <system_error>

#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>

#include "server/net/address.h"

namespace starling::net {

// Calls `done(error, endpoints)` later. Asio starts a thread for its first lookup, and throws if
// the system refuses one. That becomes the error here, and the next lookup tries again.
template <typename Done>
void resolve(asio::ip::tcp::resolver& resolver, const Address& address, const Done& done) {
  using Resolver = asio::ip::tcp::resolver;
  try {
    resolver.async_resolve(address.host, std::to_string(address.port), Resolver::numeric_service,
                           done);
  } catch (const std::system_error& refusal) {
    asio::post(resolver.get_executor(),
               [done, error = refusal.code()] { done(error, Resolver::results_type()); });
  }
}

}  // namespace starling::net
