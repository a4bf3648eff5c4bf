#include "client/kvctl/migrate/import/text/record_shape.h"

#include <algorithm>
#include <functional>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace starling::cli {

RecordShape::RecordShape(std::string key, std::string value, std::uint8_t db)
    : value_(std::move(value)), db_(db) {
  if (!key.contains('{')) {
    key_.push_back({std::move(key), true});
    return;
  }
  std::string_view rest = key;
  while (!rest.empty()) {
    const std::size_t open = std::min(rest.find('{'), rest.size());
    const std::size_t close = std::min(rest.find('}', open), rest.size());
    if (open > 0) {
      key_.push_back({std::string(rest.substr(0, open)), false});
    }
    if (open < rest.size() && close == rest.size()) {
      unclosed_ = key;
    }
    if (open < rest.size()) {
      key_.push_back({std::string(rest.substr(open + 1, close - open - 1)), true});
    }
    rest.remove_prefix(std::min(close + 1, rest.size()));
  }
}

std::string RecordShape::problem_with(const std::optional<std::vector<std::string>>& names) const {
  if (!unclosed_.empty()) {
    return fmt::format("a brace is opened and never closed in --key '{}'", unclosed_);
  }
  std::vector<std::string> wanted;
  for (const Part& part : key_) {
    if (part.is_field) {
      wanted.push_back(part.text);
    }
  }
  if (!value_.empty()) {
    wanted.push_back(value_);
  }
  for (const std::string& name : wanted) {
    if (names && std::ranges::find(*names, name) == names->end()) {
      return fmt::format("there is no \"{}\"; there are: {}", name, fmt::join(*names, ", "));
    }
  }
  return {};
}

Expected<ImportLine> RecordShape::line(const Fields& fields) {
  const auto find = [&](const std::string& name) {
    return std::ranges::find(fields, name, &std::pair<std::string, std::string>::first);
  };
  Command fill{.code = CommandCode::hash_set, .db = db_, .key = {}, .args = {}};
  for (const Part& part : key_) {
    const auto found = part.is_field ? find(part.text) : fields.end();
    if (part.is_field && (found == fields.end() || found->second.empty())) {
      return errors::invalid(fmt::format("\"{}\", which names the key, is missing", part.text));
    }
    fill.key += part.is_field ? found->second : part.text;
  }
  has_records_ = true;
  const bool is_in_key_alone = key_.size() == 1;  // in "user:{id}" the field stays in the hash
  if (!value_.empty()) {
    fill.code = CommandCode::set;
    if (const auto found = find(value_); found != fields.end()) {
      fill.args = {found->second};
    }
  } else {
    for (const auto& [name, value] : fields) {
      if (!is_in_key_alone || name != key_.front().text) {
        fill.args.insert(fill.args.end(), {name, value});
      }
    }
  }
  if (fill.args.empty()) {
    ImportLine bare;
    bare.loss = {"record without a value besides its key", db_, std::move(fill.key)};
    return bare;
  }
  const bool is_first = seen_.emplace(std::hash<std::string>()(fill.key), true).second;
  if (!is_first && repeated_++ == 0) {
    repeated_key_ = fill.key;
  }
  ImportLine line;
  if (is_first && fill.code != CommandCode::set) {  // SET replaces by itself
    line.commands.push_back({.code = CommandCode::del, .db = db_, .key = fill.key});
  }
  line.commands.push_back(std::move(fill));
  return line;
}

}  // namespace starling::cli
