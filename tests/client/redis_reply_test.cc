#include <cstdlib>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <starling/redis_reply.h>

namespace starling {
namespace {

using Strings = std::vector<std::string>;

template <typename T>
Result<T> read(const std::string& bytes) {
  return Decoder<FromRedis<T>>::decode_value(Value(bytes));
}

// The comparison of an expected with an optional is ambiguous.
template <typename T>
T good(const std::string& bytes) {
  auto value = read<T>(bytes);
  REQUIRE(value);
  return std::move(*value);
}

TEST_CASE("a reply of Redis becomes the type that the handle promises") {
  CHECK(good<std::int64_t>(":-7\r\n") == -7);
  CHECK(good<bool>(":1\r\n") == true);
  CHECK(read<void>("+OK\r\n").has_value());
  CHECK(good<std::optional<std::string>>("$3\r\na\r\n\r\n") == std::optional<std::string>("a\r\n"));
  CHECK(good<std::optional<std::string>>("$-1\r\n") == std::optional<std::string>());
  CHECK(good<Strings>("*2\r\n$1\r\na\r\n$0\r\n\r\n") == Strings{"a", ""});
  CHECK(good<double>("$3\r\n1.5\r\n") == 1.5);
  CHECK(good<double>("$3\r\ninf\r\n") == std::numeric_limits<double>::infinity());
  CHECK(good<std::vector<ScoredMember>>("*2\r\n$1\r\na\r\n$1\r\n2\r\n") ==
        std::vector<ScoredMember>{{"a", 2}});
  using Left = std::optional<std::chrono::milliseconds>;
  CHECK(good<Left>(":5\r\n") == Left(std::chrono::milliseconds(5)));
  CHECK(good<Left>(":-2\r\n") == Left());

  const auto nested = read<RedisReply>("*3\r\n:1\r\n*-1\r\n*1\r\n+x\r\n");
  REQUIRE(nested);
  const auto parts = nested->list();
  REQUIRE(parts.size() == 3);
  CHECK(parts[0].number() == 1);
  CHECK(parts[1].is_nil());
  CHECK(parts[2].list().front().text() == "x");
}

TEST_CASE("bytes that are no reply, or another one than expected, are an error") {
  std::string deep;
  for (int i = 0; i < 100'000; ++i) {
    deep += "*1\r\n";
  }
  for (const std::string& bytes :
       {std::string(), std::string("x"), std::string("\r\n"), std::string(":\r\n"),
        std::string(":1"), std::string(":1\r\n:2\r\n"), std::string("$5\r\nab\r\n"),
        std::string("$2\r\nabcd"), std::string("$-2\r\n"), std::string("*2\r\n:1\r\n"),
        std::string("*99999999999\r\n"), std::string("$99999999999999999999\r\n"),
        std::string("!1\r\n"), deep}) {
    CAPTURE(bytes.substr(0, 20));
    const auto reply = read<RedisReply>(bytes);
    REQUIRE_FALSE(reply);
    CHECK(reply.error().code == ErrorCode::protocol);
  }
  CHECK_FALSE(read<std::int64_t>("+OK\r\n"));
  CHECK_FALSE(read<Strings>("*1\r\n:1\r\n"));
  CHECK_FALSE(read<double>("$1\r\nx\r\n"));
  CHECK_FALSE(read<std::vector<ScoredMember>>("*1\r\n$1\r\na\r\n"));
}

TEST_CASE("a score is written so that the same number is read") {
  for (const double score : {0.1, 3.0, -1e300, 5e-324, std::numeric_limits<double>::infinity()}) {
    CHECK(std::strtod(score_text(score).c_str(), nullptr) == score);
  }
}

}  // namespace
}  // namespace starling
