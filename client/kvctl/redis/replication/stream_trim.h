// The options of XADD and XTRIM.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/kvctl/redis/words.h"

namespace starling::migration {

// How a removal treats the consumer groups that still refer to an entry (Redis 8.2).
enum class References : std::uint8_t {
  keep,     // KEEPREF: the entry goes, and stays pending
  remove,   // DELREF: the entry goes, and is pending no more
  respect,  // ACKED: the entry stays
};
[[nodiscard]] std::optional<References> references_named(std::string_view word);

struct StreamTrim {
  Args rule{};  // as Redis 7.0 takes it, such as MAXLEN = 100; empty: no entry is removed
  References references = References::keep;
  bool needs_stream = false;  // NOMKSTREAM
  bool has_producer = false;  // IDMP or IDMPAUTO
  std::size_t id = 0;         // the place of the new ID of XADD
};
// nullopt if the words are no valid XADD or XTRIM.
[[nodiscard]] std::optional<StreamTrim> parse_stream_trim(const Args& words);
// The same command with these options.
[[nodiscard]] Args with_options(Args words, const StreamTrim& trim);

}  // namespace starling::migration
