// Finds the keys among the arguments of a request.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// The indexes of the keys in `args`, in order. nullopt if the arguments do not tell, for example
// because a count of keys is no number or is larger than the number of arguments behind it. The
// caller has checked the arity.
[[nodiscard]] std::optional<std::vector<std::size_t>> keys_of(
    const CommandInfo& info, std::span<const std::string_view> args);

// Like keys_of, but empty if the arguments do not tell.
[[nodiscard]] inline std::vector<std::size_t> key_positions(
    const CommandInfo& info, std::span<const std::string_view> args) {
  return keys_of(info, args).value_or(std::vector<std::size_t>{});
}

// The index of the argument that counts the keys, as in ZUNION; 0 if the command has none.
[[nodiscard]] std::size_t key_count_place(const CommandInfo& info);

// The distance between these keys. In MSETEX a value follows each.
[[nodiscard]] inline std::size_t counted_key_step(const CommandInfo& info) {
  return info.name == "msetex" ? 2 : 1;
}

// True if an option can name the key for the result: STORE key, STOREDIST key.
[[nodiscard]] inline bool names_stored_keys(const CommandInfo& info) {
  return info.arguments.ends_with("[STORE key|STOREDIST key]");
}

// A pattern of SORT, from which each element makes a key to read. "user_*->name" is
// {begin "user_", end "", field "name"}.
struct KeyPattern {
  std::string_view begin;  // the key before the `*`, and behind it
  std::string_view end;
  std::string_view field;  // of a hash; empty if the key is a string
};
// nullopt if the pattern has no `*`.
[[nodiscard]] std::optional<KeyPattern> key_pattern(std::string_view word);
// The patterns in SORT's options BY and GET.
[[nodiscard]] std::vector<KeyPattern> patterns_of_keys(const CommandInfo& info,
                                                       std::span<const std::string_view> args);

// True for SORT: its patterns and the elements of its source determine which keys it reads.
[[nodiscard]] inline bool names_keys_by_patterns(const CommandInfo& info) {
  return info.name.starts_with("sort");
}

// XREAD and XREADGROUP name their keys behind the word STREAMS, and an ID for each behind the keys.
// Returns the first index at which that word may be; 0 for other commands.
[[nodiscard]] inline std::size_t streams_word_from(const CommandInfo& info) {
  return info.name == "xread" ? 1 : info.name == "xreadgroup" ? 4 : 0;
}

[[nodiscard]] inline bool takes_keys(const CommandInfo& info) {
  return info.first_key > 0 || key_count_place(info) > 0 || streams_word_from(info) > 0;
}

}  // namespace starling::resp
