// The conditions of SET and DELEX on the present value of a key.
#pragma once

#include <optional>
#include <string_view>

#include "server/resp/call.h"

namespace starling::resp {

struct ValueTest {
  bool wants_equal = true;
  bool is_of_digest = false;
};

// IFEQ, IFNE, IFDEQ or IFDNE; nullopt for any other word.
[[nodiscard]] inline std::optional<ValueTest> value_test(std::string_view word) {
  if (is_word(word, "IFEQ") || is_word(word, "IFNE")) {
    return ValueTest{.wants_equal = is_word(word, "IFEQ")};
  }
  if (is_word(word, "IFDEQ") || is_word(word, "IFDNE")) {
    return ValueTest{.wants_equal = is_word(word, "IFDEQ"), .is_of_digest = true};
  }
  return std::nullopt;
}

}  // namespace starling::resp
