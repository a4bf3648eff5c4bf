#include "client/kvctl/redis/replication/stream_trim.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace starling::migration {

std::optional<References> references_named(std::string_view word) {
  if (is_word(word, "KEEPREF")) {
    return References::keep;
  }
  if (is_word(word, "DELREF")) {
    return References::remove;
  }
  return is_word(word, "ACKED") ? std::optional(References::respect) : std::nullopt;
}

// A master passes `~` on as `=` with the exact result, and leaves the LIMIT standing. Only its
// replicas accept that.
std::optional<StreamTrim> parse_stream_trim(const Args& words) {
  StreamTrim trim;
  std::string limit;
  std::size_t i = 2;
  for (; i < words.size(); ++i) {
    const std::size_t left = words.size() - i - 1;
    if (const auto references = references_named(words[i])) {
      trim.references = *references;
    } else if (is_word(words[i], "NOMKSTREAM")) {
      trim.needs_stream = true;
    } else if (left > 0 && is_word(words[i], "IDMP", "IDMPAUTO")) {
      trim.has_producer = true;
      i += is_word(words[i], "IDMP") ? 2 : 1;
    } else if (left > 0 && is_word(words[i], "LIMIT")) {
      limit = words[++i];
    } else if (left > 0 && is_word(words[i], "MAXLEN", "MINID")) {
      trim.rule = {upper_case(words[i]), "="};
      if (left > 1 && is_word(words[i + 1], "=", "~")) {
        trim.rule.back() = words[++i];
      }
      trim.rule.push_back(words[++i]);
    } else {
      break;
    }
  }
  if (!limit.empty() && !trim.rule.empty() && trim.rule[1] == "~") {
    trim.rule.insert(trim.rule.end(), {"LIMIT", limit});
  }
  trim.id = i;
  const bool is_valid =
      words.front() == "XADD" ? i < words.size() : i == words.size() && !trim.rule.empty();
  return is_valid ? std::optional(std::move(trim)) : std::nullopt;
}

Args with_options(Args words, const StreamTrim& trim) {
  Args out{std::move(words[0]), std::move(words[1])};
  if (trim.needs_stream) {
    out.emplace_back("NOMKSTREAM");
  }
  if (trim.references != References::keep && !trim.rule.empty()) {
    out.emplace_back(trim.references == References::remove ? "DELREF" : "ACKED");
  }
  out.insert(out.end(), trim.rule.begin(), trim.rule.end());
  std::move(words.begin() + static_cast<std::ptrdiff_t>(trim.id), words.end(),
            std::back_inserter(out));
  return out;
}

}  // namespace starling::migration
