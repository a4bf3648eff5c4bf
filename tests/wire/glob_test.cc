#include "common/text/glob.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling {
namespace {

bool matches(std::string_view pattern, std::string_view text) {
  return Glob(pattern).matches(text);
}

// The definition of a pattern as a slow recursive function. It only knows stars, question marks and
// letters.
bool by_definition(std::string_view pattern, std::string_view text) {
  if (pattern.empty() || text.empty()) {
    return text.empty() && pattern.find_first_not_of('*') == std::string_view::npos;
  }
  if (pattern[0] == '*') {
    return by_definition(pattern.substr(1), text) || by_definition(pattern, text.substr(1));
  }
  return (pattern[0] == '?' || pattern[0] == text[0]) &&
         by_definition(pattern.substr(1), text.substr(1));
}

// All texts of up to `max` of these parts.
std::vector<std::string> texts_of(const std::vector<std::string>& parts, int max) {
  std::vector<std::string> texts{""};
  for (std::size_t begin = 0; max > 0; --max) {
    for (const std::size_t end = texts.size(); begin < end; ++begin) {
      for (const std::string& part : parts) {
        texts.push_back(texts[begin] + part);
      }
    }
  }
  return texts;
}

TEST_CASE("patterns match as in Redis") {
  CHECK(matches("hello", "hello"));
  CHECK_FALSE(matches("hello", "hell"));
  CHECK_FALSE(matches("hell", "hello"));
  CHECK(matches("h?llo", "hallo"));
  CHECK_FALSE(matches("h?llo", "hllo"));
  CHECK(matches("h*llo", "hllo"));
  CHECK(matches("h*llo", "heeeello"));
  CHECK(matches("*", "anything"));
  CHECK(matches("a*", "a"));
  CHECK(matches("**a**", "bab"));
  CHECK(matches("*a*b", "xaxbxb"));
  CHECK_FALSE(matches("*a*b", "xbxa"));
  CHECK(matches("h[ae]llo", "hello"));
  CHECK_FALSE(matches("h[ae]llo", "hillo"));
  CHECK(matches("h[^e]llo", "hallo"));
  CHECK_FALSE(matches("h[^e]llo", "hello"));
  CHECK(matches("h[a-c]llo", "hbllo"));
  CHECK(matches("h[c-a]llo", "hbllo"));  // the ends of a range may be swapped
  CHECK_FALSE(matches("h[a-c]llo", "hdllo"));
  CHECK(matches("a\\*b", "a*b"));
  CHECK_FALSE(matches("a\\*b", "axb"));
  CHECK(matches("[\\]]", "]"));
  CHECK(matches(std::string_view("a\0?", 3), std::string_view("a\0\n", 3)));
}

TEST_CASE("the corners of patterns are Redis's, too") {
  CHECK(matches("*", ""));  // Redis takes it for no pattern at all
  CHECK_FALSE(matches("**", ""));
  CHECK(matches("", ""));
  CHECK_FALSE(matches("", "a"));
  CHECK_FALSE(matches("[]", "a"));
  CHECK_FALSE(matches("[", "a"));
  CHECK(matches("[^", "a"));
  CHECK(matches("[ab", "b"));
  CHECK(matches("a\\", "a\\"));
  CHECK(matches("[\\", "\\"));
  CHECK(matches("[a-]x", "^"));  // the range reaches to the bracket, so the class has no end
  CHECK_FALSE(matches("[a-]x", "ax"));
}

TEST_CASE("a pattern that covers another one matches all of its texts") {
  const auto patterns = texts_of({"a", "b", "*", "?", "[ab]", "[^a]", "\\*"}, 3);
  const auto texts = texts_of({"a", "b", "*"}, 3);
  const std::vector<Glob> globs(patterns.begin(), patterns.end());
  for (std::size_t wide = 0; wide < globs.size(); ++wide) {
    CHECK(globs[wide].covers(globs[wide]));
    for (std::size_t narrow = 0; narrow < globs.size(); ++narrow) {
      const auto is_lost = [&](const std::string& text) {
        return globs[narrow].matches(text) && !globs[wide].matches(text);
      };
      if (globs[wide].covers(globs[narrow]) && std::ranges::any_of(texts, is_lost)) {
        FAIL(patterns[wide], " does not cover ", patterns[narrow]);
      }
    }
  }
  CHECK(Glob("a*").covers(Glob("a[bc]?*")));
}

TEST_CASE("two patterns overlap exactly if a search over all short texts finds one") {
  const auto texts = texts_of({"a", "b"}, 4);
  auto patterns = texts_of({"a", "b", "*", "?"}, 3);
  patterns.erase(patterns.begin());  // the empty one, whose text `**` lacks
  for (const std::string& first : patterns) {
    for (const std::string& second : patterns) {
      const auto fits_both = [&](const std::string& text) {
        return matches(first, text) && matches(second, text);
      };
      CAPTURE(first);
      CAPTURE(second);
      REQUIRE(Glob(first).overlaps(Glob(second)) == std::ranges::any_of(texts, fits_both));
    }
  }
  CHECK_FALSE(Glob("[a-m]*").overlaps(Glob("[n-z]*")));
  CHECK(Glob("[a-n]*").overlaps(Glob("[n-z]*")));
  CHECK_FALSE(Glob("\\*").overlaps(Glob("a")));
}

TEST_CASE("every short pattern of stars, marks and letters matches what the definition says") {
  std::mt19937 random(7);
  const auto word = [&](std::string_view letters, std::size_t max) {
    std::string text;
    for (auto left = random() % (max + 1); left > 0; --left) {
      text += letters[random() % letters.size()];
    }
    return text;
  };
  for (int i = 0; i < 100'000; ++i) {
    const std::string pattern = word("ab?**", 8);
    // Not empty, because Redis treats an empty text differently.
    const std::string text = "a" + word("ab", 9);
    CAPTURE(pattern);
    CAPTURE(text);
    REQUIRE(matches(pattern, text) == by_definition(pattern, text));
  }
}

// CVE-2022-36021, CVE-2024-31228: patterns that took exponential time, or the stack.
TEST_CASE("no pattern takes long") {
  std::string stars;
  while (stars.size() < max_pattern_bytes - 1) {
    stars += "a*";
  }
  for (const std::string& pattern :
       {stars + "b", std::string(max_pattern_bytes, '['), std::string(max_pattern_bytes, '?'),
        std::string(max_pattern_bytes, '\\'),
        "*" + std::string(max_pattern_bytes - 2, 'a') + "b"}) {
    const std::string text(10'000, 'a');
    const auto start = std::chrono::steady_clock::now();
    CHECK_FALSE(matches(pattern, text));
    // Backtracking would take years. The limit is high because a sanitizer build on a busy machine
    // is slow.
    CHECK(std::chrono::steady_clock::now() - start < std::chrono::seconds(5));
  }
}

}  // namespace
}  // namespace starling
