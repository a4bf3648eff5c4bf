#include "server/resp/table/command_keys.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <numeric>
#include <utility>

#include "server/resp/table/sort_options.h"

namespace starling::resp {

namespace {

// Reads the number of keys as leniently as Redis does here. The command itself refuses invalid
// numbers later.
std::int64_t leading_number(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (text.starts_with('+')) {
    text.remove_prefix(1);
  }
  std::int64_t number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  return read.ec == std::errc{} ? number : 0;
}

// These functions read the options as their commands do, because permissions and locks hold only
// for the keys that they find. The argument of an option is no option, even if it is spelled like
// one.

// GEORADIUS … STORE key, STOREDIST key: the last of both counts.
void add_stored_key(const CommandInfo& info, std::span<const std::string_view> args,
                    std::vector<std::size_t>& places) {
  std::size_t target = 0;
  for (std::size_t i = info.keys.search_from; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "STORE") || is_word(args[i], "STOREDIST")) {
      target = ++i;
    }
  }
  if (target > 0) {
    places.push_back(target);
  }
}

// SORT … STORE destination: the last STORE counts.
void add_sorted_target(std::span<const std::string_view> args, std::vector<std::size_t>& places) {
  std::size_t target = 0;
  for (const SortOption& option : sort_options(args)) {
    if (option.name == SortOption::Name::store) {
      target = option.argument;
    }
  }
  if (target > 0) {
    places.push_back(target);
  }
}

// XREAD … STREAMS key key ID ID. nullopt if the word is missing.
std::optional<std::vector<std::size_t>> keys_of_streams(std::span<const std::string_view> args) {
  std::size_t from = 1;
  while (from < args.size() && !is_word(args[from], "STREAMS")) {
    from += is_word(args[from], "GROUP") ? 3 : 1;  // the other arguments are numbers
  }
  if (from + 2 >= args.size()) {
    return std::nullopt;
  }
  std::vector<std::size_t> places((args.size() - from - 1) / 2);
  std::iota(places.begin(), places.end(), from + 1);
  return places;
}

}  // namespace

std::optional<KeyPattern> key_pattern(std::string_view word) {
  const std::size_t star = word.find('*');
  if (star == std::string_view::npos) {
    return std::nullopt;
  }
  constexpr std::string_view arrow = "->";
  const std::size_t at = word.find(arrow, star + 1);
  const bool has_field = at != std::string_view::npos && at + arrow.size() < word.size();
  const std::string_view name = has_field ? word.substr(0, at) : word;
  return KeyPattern{name.substr(0, star), name.substr(star + 1),
                    has_field ? word.substr(at + arrow.size()) : std::string_view()};
}

std::vector<KeyPattern> patterns_of_keys(const CommandInfo& info,
                                         std::span<const std::string_view> args) {
  std::vector<KeyPattern> patterns;
  if (info.keys.search != KeySearch::sort_options) {
    return patterns;
  }
  for (const SortOption& option : sort_options(args)) {
    if (option.name == SortOption::Name::by || option.name == SortOption::Name::get) {
      if (const auto pattern = key_pattern(args[option.argument])) {
        patterns.push_back(*pattern);
      }
    }
  }
  return patterns;
}

std::string_view key_flags(const CommandInfo& info, Args args, std::size_t place) {
  const KeySpec& keys = info.keys;
  if (keys.flags_by_options != nullptr) {
    return keys.flags_by_options(args);
  }
  return keys.other_flags.empty() || std::cmp_equal(place, keys.first) ? keys.flags
                                                                       : keys.other_flags;
}

std::size_t timeout_position(const CommandInfo& info, Args args) {
  if (!info.has(flag::blocking)) {
    return 0;
  }
  if (info.keys.search != KeySearch::streams) {
    return info.keys.search == KeySearch::counted ? 1 : args.size() - 1;
  }
  std::size_t position = 0;
  for (std::size_t i = 1; i + 1 < args.size() && !is_word(args[i], "STREAMS"); ++i) {
    position = is_word(args[i], "BLOCK") ? i + 1 : position;
    i += is_word(args[i], "GROUP") ? 2 : 0;
  }
  return position;
}

std::optional<std::vector<std::size_t>> keys_of(const CommandInfo& info,
                                                std::span<const std::string_view> args) {
  if (info.keys.search == KeySearch::streams) {
    return keys_of_streams(args);
  }
  std::vector<std::size_t> places;
  const auto words = static_cast<std::ptrdiff_t>(args.size());
  if (info.keys.first > 0) {
    const std::ptrdiff_t last = info.keys.last < 0 ? words + info.keys.last : info.keys.last;
    for (std::ptrdiff_t i = info.keys.first; i <= last; i += info.keys.step) {
      if (i >= words) {
        return std::nullopt;
      }
      places.push_back(static_cast<std::size_t>(i));
    }
  }
  if (info.keys.search == KeySearch::store_option) {
    add_stored_key(info, args, places);
  } else if (info.keys.search == KeySearch::sort_options && info.has(flag::write)) {
    add_sorted_target(args, places);
  }
  if (const std::size_t place = key_count_place(info); place > 0) {
    const std::int64_t count = place < args.size() ? leading_number(args[place]) : 0;
    const std::size_t step = counted_key_step(info);
    const auto left =
        (words - 1 - static_cast<std::ptrdiff_t>(place)) / static_cast<std::ptrdiff_t>(step);
    const bool may_be_none = info.has(flag::no_mandatory_keys);
    if (count < (may_be_none ? 0 : 1) || count > left) {
      return std::nullopt;
    }
    for (std::ptrdiff_t i = 0; i < count; ++i) {
      places.push_back(place + 1 + static_cast<std::size_t>(i) * step);
    }
  }
  return places;
}

}  // namespace starling::resp
