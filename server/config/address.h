// Parses and formats addresses such as "db1.example:7001" and "[::1]:7001".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::net {

// A host is a name, an IPv4 address or, in brackets on the command line, an IPv6 address.
struct Address {
  std::string host;
  std::uint16_t port = 0;
  friend bool operator==(const Address&, const Address&) = default;
};

// The error is the second half of a sentence: "has no port; write HOST:PORT".
[[nodiscard]] Expected<Address> parse_address(std::string_view text);
[[nodiscard]] std::string to_string(const Address& address);

// One spelling for each IP address: "::ffff:10.0.0.1" gives "10.0.0.1". Nullopt for other text.
[[nodiscard]] std::optional<std::string> canonical_ip(std::string_view host);

// Both are false for host names other than localhost.
[[nodiscard]] bool is_loopback(std::string_view host);
[[nodiscard]] bool is_wildcard(std::string_view host);  // 0.0.0.0 or ::

}  // namespace starling::net
