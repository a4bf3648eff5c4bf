// Finds the deadlines among the words of a change.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "client/kvctl/redis/words.h"

namespace starling::migration {

struct DeadlineWords {
  std::optional<std::size_t> deadline{};  // the place of a Unix time in ms
  std::vector<std::size_t> fields{};      // of a hash; none: the deadline is that of the key
  bool is_conditional = false;            // NX, XX, GT or LT decides for each field
  bool keeps_deadline = false;            // KEEPTTL
};

// Reads SET, PEXPIREAT, HSETEX, HPEXPIREAT and HPERSIST as `plain_changes` gives them. Servers pass
// all their deadlines on in these commands.
[[nodiscard]] inline DeadlineWords deadline_words(const Args& words) {
  const std::string_view command = words.front();
  DeadlineWords found;
  const bool begins_with_deadline = command == "PEXPIREAT" || command == "HPEXPIREAT";
  if (words.size() < 3 ||
      !(begins_with_deadline || command == "SET" || command == "HSETEX" || command == "HPERSIST")) {
    return found;
  }
  if (begins_with_deadline) {
    found.deadline = 2;
  }
  std::size_t i = begins_with_deadline || command == "SET" ? 3 : 2;
  for (; i < words.size() && !is_word(words[i], "FIELDS"); ++i) {
    if (is_word(words[i], "PXAT") && i + 1 < words.size()) {
      found.deadline = i + 1;
    }
    found.keeps_deadline = found.keeps_deadline || is_word(words[i], "KEEPTTL");
  }
  found.is_conditional = command == "HPEXPIREAT" && i > 3;
  for (i += 2; i < words.size(); i += command == "HSETEX" ? 2 : 1) {
    found.fields.push_back(i);
  }
  return found;
}

}  // namespace starling::migration
