#include "server/config/config_rewrite.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <vector>

#include "common/text/editor_text.h"
#include "server/config/config_file.h"
#include "server/config/text_file.h"

namespace starling {
namespace {

std::string_view trimmed(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r");
  return first == std::string_view::npos
             ? std::string_view()
             : text.substr(first, text.find_last_not_of(" \t\r") + 1 - first);
}

// The key of a line such as `max-clients = 500  # why`; empty if it has none.
std::string_view key_of(std::string_view line) {
  const std::size_t equals = line.find('=');
  if (equals == std::string_view::npos || line.find('#') < equals) {
    return {};
  }
  std::string_view key = trimmed(line.substr(0, equals));
  if (key.size() >= 2 && (key.front() == '"' || key.front() == '\'') && key.back() == key.front()) {
    key = key.substr(1, key.size() - 2);
  }
  return key;
}

// The comment behind the value, with the spaces before it.
std::string_view comment_of(std::string_view line) {
  char quote = 0;
  for (std::size_t i = line.find('='); i < line.size(); ++i) {
    if (quote != 0) {
      quote = line[i] == quote ? '\0' : quote;
    } else if (line[i] == '"' || line[i] == '\'') {
      quote = line[i];
    } else if (line[i] == '#') {
      const std::size_t end = line.find_last_not_of(" \t", i - 1) + 1;
      return line.substr(end);
    }
  }
  return {};
}

std::string setting(std::string_view name, const std::string& value) {
  const bool is_number = !value.empty() && value.find_first_not_of("0123456789") == value.npos &&
                         (value.size() == 1 || value.front() != '0');
  return std::string(name) + " = " + (is_number ? value : '"' + value + '"');
}

std::vector<std::string> bare_lines(std::string_view text) {
  std::vector<std::string> lines;
  std::istringstream in{std::string(text)};
  for (std::string line; std::getline(in, line);) {
    lines.emplace_back(bare_line(line));
  }
  return lines;
}

void put_setting(std::vector<std::string>& lines, std::string_view name, const std::string& value) {
  const std::string line = setting(name, value);
  const auto there = std::ranges::find(lines, name, key_of);
  if (there != lines.end()) {
    *there = line + std::string(comment_of(*there));
    return;
  }
  const auto is_example = [&](std::string_view one) {
    const std::string_view bare = trimmed(one);
    return bare.starts_with('#') && key_of(bare.substr(1)) == name;
  };
  const auto example = std::ranges::find_if(lines, is_example);
  lines.insert(example == lines.end() ? example : std::next(example), line);
}

bool has_value(const GivenValues& values, std::string_view flag, const std::string& text) {
  const auto found = values.find(flag);
  return found != values.end() && found->second.text == text;
}

}  // namespace

std::string rewritten_config(std::string_view text, const GivenValues& changes) {
  std::vector<std::string> lines = bare_lines(text);
  const GivenValues before = parse_config_text(text, "").value_or(GivenValues());
  for (const Flag& flag : flags()) {
    const auto change = changes.find(flag.name);
    if (flag.kind == Flag::Kind::while_running && change != changes.end() &&
        !has_value(before, flag.name, change->second.text)) {
      put_setting(lines, flag.name.substr(2), change->second.text);
    }
  }
  const char* const line_end = text.contains("\r\n") ? "\r\n" : "\n";
  std::string out(text.starts_with(utf8_mark) ? utf8_mark : "");
  for (const std::string& line : lines) {
    out += line + line_end;
  }
  return out;
}

Expected<void> rewrite_config_file(const Config& config, const Host& host,
                                   const GivenValues& changes) {
  const std::string& path = config.file;
  const auto failed = [&](const std::string& what) {
    return errors::invalid("the file " + path + " " + what);
  };
  const auto before = read_text_file(path);
  if (!before) {
    return failed(before.error().message);
  }
  const std::string after = rewritten_config(*before, changes);
  const auto parsed = parse_config_text(after, path);
  const auto checked =
      parsed ? configure(config.args, *parsed, host) : std::unexpected(parsed.error());
  if (!checked) {
    return failed("stays as it is, because kvd could not start with the result; edit it by hand: " +
                  checked.error().message);
  }
  if (const auto replaced = replace_text_file(path, after); !replaced) {
    return failed(replaced.error().message);
  }
  return {};
}

}  // namespace starling
