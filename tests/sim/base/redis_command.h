// Commands of the Redis port in the form of native ones, so that requests, answers and checkers are
// the same for both ports.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "wire/messages.h"

namespace starling::sim {

// No native command has this number. `args` are the words of the command with its name. `key` is
// the first key.
inline constexpr auto redis_code = static_cast<wire::CommandCode>(1000);

using Words = std::vector<std::string>;

// Runs the commands in ARGV one after another, as EXEC does. ARGV begins with their number. Before
// the words of each command stands the number of these.
inline constexpr const char* script_of_commands =
    "local replies, at = {}, 2 "
    "for i = 1, tonumber(ARGV[1]) do"
    " local last = at + tonumber(ARGV[at])"
    " replies[i] = redis.pcall(unpack(ARGV, at + 1, last))"
    " at = last + 1 "
    "end "
    "return replies";

// The index of the first key.
[[nodiscard]] inline std::size_t place_of_key(const Words& words) {
  return words.front() == "XREADGROUP" ? words.size() - 2
         : words.front() == "XGROUP"   ? 2
         : words.front() == "SCRIPT"   ? words.size()  // it has none
                                       : 1;
}
[[nodiscard]] inline wire::Command redis_command(Words words, std::uint8_t db = 0) {
  const std::size_t place = place_of_key(words);
  std::string key = words.size() > place ? words[place] : std::string();
  return {redis_code, db, std::move(key), std::move(words), 0};
}
// Splits a line such as "ZADD board GT 5 ann".
[[nodiscard]] inline wire::Command redis_command(std::string_view line, std::uint8_t db = 0) {
  Words words;
  while (!line.empty()) {
    const std::size_t end = std::min(line.find(' '), line.size());
    words.emplace_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return redis_command(std::move(words), db);
}

// The number of keys of a command that random schedules use.
[[nodiscard]] inline std::size_t keys_of_words(const Words& words) {
  const std::string& name = words.front();
  return name == "SUNION" || name == "SUNIONSTORE" || name == "PFCOUNT" || name == "PFMERGE"
             ? words.size() - 1
         : words.size() > place_of_key(words) ? 1
                                              : 0;
}

[[nodiscard]] inline bool is_redis(const wire::Command& command) {
  return command.code == redis_code;
}
// True if the request is for the Redis port. All its commands are for the same port.
[[nodiscard]] inline bool is_redis(const wire::Request& request) {
  return !request.commands.empty() && is_redis(request.commands.front());
}

}  // namespace starling::sim
