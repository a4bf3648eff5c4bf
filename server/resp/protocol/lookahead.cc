#include "server/resp/protocol/lookahead.h"

#include <cstddef>

#include "server/resp/protocol/arguments.h"
#include "server/resp/protocol/short_line.h"

namespace starling::resp {
namespace {

// The places of two words in a request. 0: it has no such word.
struct HintPlaces {
  std::size_t key = 1;
  std::size_t element = 0;
};

// Goes by the first letters, because the command table would cost more than a wrong guess.
HintPlaces guess_hint_places(std::string_view name, std::size_t words) {
  switch (name.empty() ? 0 : name.front() | 0x20) {
    case 'e':  // EVALSHA sha 1 key
      return {.key = is_word(name.substr(0, 4), "EVAL") ? 3U : 1U};
    case 'f':  // FCALL function 1 key
      return {.key = 3};
    case 'l':  // elements of lists and streams are found by position, not by name
    case 'r':
    case 'x':
      return {};
    case 's':
      return {.element = is_word(name.substr(0, 3), "SET") ? 0U : 2U};
    case 'z':  // ZADD key score member
      return {.element = words > 2 ? words - 1 : 0};
    default:
      return {.element = 2};
  }
}

}  // namespace

Ahead look_ahead(std::string_view bytes, std::size_t max) {
  Ahead ahead;
  ShortLines in(bytes);
  for (; ahead.requests < max; ++ahead.requests) {
    std::size_t words = 0;
    std::string_view word;
    if (!in.number('*', words) || (words > 0 && !in.word(word))) {
      return ahead;
    }
    const HintPlaces places = guess_hint_places(word, words);
    replica::Replica::PrefetchHint asked;
    for (std::size_t i = 1; i < words; ++i) {
      if (!in.word(word)) {
        return ahead;
      }
      if (i == places.key) {
        asked.key = word;
      } else if (i == places.element) {
        asked.element = word;
      }
    }
    const bool again =
        places.element == 0 && !ahead.asked.empty() && ahead.asked.back().key == asked.key;
    if (words > places.key && !again) {
      ahead.asked.push_back(asked);
    }
  }
  ahead.rest = in.rest();
  return ahead;
}

}  // namespace starling::resp
