// The keys and databases that an import takes, and whether two imports may meet.
#include "client/kvctl/migrate/load/selection.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

TEST_CASE("a pattern chooses the keys that SCAN gives") {
  const auto wants = [](const char* pattern, const std::string& key) {
    return Selection(pattern, {}).wants(0, key);
  };
  CHECK(wants("", "any"));
  CHECK(wants("user:*", "user:1/x"));
  CHECK(wants("a?b", std::string("a\0b", 3)));
  CHECK_FALSE(wants("a\1b", std::string("a\0b", 3)));
  // The patterns of a shell differ here.
  CHECK(wants("[!a]", "a"));
  CHECK_FALSE(wants("[!a]", "b"));
  CHECK(wants("[c-a]", "b"));
  CHECK(wants("a\\", "a\\"));
  CHECK_FALSE(wants("[[:digit:]]", "1"));
}

TEST_CASE("imports overlap if they may write the same key of the same database here") {
  const auto overlap = [](const char* first, const char* second) {
    return Selection::of_name(first).overlaps(Selection::of_name(second));
  };
  CHECK(overlap(" ", "user:* "));
  CHECK(overlap(" ", " 20:3"));
  CHECK(overlap(" 1:0", " 2:0,3:1"));
  CHECK_FALSE(overlap(" 1:1", " 2:2"));
  CHECK_FALSE(overlap(" ", " 0:20"));
  CHECK_FALSE(overlap("a b:* ", "a c:* "));
}

TEST_CASE("equal selections have one name") {
  CHECK(Selection("*", {}).name() == Selection().name());
  CHECK(Selection::of_name("a b* 4:1,3:0").name() == "a b* 3:0,4:1");
}

}  // namespace
}  // namespace starling::cli
