#include "wire/resp/reply_parser.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::resp {

TEST_CASE("a reply may be split at any byte") {
  const std::string bytes = "*5\r\n:-7\r\n*2\r\n$4\r\na\r\nb\r\n$-1\r\n*0\r\n-ERR no\r\n+OK\r\n";
  const Reply expected{.kind = Reply::Kind::list,
                       .parts = {{.kind = Reply::Kind::integer, .integer = -7},
                                 {.kind = Reply::Kind::list,
                                  .parts = {{.kind = Reply::Kind::text, .text = "a\r\nb"}, {}}},
                                 {.kind = Reply::Kind::list},
                                 {.kind = Reply::Kind::error, .text = "ERR no"},
                                 {.kind = Reply::Kind::text, .text = "OK"}}};
  for (std::size_t split = 0; split < bytes.size(); ++split) {
    CAPTURE(split);
    ReplyParser parser;
    std::string_view input(bytes.data(), split);
    CHECK((parser.parse(input) == std::unexpected(ReplyError::incomplete)));
    const std::string rest = std::string(input) + bytes.substr(split) + "+next";
    input = rest;
    CHECK(parser.parse(input).value() == expected);
    CHECK(std::string(input) == "+next");
  }
}

TEST_CASE("bytes that are no reply, or exceed a limit, are malformed") {
  std::string deep;
  for (std::size_t i = 0; i <= ReplyParser::max_depth; ++i) {
    deep += "*1\r\n";
  }
  for (const std::string& bytes : std::vector<std::string>{
           "\r\n", "HTTP/1.1 400\r\n", ":\r\n", ":1x\r\n", "$-2\r\n", "$1\r\nabc",
           "$9999999999\r\n", "*99999999\r\n", "%1\r\n", deep, std::string(70'000, '+')}) {
    CAPTURE(bytes.substr(0, 20));
    std::string_view input = bytes;
    CHECK((ReplyParser().parse(input) == std::unexpected(ReplyError::malformed)));
  }
}

}  // namespace starling::resp
