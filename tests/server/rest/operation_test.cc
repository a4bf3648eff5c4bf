#include "server/rest/operation.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::rest {
namespace {

HttpRequest request_to(std::string target, std::string body = {}) {
  HttpRequest request;
  request.target = std::move(target);
  request.body = std::move(body);
  return request;
}

// The commands in RESP, or the message of the refusal.
std::string translated(std::string target, std::string body = {}) {
  const auto operation = translate(request_to(std::move(target), std::move(body)));
  return operation ? operation->commands : operation.error().message;
}

TEST_CASE("JSON arguments keep their text, and numbers their digits") {
  CHECK(translated("/", R"(["SET","a\r\n\u00e9",1.10,1e+21,18446744073709551616,-7,true,null])") ==
        encode_command(
            {"SET", "a\r\n\u00e9", "1.10", "1e+21", "18446744073709551616", "-7", "true", "null"}));
  CHECK(translated("/pipeline", R"([["PING"],["GET",""]])") ==
        encode_command({"PING"}) + encode_command({"GET", ""}));
}

TEST_CASE("half of a surrogate pair becomes U+FFFD") {
  CHECK(translated("/", R"(["ECHO","\ud83d\ud83d\udc26\udc26 \\ud83d \ud83d"])") ==
        encode_command({"ECHO", "\uFFFD\U0001F426\uFFFD \\ud83d \uFFFD"}));
}

TEST_CASE("a URL gives its path, then the body, then its parameters") {
  CHECK(translated("/set/a%2Fb+c?EX=9&NX", "\xff") ==
        encode_command({"set", "a/b+c", "\xff", "EX", "9", "NX"}));
  CHECK(translated("/set/k/") == encode_command({"set", "k", ""}));
  CHECK(translated("/subscribe/a/b", "[]") == encode_command({"subscribe", "a", "b"}));
  CHECK(translated("/get/100%").contains("%25"));
}

TEST_CASE("a body of another shape is refused") {
  for (const char* body : {"", "1", "{}", "[]", "[[]]", R"(["GET",["k"]])", R"(["GET"] x)"}) {
    CAPTURE(body);
    CHECK(translated("/", body).starts_with("ERR "));
  }
  for (const char* body : {"[]", "[[]]", R"(["GET"])", R"([["GET",{}]])", R"([["GET"],)"}) {
    CAPTURE(body);
    CHECK(translated("/pipeline", body).starts_with("ERR "));
  }
}

TEST_CASE("only /changes takes a token from its URL, and Last-Event-ID wins over its cursor") {
  CHECK(token_of(request_to("/get/k?_token=u:p")).empty());
  HttpRequest request = request_to("/changes?cursor=old&_token=u%3Ap");
  CHECK(token_of(request) == "u:p");
  CHECK(translate(request)->cursor == "old");
  request.last_event_id = "new";
  CHECK(translate(request)->cursor == "new");
}

}  // namespace
}  // namespace starling::rest
