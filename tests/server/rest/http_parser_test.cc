#include "server/rest/http_parser.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::rest {
namespace {

struct ParsedStream {
  std::vector<HttpRequest> requests;
  int refusal = 0;
};

ParsedStream parse_in_pieces(std::string_view stream, std::size_t piece) {
  HttpParser parser(100);
  ParsedStream parsed;
  std::string pending;
  for (std::size_t at = 0; at < stream.size(); at += piece) {
    pending.append(stream.substr(at, piece));
    for (bool goes_on = true; goes_on;) {
      std::string_view rest = pending;
      const auto progress = parser.read(rest);
      if (!progress) {
        parsed.refusal = progress.error().status;
        return parsed;
      }
      pending.erase(0, pending.size() - rest.size());
      goes_on = *progress != HttpParser::Progress::incomplete;
      if (*progress == HttpParser::Progress::complete) {
        parsed.requests.push_back(parser.request());
        parser.reset();
      }
    }
  }
  return parsed;
}

TEST_CASE("HTTP requests are the same wherever their bytes are split") {
  const std::string stream =
      "POST /a HTTP/1.1\r\nauthorization: Bearer u:p\r\nUPSTASH-ENCODING: base64\r\n"
      "X-Forwarded-For: a\r\nX-Forwarded-For: b\r\nContent-Length: 4\r\n\r\nbody\r\n"
      "PUT /b HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n"
      "0\r\nAuthorization: in a trailer\r\n\r\n"
      "GET /c HTTP/1.0\r\n\r\n";
  for (std::size_t piece = 1; piece <= stream.size(); ++piece) {
    CAPTURE(piece);
    const auto [requests, refusal] = parse_in_pieces(stream, piece);
    REQUIRE(refusal == 0);
    REQUIRE(requests.size() == 3);
    CHECK(requests[0].authorization == "Bearer u:p");
    CHECK(requests[0].wants_base64);
    CHECK(requests[0].forwarded_for == "a,b");
    CHECK(requests[0].body == "body");
    CHECK(requests[1].authorization.empty());
    CHECK(requests[1].body == "abc");
    CHECK(requests[1].keeps_alive);
    CHECK(requests[2].target == "/c");
    CHECK_FALSE(requests[2].keeps_alive);
  }
}

TEST_CASE("an ambiguous or oversized HTTP request is refused before its end") {
  const std::string post = "POST / HTTP/1.1\r\n";
  const std::string chunked = post + "Transfer-Encoding: chunked\r\n\r\n";
  const std::string filler(HttpParser::max_header_bytes, '0');
  const std::vector<std::pair<std::string, int>> cases{
      {"*1\r\n", 400},
      {"PING\r\n", 400},
      {"GET / HTTP/1.1\n", 400},
      {post + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n", 400},
      {post + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 400},
      {post + "Transfer-Encoding: gzip\r\n\r\n", 400},
      {post + "Content-Length: 101\r\n\r\n", 413},
      {post + "Long: " + filler, 431},
      {chunked + "fff\r\n" + filler, 413},
      {chunked + filler, 400},
      {chunked + "0\r\nLong: " + filler, 400}};
  for (const auto& one : cases) {
    for (const std::size_t piece : {std::size_t{3}, one.first.size()}) {
      CAPTURE(one.first.substr(0, 80));
      CHECK(parse_in_pieces(one.first, piece).refusal == one.second);
    }
  }
}

}  // namespace
}  // namespace starling::rest
