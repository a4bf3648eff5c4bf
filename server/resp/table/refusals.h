// Commands of Redis that this server does not have, and what to do instead.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace starling::resp {

// The error for a request whose command or subcommand is not in the command table; nullopt if Redis
// does not have it either.
[[nodiscard]] std::optional<std::string> refusal_of(std::span<const std::string_view> args);

// True for the name of such a command as the rules of users spell it: "psync", "cluster|meet".
[[nodiscard]] bool is_refused_command(std::string_view name);
// True for a category of Redis 8 that has only such commands: "json".
[[nodiscard]] bool is_refused_category(std::string_view name);

// The error for the first of `words` that only a later Redis or Valkey has as an option of this
// command. Ask only about words that the command does not understand.
[[nodiscard]] std::optional<std::string> refusal_of_option(std::string_view command,
                                                           std::span<const std::string_view> words);

}  // namespace starling::resp
