#include "client/kvctl/migrate/import/text/ndjson.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/migrate/import/text/json_records.h"
#include "common/text/base64.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using Document = nlohmann::json;
template <typename T>
using ParsedAs = Expected<T>;

ParsedAs<std::string> bytes(const Document& value, std::string_view what) {
  if (value.is_string()) {
    return value.get<std::string>();
  }
  if (value.is_object() && value.size() == 1 && value.contains("b64") && value["b64"].is_string()) {
    if (auto decoded = from_base64(value["b64"].get_ref<const std::string&>())) {
      return *decoded;
    }
    return errors::invalid(fmt::format("{}: \"b64\" is not base64", what));
  }
  return errors::invalid(fmt::format("{} must be a string or {{\"b64\":\"...\"}}", what));
}

// Returns a JSON string as it is, and a JSON integer as text.
ParsedAs<std::string> string_value(const Document& value) {
  if (value.is_number_integer()) {
    return value.dump();
  }
  return bytes(value, "the value of a string");
}

ParsedAs<std::int64_t> integer(const Document& value) {
  if (value.is_number_unsigned()) {
    const auto number = value.get<std::uint64_t>();
    if (number <= static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max())) {
      return static_cast<std::int64_t>(number);
    }
  } else if (value.is_number_integer()) {
    return value.get<std::int64_t>();
  } else if (value.is_string()) {
    const auto& text = value.get_ref<const std::string&>();
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error == std::errc{} && end == text.data() + text.size()) {
      return number;
    }
  }
  return errors::invalid("the value of a counter must be a 64-bit integer");
}

ParsedAs<std::vector<std::string>> list(const Document& value, std::string_view what) {
  if (!value.is_array()) {
    return errors::invalid(fmt::format("the value of a {} must be an array", what));
  }
  std::vector<std::string> items;
  items.reserve(value.size());
  for (const Document& item : value) {
    auto decoded = TRY(bytes(item, fmt::format("an element of a {}", what)));
    items.push_back(std::move(decoded));
  }
  return items;
}

// {field: value, ...} or [[field, value], ...] -> field, value, ...
ParsedAs<std::vector<std::string>> fields(const Document& value) {
  std::vector<std::string> items;
  const auto add = [&items](ParsedAs<std::string> part) -> ParsedAs<void> {
    if (!part) {
      return std::unexpected(std::move(part.error()));
    }
    items.push_back(std::move(*part));
    return {};
  };
  if (value.is_object()) {
    for (const auto& [field, text] : value.items()) {
      items.push_back(field);
      TRY(add(string_value(text)));
    }
    return items;
  }
  if (!value.is_array()) {
    return errors::invalid("the value of a hash must be an object or an array of [field, value]");
  }
  for (const Document& pair : value) {
    if (!pair.is_array() || pair.size() != 2) {
      return errors::invalid("a field of a hash must be [field, value]");
    }
    auto added = add(bytes(pair[0], "a field"));
    if (added) {
      added = add(string_value(pair[1]));
    }
    if (!added) {
      return std::unexpected(added.error());
    }
  }
  return items;
}

// [[member, score], ...] -> member, score, ... A score is a number, or a string such as "inf" for a
// number that JSON does not have.
ParsedAs<std::vector<std::string>> members(const Document& value) {
  if (!value.is_array()) {
    return errors::invalid("the value of a zset must be an array of [member, score]");
  }
  std::vector<std::string> items;
  for (const Document& pair : value) {
    if (!pair.is_array() || pair.size() != 2) {
      return errors::invalid("a member of a zset must be [member, score]");
    }
    auto member = TRY(bytes(pair[0], "a member"));
    if (!pair[1].is_number() && !pair[1].is_string()) {
      return errors::invalid("a score must be a number, or a number as text");
    }
    items.push_back(std::move(member));
    items.push_back(pair[1].is_string() ? pair[1].get<std::string>() : pair[1].dump());
  }
  return items;
}

// [[ID, [field, value, …]], …] -> one command for each entry.
ParsedAs<ImportLine> entries(const Document& value, const Command& base) {
  if (!value.is_array()) {
    return errors::invalid("the value of a stream must be an array of [ID, [field, value, ...]]");
  }
  ImportLine line;
  for (const Document& entry : value) {
    if (!entry.is_array() || entry.size() != 2 || !entry[0].is_string() || !entry[1].is_array()) {
      return errors::invalid("an entry of a stream must be [ID, [field, value, ...]]");
    }
    auto words = TRY(list(entry[1], "stream"));
    words.insert(words.begin(), entry[0].get<std::string>());
    line.commands.push_back(base);
    line.commands.back().code = CommandCode::stream_put;
    line.commands.back().args = std::move(words);
  }
  return line;
}

// Adds and deletes a dummy entry to raise the stream's last ID. This never lowers it.
std::vector<Command> commands_for_last_id(const Command& base, const std::string& id) {
  if (id == "0-0") {
    return {};  // the stream never had an entry
  }
  return {{.code = CommandCode::stream_put,
           .db = base.db,
           .key = base.key,
           .args = {id, "none", "none"}},
          {.code = CommandCode::redis, .db = base.db, .key = {}, .args = {"XDEL", base.key, id}}};
}

// The text of the member "value" in a valid object. The parsed value would not do for a document,
// because the library sorts its members.
std::string_view text_of_value(std::string_view object) {
  int depth = 0;
  std::size_t begin = object.find('{') + 1;  // of the present name or value
  bool is_value = false;
  for (std::size_t i = 0; i < object.size(); ++i) {
    const char letter = object[i];
    if (letter == '"') {
      for (++i; object[i] != '"'; ++i) {
        i += object[i] == '\\' ? 1 : 0;
      }
    } else if (depth == 1 && (letter == ':' || letter == ',' || letter == '}')) {
      const std::string_view text = object.substr(begin, i - begin);
      if (is_value) {
        return text;
      }
      is_value = letter == ':' && Document::parse(text, nullptr, false) == "value";
      begin = i + 1;
    } else if (letter == '{' || letter == '[') {
      ++depth;
    } else if (letter == '}' || letter == ']') {
      --depth;
    }
  }
  return {};
}

ParsedAs<ImportLine> commands_for(std::string_view type, const Document& value,
                                  std::string_view whole_line, Command base) {
  ImportLine line;
  const auto with_args = [&](CommandCode code,
                             ParsedAs<std::vector<std::string>> args) -> ParsedAs<ImportLine> {
    if (!args) {
      return std::unexpected(std::move(args.error()));
    }
    if (!args->empty()) {
      base.code = code;
      base.args = std::move(*args);
      line.commands.push_back(std::move(base));
    }
    return std::move(line);
  };
  const auto single = [](ParsedAs<std::string> text) -> ParsedAs<std::vector<std::string>> {
    if (!text) {
      return std::unexpected(std::move(text.error()));
    }
    return std::vector{std::move(*text)};
  };
  if (type == "string") {
    return with_args(CommandCode::set, single(string_value(value)));
  }
  if (type == "counter") {
    const auto number = TRY(integer(value));
    base.code = CommandCode::incr;
    base.number = number;
    line.commands.push_back(std::move(base));
    return line;
  }
  if (type == "set") {
    return with_args(CommandCode::set_add, list(value, "set"));
  }
  if (type == "rwset") {
    return with_args(CommandCode::rw_set_add, list(value, "rwset"));
  }
  if (type == "hash") {
    return with_args(CommandCode::hash_set, fields(value));
  }
  if (type == "zset") {
    return with_args(CommandCode::zset_add, members(value));
  }
  if (type == "list") {
    return with_args(CommandCode::list_push, list(value, "list"));
  }
  if (type == "stream") {
    return entries(value, base);
  }
  if (type == "flag" || type == "dwflag") {
    if (!value.is_boolean()) {
      return errors::invalid("the value of a flag must be true or false");
    }
    const auto [on, off] =
        type == "flag" ? std::pair(CommandCode::flag_enable, CommandCode::flag_disable)
                       : std::pair(CommandCode::dw_flag_enable, CommandCode::dw_flag_disable);
    base.code = value.get<bool>() ? on : off;
    line.commands.push_back(std::move(base));
    return line;
  }
  if (type == "json") {
    return with_args(CommandCode::json_set, single(std::string(text_of_value(whole_line))));
  }
  if (type == "mvreg") {
    auto values = list(value, "mvreg");
    if (values) {
      std::ranges::reverse(*values);  // a node that takes only one keeps the last of the line
    }
    return with_args(CommandCode::mv_set, std::move(values));
  }
  return errors::invalid(fmt::format(
      "there is no type '{}'; there are string, counter, set, hash, zset, list, stream, flag, "
      "mvreg, rwset, dwflag and json",
      type));
}

// {field: milliseconds, ...}, written like the value of the hash -> one HPEXPIRE for each field.
ParsedAs<void> add_field_times(const Document& times, ImportLine& line) {
  const auto words = fields(times);
  if (!words || line.commands.empty() || line.commands.front().code != CommandCode::hash_set) {
    return errors::invalid("\"field_ttl_ms\" must belong to a hash and look like its value");
  }
  for (std::size_t i = 0; i < words->size(); i += 2) {
    const std::string& ms = (*words)[i + 1];
    if (ms.empty() || ms.size() > 15 || ms.find_first_not_of("0123456789") != std::string::npos) {
      return errors::invalid("\"field_ttl_ms\" must have numbers of milliseconds");
    }
    const Command& filled = line.commands.front();
    line.commands.push_back({.code = CommandCode::redis,
                             .db = filled.db,
                             .key = {},
                             .args = {"HPEXPIRE", filled.key, ms, "FIELDS", "1", (*words)[i]},
                             .number = 0});
  }
  return {};
}

}  // namespace

namespace {

// The library keeps the last value of a name that occurs twice in an object. So this compares the
// names in the text with those that are left. (A callback of the parser takes quadratic time.)
bool has_repeated_name(std::string_view valid_text, const Document& document) {
  std::size_t names = 0;
  for (std::size_t i = 0; i < valid_text.size(); ++i) {
    if (valid_text[i] == '"') {
      for (++i; valid_text[i] != '"'; ++i) {
        i += valid_text[i] == '\\' ? 1 : 0;
      }
    }
    names += valid_text[i] == ':' ? 1 : 0;
  }
  for (std::vector<const Document*> left{&document}; !left.empty();) {
    const Document& container = *left.back();
    left.pop_back();
    names -= container.is_object() ? container.size() : 0;
    for (const Document& child : container) {
      if (child.is_structured()) {
        left.push_back(&child);
      }
    }
  }
  return names > 0;
}

}  // namespace

Expected<ImportLine> parse_ndjson(std::string_view line, std::uint8_t db) {
  const Document document = Document::parse(line, nullptr, false);
  // The library takes a zero byte for the end of the text.
  if (document.is_object() && has_repeated_name(line.substr(0, line.find('\0')), document)) {
    return errors::invalid(problem_of_json(line));
  }
  if (!document.is_object()) {
    return errors::invalid(document.is_discarded()
                               ? "this is not JSON (in UTF-8): " + problem_of_json(line)
                               : "this is not a JSON object");
  }
  for (const auto& [field, value] : document.items()) {
    if (field != "db" && field != "key" && field != "type" && field != "value" &&
        field != "ttl_ms" && field != "field_ttl_ms" && field != "last_id") {
      return errors::invalid(fmt::format("unknown field \"{}\"", field));
    }
  }
  for (const char* field : {"key", "type", "value"}) {
    if (!document.contains(field)) {
      return errors::invalid(fmt::format(
          "\"{}\" is missing; for lines that are not from `kvctl export`, name the key with --key",
          field));
    }
  }
  Command base;
  base.db = db;
  if (const auto db_field = document.find("db"); db_field != document.end()) {
    if (!db_field->is_number_unsigned() || db_field->get<std::uint64_t>() > 255) {
      return errors::invalid("\"db\" must be a number from 0 to 255");
    }
    base.db = db_field->get<std::uint8_t>();
  }
  auto key = TRY(bytes(document["key"], "\"key\""));
  base.key = std::move(key);
  if (!document["type"].is_string()) {
    return errors::invalid("\"type\" must be a string");
  }
  const Command head = base;
  auto parsed = commands_for(document["type"].get_ref<const std::string&>(), document["value"],
                             line, std::move(base));
  const auto ttl = document.find("ttl_ms");
  if (parsed && ttl != document.end() && !ttl->is_null()) {
    constexpr std::uint64_t max =
        std::numeric_limits<std::int64_t>::max() / 2;  // 146 million years
    if (!ttl->is_number_unsigned() || *ttl == 0) {
      return errors::invalid("\"ttl_ms\" must be a number of milliseconds above 0");
    }
    parsed->ttl_ms = static_cast<std::int64_t>(std::min(ttl->get<std::uint64_t>(), max));
  }
  if (const auto times = document.find("field_ttl_ms"); parsed && times != document.end()) {
    TRY(add_field_times(*times, *parsed));
  }
  if (const auto last = document.find("last_id"); parsed && last != document.end()) {
    if (document["type"] != "stream" || !last->is_string() || !parsed->commands.empty()) {
      return errors::invalid("\"last_id\" must be a string, in a line of a stream without entries");
    }
    parsed->commands = commands_for_last_id(head, last->get<std::string>());
    parsed->stream_end = Command{.code = CommandCode::stream_put, .db = head.db, .key = head.key};
  }
  return parsed;
}

}  // namespace starling::cli
