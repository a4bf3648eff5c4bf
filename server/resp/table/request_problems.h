// Errors of requests that name no command, and keys that are too long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// Quotes bytes of a client for an error text. Like Redis, it cuts them at a length and at the first
// NUL.
[[nodiscard]] std::string quoted(std::string_view text, std::size_t max_size = 128);

// Redis's error text for a command that does not exist.
[[nodiscard]] std::string unknown_command(std::span<const std::string_view> args);

// The error text if an argument exceeds the limit. The parser checks requests of clients; this is
// for the commands of scripts.
[[nodiscard]] std::optional<std::string> overlong_argument(std::span<const std::string_view> args,
                                                           std::uint64_t limit);

// The error text if a key exceeds the limit. Peers could not accept such a key.
[[nodiscard]] std::optional<std::string> overlong_key(const CommandInfo& info,
                                                      std::span<const std::string_view> args);

// Redis's answer to a command that adds data, if no key can be evicted. Clients match its text.
inline constexpr std::string_view oom_error =
    "OOM command not allowed when used memory > 'maxmemory'.";

}  // namespace starling::resp
