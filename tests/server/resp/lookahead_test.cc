#include "server/resp/protocol/lookahead.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::resp {
namespace {

std::vector<std::string> keys_ahead(std::string_view bytes) {
  std::vector<std::string> keys;
  for (const auto& hint : look_ahead(bytes).asked) {
    keys.emplace_back(hint.key);
  }
  return keys;
}

TEST_CASE("the keys of a pipeline are seen ahead, in their order") {
  const std::string get = "*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
  const std::string set = "*3\r\n$3\r\nSET\r\n$2\r\nbb\r\n$5\r\nv\r\nal\r\n";
  const std::string ping = "*1\r\n$4\r\nPING\r\n";
  CHECK(keys_ahead(get + set + ping + get) == std::vector<std::string>{"a", "bb", "a"});
  CHECK(look_ahead(get + set + ping + get).requests == 4);
}

TEST_CASE("the element that a command works on is guessed by its place") {
  const auto element = [](std::string_view bytes) {
    return std::string(look_ahead(bytes).asked.front().element);
  };
  CHECK(element("*3\r\n$4\r\nSADD\r\n$1\r\ns\r\n$1\r\ne\r\n") == "e");
  CHECK(element("*4\r\n$4\r\nHSET\r\n$1\r\nh\r\n$1\r\nf\r\n$1\r\nv\r\n") == "f");
  CHECK(element("*4\r\n$4\r\nzadd\r\n$1\r\nz\r\n$1\r\n1\r\n$1\r\nm\r\n") == "m");
  CHECK(element("*2\r\n$3\r\nGET\r\n$1\r\na\r\n").empty());
}

TEST_CASE("a list has no names to search for, so one look at it is enough") {
  const std::string push = "*3\r\n$5\r\nLPUSH\r\n$1\r\nl\r\n$1\r\ne\r\n";
  const std::string pop = "*2\r\n$4\r\nrpop\r\n$1\r\nl\r\n";
  const std::string get = "*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
  CHECK(look_ahead(push).asked.front().element.empty());
  CHECK(look_ahead("*3\r\n$4\r\nXDEL\r\n$1\r\nx\r\n$1\r\n1\r\n").asked.front().element.empty());
  CHECK(keys_ahead(push + pop + push + get + pop) == std::vector<std::string>{"l", "a", "l"});
  CHECK(look_ahead(push + pop + push + get + pop).requests == 5);
}

TEST_CASE("the key of a script stands behind the number of keys") {
  const std::string rest = "$3\r\nsha\r\n$1\r\n1\r\n$3\r\nkey\r\n";
  for (const char* name : {"$4\r\neval\r\n", "$7\r\nEVALSHA\r\n", "$5\r\nFCALL\r\n"}) {
    CHECK(keys_ahead("*4\r\n" + (name + rest)) == std::vector<std::string>{"key"});
  }
  CHECK(keys_ahead("*4\r\n$6\r\nEXISTS\r\n" + rest) == std::vector<std::string>{"sha"});
  CHECK(keys_ahead("*3\r\n$4\r\nEVAL\r\n$8\r\nreturn 1\r\n$1\r\n0\r\n").empty());
}

TEST_CASE("the value of a SET is not hashed as an element") {
  CHECK(look_ahead("*3\r\n$3\r\nset\r\n$1\r\nk\r\n$1\r\nv\r\n").asked.front().element.empty());
}

TEST_CASE("not more requests are looked at than fit") {
  std::string many;
  for (int i = 0; i < 100; ++i) {
    many += "*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
  }
  CHECK(look_ahead(many).requests == lookahead);
}

TEST_CASE("the lookahead ends at a request that is incomplete or no array of bulk strings") {
  const std::string get = "*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
  for (std::size_t cut = 0; cut < get.size(); ++cut) {
    CHECK(look_ahead(get + get.substr(0, cut)).requests == 1);
  }
  for (const std::string_view odd :
       {"GET a\r\n", "*-1\r\n", "*\r\n", "*2x\r\n", "*2\r\n:3\r\n", "*2\r\n$-1\r\n",
        "*99999999999999999999\r\n", "*2\r\n$99999999\r\nx", "*2\r\n$3\r\nGET\r\n$1\r\na",
        "\r\n"}) {
    CAPTURE(odd);
    CHECK(look_ahead(odd).requests == 0);
    CHECK(look_ahead(get + std::string(odd)).requests == 1);
  }
}

}  // namespace
}  // namespace starling::resp
