#include "server/resp/protocol/reply_writer.h"

#include <algorithm>
#include <limits>
#include <random>
#include <tuple>
#include <vector>

#include <doctest/doctest.h>

namespace starling::resp {
namespace {

template <typename Write>
std::string in(Protocol protocol, const Write& write) {
  std::string out;
  ReplyWriter writer(out);
  writer.set_protocol(protocol);
  write(writer);
  return out;
}

#define CHECK_REPLY(call, in_resp2, in_resp3)                                                  \
  CHECK(in(Protocol::resp2, [](ReplyWriter& reply) { reply.call; }) == std::string(in_resp2)); \
  CHECK(in(Protocol::resp3, [](ReplyWriter& reply) { reply.call; }) == std::string(in_resp3))

TEST_CASE("basic replies are equal in both protocols") {
  CHECK_REPLY(ok(), "+OK\r\n", "+OK\r\n");
  CHECK_REPLY(integer(-42), ":-42\r\n", ":-42\r\n");
  CHECK_REPLY(integer(std::numeric_limits<std::int64_t>::min()), ":-9223372036854775808\r\n",
              ":-9223372036854775808\r\n");
  CHECK_REPLY(bulk(""), "$0\r\n\r\n", "$0\r\n\r\n");
  CHECK_REPLY(bulk("a\r\nb"), "$4\r\na\r\nb\r\n", "$4\r\na\r\nb\r\n");
  CHECK_REPLY(bulk_integer(100), "$3\r\n100\r\n", "$3\r\n100\r\n");
  CHECK_REPLY(array(3), "*3\r\n", "*3\r\n");
}

TEST_CASE("numbers and sizes have all their digits, however much room the buffer has left") {
  std::string out;
  std::string expected;
  ReplyWriter reply(out);
  for (int number = -11; number <= 1001; ++number) {
    const std::string text(static_cast<std::size_t>(number + 11), 'x');
    reply.integer(number);
    reply.bulk(text);
    reply.simple(text);
    expected += ":" + std::to_string(number) + "\r\n$" + std::to_string(text.size()) + "\r\n";
    expected += text + "\r\n+" + text + "\r\n";
    REQUIRE(out == expected);
    if (number % 3 == 0) {
      out.clear();
      out.shrink_to_fit();
      expected.clear();
    }
  }
}

TEST_CASE("types that RESP2 lacks fall back to simpler ones") {
  CHECK_REPLY(nil(), "$-1\r\n", "_\r\n");
  CHECK_REPLY(nil_array(), "*-1\r\n", "_\r\n");
  CHECK_REPLY(map(2), "*4\r\n", "%2\r\n");
  CHECK_REPLY(set(2), "*2\r\n", "~2\r\n");
  CHECK_REPLY(push(2), "*2\r\n", ">2\r\n");
  CHECK_REPLY(boolean(true), ":1\r\n", "#t\r\n");
  CHECK_REPLY(boolean(false), ":0\r\n", "#f\r\n");
  CHECK_REPLY(number(1.5), "$3\r\n1.5\r\n", ",1.5\r\n");
  CHECK_REPLY(verbatim("hi"), "$2\r\nhi\r\n", "=6\r\ntxt:hi\r\n");
}

TEST_CASE("doubles are printed as Redis prints them") {
  CHECK(number_text(3) == "3");
  CHECK(number_text(0.1) == "0.1");
  CHECK(number_text(-1.5e-7) == "-1.5e-7");
  CHECK(number_text(1234567.1234567) == "1.2345671234567e+6");
  CHECK(number_text(-123456789012345678901.0) == "-123456789012345680000");
  CHECK(number_text(5e18) == "5e+18");
  CHECK(number_text(1e100) == "1e+100");
  CHECK(number_text(-0.0) == "-0");
  CHECK(number_text(std::numeric_limits<double>::infinity()) == "inf");
  CHECK(number_text(-std::numeric_limits<double>::infinity()) == "-inf");
}

TEST_CASE("an error cannot be split by what a client sent") {
  CHECK_REPLY(error("ERR unknown command 'a\r\n+OK'"), "-ERR unknown command 'a  +OK'\r\n",
              "-ERR unknown command 'a  +OK'\r\n");
}

TEST_CASE("parts are sorted by their numbers, and keep their order if the numbers are equal") {
  std::mt19937_64 random(1);
  for (const std::size_t size : {2U, 10U, 127U, 128U, 500U}) {
    for (const int bits : {1, 8, 17, 33, 64}) {  // in which the numbers may differ
      CAPTURE(size);
      CAPTURE(bits);
      const auto number = [&] { return random() >> (64 - bits); };
      std::string out = "before";
      ReplyWriter reply(out);
      std::vector<ReplyWriter::Part> parts;
      std::vector<std::tuple<std::uint64_t, std::uint64_t, std::size_t>> expected;
      for (std::size_t i = 0; i < size; ++i) {
        parts.push_back({number(), number(), reply.size(), 0});
        expected.emplace_back(parts.back().order, parts.back().second_order, i);
        reply.bulk_integer(static_cast<std::int64_t>(i));
      }
      reply.sort_parts(parts);
      std::ranges::sort(expected);
      std::string wanted = "before";
      ReplyWriter sorted(wanted);
      for (const auto& [order, second_order, i] : expected) {
        sorted.bulk_integer(static_cast<std::int64_t>(i));
      }
      CHECK(out == wanted);
    }
  }
}

TEST_CASE("a switch of the protocol holds for what is written after it") {
  std::string out;
  ReplyWriter reply(out);
  reply.nil();
  reply.set_protocol(Protocol::resp3);
  reply.nil();
  reply.set_protocol(Protocol::resp2);
  reply.nil();
  CHECK(out == "$-1\r\n_\r\n$-1\r\n");
}

}  // namespace
}  // namespace starling::resp
