#include "crdt/short_string.h"

#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

// Texts of each size around the room of each kind of short string. Each size has texts that differ
// in a single byte, at any place. The bytes include those with which a ShortString fills and marks.
std::vector<std::string> similar_texts() {
  std::vector<std::string> texts;
  for (const std::size_t size : {0U, 1U, 7U, 8U, 9U, 15U, 16U, 29U, 30U, 31U, 32U, 34U, 35U, 40U}) {
    texts.emplace_back(size, '\0');
    for (std::size_t place = 0; place < size; ++place) {
      texts.emplace_back(size, '\0').at(place) = '\xFF';
    }
  }
  return texts;
}

}  // namespace

TEST_CASE_TEMPLATE("short strings compare as their texts do", Text, KeyText, Subkey, Payload) {
  const std::vector<std::string> texts = similar_texts();
  const std::vector<Text> shorts(texts.begin(), texts.end());
  for (std::size_t i = 0; i < texts.size(); ++i) {
    REQUIRE(shorts[i].view() == texts[i]);
    for (std::size_t j = 0; j < texts.size(); ++j) {
      REQUIRE((shorts[i] == Text(texts[j])) == (i == j));
      REQUIRE((shorts[i] < shorts[j]) == (texts[i] < texts[j]));
    }
  }
}

TEST_CASE_TEMPLATE("a copy or a move replaces a short or long text by any other", Text, KeyText,
                   Subkey, Payload) {
  const std::vector<std::string> texts{"", "short", std::string(30, 'a'), std::string(100, 'b')};
  for (const std::string& before : texts) {
    for (const std::string& text : texts) {
      Text copy = before;
      Text moved = before;
      {
        Text source = text;
        copy = source;
        moved = std::move(source);
      }
      CHECK(copy == Text(text));
      CHECK(moved == Text(text));
      CHECK(Text(std::move(copy)).view() == text);
    }
  }
}

TEST_CASE("padding adds zero bytes and cuts nothing") {
  for (const std::size_t size : {0U, 3U, 15U, 16U, 40U}) {
    for (const std::size_t min : {0U, 3U, 15U, 16U, 40U}) {
      const std::string text(size, 'x');
      const std::string zeros(min > size ? min - size : 0, '\0');
      CHECK(Payload::with_padding(text, min) == Payload(text + zeros));
    }
  }
}

TEST_CASE("a short string may be assigned a part of itself") {
  for (const std::size_t size : {10U, 35U, 100U}) {
    Subkey text = "x" + std::string(size - 1, 'y');
    text = text.view().substr(1);
    CHECK(text.view() == std::string(size - 1, 'y'));
  }
}

}  // namespace starling::test
