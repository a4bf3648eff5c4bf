// The percent-encoding of URLs (RFC 3986, section 2.1): "eu%20west" means "eu west".
#pragma once

#include <string>
#include <string_view>

#include "common/text/hex.h"

namespace starling {

struct PercentDecoded {
  std::string bytes;
  bool is_valid = true;  // false if a '%' lacks its two digits; `bytes` keeps that '%'
};

[[nodiscard]] inline PercentDecoded percent_decode(std::string_view text) {
  PercentDecoded decoded;
  while (!text.empty()) {
    const bool is_escape = text.front() == '%';
    if (const auto byte = read_hex<std::uint8_t>(is_escape ? text.substr(1) : "")) {
      decoded.bytes += static_cast<char>(*byte);
      text.remove_prefix(3);
    } else {
      decoded.is_valid = decoded.is_valid && !is_escape;
      decoded.bytes += text.front();
      text.remove_prefix(1);
    }
  }
  return decoded;
}

}  // namespace starling
