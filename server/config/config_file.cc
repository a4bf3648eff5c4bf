#include "server/config/config_file.h"

#include <algorithm>
#include <optional>
#include <vector>

// The parser asserts that some wrong files do not occur, and then handles them all the same.
#define TOML_ASSERT(condition) static_assert(true)  // NOLINT(cppcoreguidelines-macro-usage)
#include <toml++/toml.h>

#include "common/text/nearest.h"
#include "server/config/text_file.h"

namespace starling {
namespace {

bool takes_list(const Flag& flag) { return flag.value.contains("[,"); }  // "ADDR[,ADDR]"

std::string unknown_key(const std::string& name) {
  std::vector<std::string> keys;
  for (const Flag& flag : flags()) {
    if (flag.kind != Flag::Kind::command_line) {
      keys.emplace_back(flag.name.substr(2));
    }
  }
  const std::string near = nearest(name, keys);
  return "there is no key '" + name + "'" +
         (near.empty() ? "; the keys are the flags of kvd without their dashes"
                       : "; did you mean " + near + "?");
}

// The value as a flag would have it. Nullopt if it has another type.
std::optional<std::string> flag_text(const Flag& flag, const toml::node& value) {
  if (flag.value.empty()) {
    const auto* truth = value.as_boolean();
    return truth == nullptr ? std::nullopt : std::optional(truth->get() ? "true" : "false");
  }
  if (const auto* text = value.as_string()) {
    return text->get();
  }
  if (const auto* number = value.as_integer()) {
    return std::to_string(number->get());
  }
  const auto* list = value.as_array();
  if (list == nullptr || !takes_list(flag)) {
    return std::nullopt;
  }
  std::string joined;
  for (const toml::node& element : *list) {
    const auto* text = element.as_string();
    if (text == nullptr) {
      return std::nullopt;
    }
    joined += (joined.empty() ? "" : ",") + text->get();
  }
  return joined;
}

// `join = []` means the same as a file without the key.
bool is_empty_join(const Flag& flag, const toml::node& value) {
  return takes_list(flag) && value.is_array() && value.as_array()->empty();
}

std::string wanted(const Flag& flag) {
  if (flag.value.empty()) {
    return "wants true or false";
  }
  if (!takes_list(flag)) {
    return "wants a text in quotes or a whole number";
  }
  return flag.value.starts_with("ADDR") ? "wants a list of addresses such as [\"db1.example:7002\"]"
                                        : "wants a list of texts in quotes";
}

}  // namespace

Expected<GivenValues> parse_config_text(std::string_view text, const std::string& path) {
  const auto at = [&](const toml::source_region& region) {
    return path + ", line " + std::to_string(region.begin.line) + ": ";
  };
  try {
    const toml::table table = toml::parse(text);
    GivenValues given;
    // The table is sorted by key, but people correct a file from the top.
    toml::source_index first_line = 0;
    std::string first_problem;
    for (const auto& [key, value] : table) {
      const auto complain = [&](const std::string& sentence) {
        if (first_problem.empty() || key.source().begin.line < first_line) {
          first_line = key.source().begin.line;
          first_problem = at(key.source()) + sentence;
        }
      };
      const std::string name(key.str());
      const auto flag = std::ranges::find(flags(), "--" + name, &Flag::name);
      if (flag == flags().end() || flag->kind == Flag::Kind::command_line) {
        complain(unknown_key(name));
      } else if (is_empty_join(*flag, value)) {
        continue;
      } else if (auto said = flag_text(*flag, value)) {
        given.emplace(flag->name, GivenValue{std::move(*said), at(key.source()) + name});
      } else {
        complain(name + " " + wanted(*flag));
      }
    }
    if (!first_problem.empty()) {
      return errors::invalid(first_problem);
    }
    return given;
  } catch (const toml::parse_error& error) {
    return errors::invalid(at(error.source()) +
                           "this is not TOML: " + std::string(error.description()));
  }
}

Expected<GivenValues> read_config_file(const std::string& path) {
  const auto text = read_text_file(path);
  if (!text) {
    return errors::prefixed("--config \"" + path + "\" ", text.error());
  }
  return parse_config_text(*text, path);
}

}  // namespace starling
