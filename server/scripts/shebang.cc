#include "server/scripts/shebang.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <vector>

#include "server/resp/protocol/inline_arguments.h"
#include "server/scripts/registration.h"

namespace starling::scripts {
namespace {

std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  while (true) {
    const std::size_t end = std::min(text.find_first_of(separators), text.size());
    parts.push_back(text.substr(0, end));
    if (end == text.size()) {
      return parts;
    }
    text.remove_prefix(end + 1);
  }
}

}  // namespace

Expected<ScriptHead> script_head(std::string_view script) {
  ScriptHead head;
  if (!script.starts_with("#!")) {
    return head;
  }
  head.declares = true;
  head.size = script.find('\n');
  if (head.size == std::string_view::npos) {
    return errors::invalid("Invalid script shebang");
  }
  std::deque<std::string> words;
  if (!resp::split_arguments(script.substr(0, head.size), words)) {
    return errors::invalid("Invalid engine in script shebang");
  }
  if (words.front() != "#!lua") {
    return errors::invalid("Unexpected engine in script shebang: " + words.front());
  }
  constexpr std::string_view flags = "flags=";
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (!words[i].starts_with(flags)) {
      return errors::invalid("Unknown lua shebang option: " + words[i]);
    }
    words[i].erase(0, flags.size());
    if (words[i].empty()) {
      continue;
    }
    for (const std::string_view name : split(words[i], ",")) {
      const auto* const known = std::ranges::find(script_flag_names, name, &ScriptFlagName::name);
      if (known == script_flag_names.end()) {
        return errors::invalid("Unexpected flag in script shebang: " + std::string(name));
      }
      head.flags |= known->flag;
    }
  }
  return head;
}

Expected<std::string> library_name(std::string_view code) {
  if (!code.starts_with("#!")) {
    return errors::invalid("Missing library metadata");
  }
  const std::size_t end = code.find('\n');
  std::deque<std::string> words;
  if (end == std::string_view::npos || !resp::split_arguments(code.substr(0, end), words)) {
    return errors::invalid("Invalid library metadata");
  }
  std::optional<std::string> name;
  for (std::size_t i = 1; i < words.size(); ++i) {
    constexpr std::string_view option = "name=";
    if (!is_same_word(words[i].substr(0, option.size()), option)) {
      return errors::invalid("Invalid metadata value given: " + words[i]);
    }
    if (name) {
      return errors::invalid("Invalid metadata value, name argument was given multiple times");
    }
    name = words[i].substr(option.size());
  }
  if (!name) {
    return errors::invalid("Library name was not given");
  }
  if (!is_library_name(*name)) {
    return errors::invalid(not_a_library_name);
  }
  const std::string engine = words.front().substr(2);
  if (!is_same_word(engine, "lua")) {
    return errors::unknown("Engine '" + engine + "' not found");
  }
  return *name;
}

}  // namespace starling::scripts
