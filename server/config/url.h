// Parses URLs such as "http://collector:4318/v1/traces".
#pragma once

#include <string>
#include <string_view>

#include "common/error.h"
#include "server/config/address.h"

namespace starling::http {

struct Url {
  bool tls = false;  // https
  net::Address address;
  std::string path;  // with its query; "/" if the text has none
  friend bool operator==(const Url&, const Url&) = default;
};

// The error is the second half of a sentence: "is no URL; write http://HOST:PORT".
[[nodiscard]] Expected<Url> parse_url(std::string_view text);
[[nodiscard]] std::string to_string(const Url& url);

}  // namespace starling::http
