#include "server/rest/results.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::rest {
namespace {

using enum Operation::Kind;

// "STATUS BODY"
std::string answer_to(Operation::Kind kind, std::size_t count, std::string_view replies,
                      Encoding encoding = Encoding::text) {
  Operation operation;
  operation.kind = kind;
  operation.count = count;
  Results results(operation, encoding, 200);
  REQUIRE(results.add(replies));
  REQUIRE(results.is_complete());
  return std::to_string(results.status()) + " " + results.body();
}

TEST_CASE("replies become JSON, with a replacement for bytes that are not UTF-8") {
  CHECK(answer_to(command, 1, "*4\r\n*0\r\n*1\r\n*1\r\n:-1\r\n$-1\r\n$3\r\n\"\xff\n\r\n") ==
        "200 {\"result\":[[],[[-1]],null,\"\\\"\uFFFD\\n\"]}");
  CHECK(answer_to(command, 1, "-ERR no\r\n") == R"(400 {"error":"ERR no"})");
}

TEST_CASE("base64 encodes a nested OK, but no plain OK and no error") {
  CHECK(
      answer_to(pipeline, 4, "+OK\r\n$2\r\nOK\r\n*2\r\n+OK\r\n-E\r\n-E\r\n", Encoding::base64) ==
      R"(200 [{"result":"OK"},{"result":"T0s="},{"result":["T0s=",{"error":"E"}]},{"error":"E"}])");
}

TEST_CASE("a transaction has the results of its EXEC, or one error") {
  CHECK(answer_to(transaction, 2, "+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n-E\r\n", Encoding::base64) ==
        R"(200 [{"result":"OK"},{"error":"E"}])");
  CHECK(answer_to(transaction, 2, "+QUEUED\r\n-ERR arity\r\n-EXECABORT\r\n") ==
        R"(400 {"error":"EXECABORT Transaction discarded because of command 2: ERR arity"})");
  CHECK(answer_to(transaction, 1, "+QUEUED\r\n-CLUSTERDOWN x\r\n") ==
        R"(400 {"error":"CLUSTERDOWN x"})");
}

TEST_CASE("results above the limit become one error, after the last reply") {
  const std::string large = encode_command({std::string(50, '\0'), "x"});
  CHECK(answer_to(pipeline, 3, large + large + ":1\r\n")
            .starts_with(R"(400 {"error":"ERR the commands have run)"));
}

}  // namespace
}  // namespace starling::rest
