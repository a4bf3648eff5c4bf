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

[[nodiscard]] inline bool takes_keys(const CommandInfo& info) {
  return info.keys.first > 0 || info.keys.search != KeySearch::none;
}

// The index of the argument that counts the keys, as in ZUNION; 0 if the command has none.
[[nodiscard]] inline std::size_t key_count_place(const CommandInfo& info) {
  const KeySpec& keys = info.keys;
  return keys.search == KeySearch::counted || keys.search == KeySearch::counted_pairs
             ? keys.search_from
             : 0;
}

// The distance between these keys.
[[nodiscard]] inline std::size_t counted_key_step(const CommandInfo& info) {
  return info.keys.search == KeySearch::counted_pairs ? 2 : 1;
}

// The flags of the key at `place` in the request, as in KeySpec.
[[nodiscard]] std::string_view key_flags(const CommandInfo& info, Args args, std::size_t place);

// The index of the timeout in a request that may block; 0 in any other.
[[nodiscard]] std::size_t timeout_position(const CommandInfo& info, Args args);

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

}  // namespace starling::resp
