#include "server/resp/values/pop_options.h"

#include <cstdint>

#include "crdt/types/string.h"

namespace starling::resp {

std::optional<PopOptions> pop_options(const Call& call, std::size_t numkeys, std::string_view first,
                                      std::string_view last) {
  const auto keys = parse_integer(call[numkeys]);
  if (!keys || *keys < 1) {
    call.reply.error("ERR numkeys should be greater than 0");
    return std::nullopt;
  }
  const std::size_t first_key = numkeys + 1;
  if (static_cast<std::uint64_t>(*keys) >= call.size() - first_key) {
    call.syntax_error();
    return std::nullopt;
  }
  const std::size_t end = first_key + static_cast<std::size_t>(*keys);
  PopOptions options;
  options.from_first = is_word(call[end], first);
  if (!options.from_first && !is_word(call[end], last)) {
    call.syntax_error();
    return std::nullopt;
  }
  for (std::size_t i = first_key; i < end; ++i) {
    options.keys.push_back(call[i]);
  }
  for (std::size_t i = end + 1; i < call.size(); i += 2) {
    if (i > end + 1 || !is_word(call[i], "COUNT") || i + 1 == call.size()) {
      call.syntax_error();
      return std::nullopt;
    }
    const auto count = parse_integer(call[i + 1]);
    if (!count || *count < 1) {
      call.reply.error("ERR count should be greater than 0");
      return std::nullopt;
    }
    options.count = static_cast<std::size_t>(*count);
  }
  return options;
}

}  // namespace starling::resp
