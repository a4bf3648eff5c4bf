#include "server/config/url.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::http {
namespace {

TEST_CASE("URLs come back as they are written") {
  CHECK(parse_url("http://collector:4318/v1/traces?a=b#c") ==
        Url{false, {"collector", 4318}, "/v1/traces?a=b"});
  CHECK(parse_url("https://collector.example") == Url{true, {"collector.example", 443}, "/"});
  CHECK(parse_url("http://127.0.0.1") == Url{false, {"127.0.0.1", 80}, "/"});
  CHECK(parse_url("http://[::1]:4318/") == Url{false, {"::1", 4318}, "/"});
  CHECK(parse_url("http://[::1]") == Url{false, {"::1", 80}, "/"});
  CHECK(to_string(*parse_url("https://[::1]:4318/x")) == "https://[::1]:4318/x");
}

TEST_CASE("an invalid server URL is refused with a reason") {
  for (const std::string text :
       {"", "collector:4318", "http://", "http:///v1", "http://:80", "http://h:99999", "http://h:x",
        "http://user:secret@h:80", "http://h:80/a b", "http://h:80/\r\nX: y", "ftp://h",
        "http://::1"}) {
    CAPTURE(text);
    const auto url = parse_url(text);
    REQUIRE_FALSE(url);
    CHECK_FALSE(url.error().message.empty());
    CHECK_FALSE(url.error().message.contains("secret"));
  }
}

}  // namespace
}  // namespace starling::http
