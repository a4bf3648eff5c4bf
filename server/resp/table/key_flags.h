// Describes the use of a command's keys in the words of Redis 7's key specifications: RO, RW, OW
// (overwrites) or RM (removes), then for example "access" or "insert".
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// Words with spaces between them, for example "RW access update". `others` is for the keys after
// the first one, and empty if all keys have the same flags.
struct KeyFlags {
  std::string_view first;
  std::string_view others;
};
// The command must take keys.
[[nodiscard]] KeyFlags key_flags(const CommandInfo& info);
// The flags of the key of SET and BITFIELD, which depend on their options. Nullopt for any other
// command.
[[nodiscard]] std::optional<std::string_view> key_flags_by_options(
    const CommandInfo& info, std::span<const std::string_view> args);

}  // namespace starling::resp
