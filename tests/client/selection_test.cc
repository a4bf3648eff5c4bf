// The keys and databases that an import takes, and whether two imports may meet.
#include "client/transfer/selection.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "client/migration/glob.h"

namespace starling::cli {
namespace {

// All texts of up to `most` of these parts.
std::vector<std::string> texts_of(const std::vector<std::string>& parts, int most) {
  std::vector<std::string> texts{""};
  for (std::size_t begin = 0; most > 0; --most) {
    for (const std::size_t end = texts.size(); begin < end; ++begin) {
      for (const std::string& part : parts) {
        texts.push_back(texts[begin] + part);
      }
    }
  }
  return texts;
}

TEST_CASE("two patterns have a common key exactly if a search over all short keys finds one") {
  const auto keys = texts_of({"a", "b"}, 4);
  const auto patterns = texts_of({"a", "b", "*", "?"}, 3);
  for (const std::string& first : patterns) {
    for (const std::string& second : patterns) {
      bool is_found = false;
      for (const std::string& key : keys) {
        is_found = is_found || (migration::matches(first, key) && migration::matches(second, key));
      }
      CAPTURE(first);
      CAPTURE(second);
      REQUIRE(migration::have_common_key(first, second) == is_found);
    }
  }
  CHECK_FALSE(migration::have_common_key("[a-m]*", "[n-z]*"));
  CHECK(migration::have_common_key("[a-n]*", "[n-z]*"));
  CHECK_FALSE(migration::have_common_key("\\*", "a"));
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
