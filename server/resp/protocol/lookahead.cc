#include "server/resp/protocol/lookahead.h"

#include <cstddef>

#include "server/resp/protocol/short_line.h"

namespace starling::resp {

Ahead look_ahead(std::string_view bytes) {
  Ahead ahead;
  ShortLines in(bytes);
  for (; ahead.requests < lookahead; ++ahead.requests) {
    std::size_t words = 0;
    std::string_view name;
    replica::Replica::PrefetchHint asked;
    if (!in.number('*', words) || (words > 0 && !in.word(name)) ||
        (words > 1 && !in.word(asked.key))) {
      return ahead;
    }
    const char family = name.empty() ? '\0' : static_cast<char>(name.front() | 0x20);
    // Elements of lists and streams are found by position, not by name.
    const bool has_names = family != 'l' && family != 'r' && family != 'x';
    // Commands of sorted sets have a score before the element.
    const std::size_t element = !has_names ? 0 : family == 'z' ? words - 1 : 2;
    for (std::size_t i = 2; i < words; ++i) {
      std::string_view word;
      if (!in.word(word)) {
        return ahead;
      }
      if (i == element) {
        asked.element = word;
      }
    }
    const bool again = !has_names && !ahead.asked.empty() && ahead.asked.back().key == asked.key;
    if (words > 1 && !again) {
      ahead.asked.push_back(asked);
    }
  }
  ahead.rest = in.rest();
  return ahead;
}

}  // namespace starling::resp
