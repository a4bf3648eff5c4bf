#include "server/resp/table/request_problems.h"

#include <algorithm>

#include "crdt/entry.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {

std::string quoted(std::string_view text, std::size_t max_size) {
  text = text.substr(0, max_size);
  return "'" + std::string(text.substr(0, text.find('\0'))) + "'";
}

std::string unknown_command(std::span<const std::string_view> args) {
  constexpr std::size_t max_size = 128;  // quotes and spaces included
  std::string text;
  for (std::size_t i = 1; i < args.size() && text.size() < max_size; ++i) {
    text += quoted(args[i], max_size - text.size()) + " ";
  }
  return "ERR unknown command " + quoted(args[0]) + ", with args beginning with: " + text;
}

std::optional<std::string> overlong_argument(std::span<const std::string_view> args,
                                             std::uint64_t limit) {
  const auto found =
      std::ranges::find_if(args, [&](std::string_view arg) { return arg.size() > limit; });
  if (found == args.end()) {
    return std::nullopt;
  }
  return "ERR an argument of " + std::to_string(found->size()) + " bytes is over the limit of " +
         std::to_string(limit);
}

std::optional<std::string> overlong_key(const CommandInfo& info,
                                        std::span<const std::string_view> args) {
  const auto is_long = [](std::string_view arg) { return arg.size() > max_key_size; };
  if (std::ranges::none_of(args, is_long)) {
    return std::nullopt;
  }
  const auto keys = key_positions(info, args);
  const auto found = std::ranges::find_if(keys, [&](std::size_t i) { return is_long(args[i]); });
  if (found == keys.end()) {
    return std::nullopt;
  }
  return "ERR the key has " + std::to_string(args[*found].size()) + " bytes; the limit is " +
         std::to_string(max_key_size);
}

}  // namespace starling::resp
