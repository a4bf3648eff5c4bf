#include "client/kvctl/migrate/import/text/json_records.h"

#include <algorithm>
#include <functional>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "common/error.h"

namespace starling::cli {
namespace {

using PlainJson = nlohmann::json;

std::string twice_in_object(std::string_view name) {
  return fmt::format("the field \"{}\" occurs twice in an object", name);
}

// Collects the fields of an object, or the elements of an array, as text. Numbers keep their
// digits.
class FieldCollector : public PlainJson::json_sax_t {
 public:
  bool null() override { return depth_ > 1 ? add("null") : skip(); }
  bool boolean(bool value) override { return add(value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override { return add(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override { return add(std::to_string(value)); }
  bool number_float(number_float_t /*value*/, const string_t& text) override { return add(text); }
  bool string(string_t& value) override {
    return add(depth_ > 1 ? json_bytes(value) : std::move(value));
  }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return open('{'); }
  bool end_object() override { return close('}'); }
  bool start_array(std::size_t /*size*/) override { return open('['); }
  bool end_array() override { return close(']'); }
  bool key(string_t& name) override {
    if (!names_.back().insert(name).second) {
      error = twice_in_object(name);
      return false;
    }
    if (depth_ > 1) {
      separate();
      nested_ += json_bytes(name) + ":";
      after_name_ = true;
    } else {
      name_ = std::move(name);
    }
    return true;
  }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const PlainJson::exception& problem) override {
    const std::string_view what = problem.what();
    constexpr std::size_t longest = 200;  // it quotes the text
    error = what.substr(std::min(what.find("] ") + 2, what.size()), longest);
    return false;
  }

  Fields fields;
  std::vector<std::string> nulls;  // the names of the values that are null
  std::string error;
  char kind = 's';  // of the outer value: '{', '[' or s for a scalar

 private:
  void separate() {
    if (!std::exchange(after_name_, false) && !nested_.ends_with('{') && !nested_.ends_with('[')) {
      nested_ += ',';
    }
  }
  bool skip() {
    nulls.push_back(name_);
    return true;
  }
  bool add(std::string text) {
    if (depth_ > 1) {
      separate();
      nested_ += text;
    } else {
      fields.emplace_back(name_, std::move(text));
    }
    return true;
  }
  bool open(char bracket) {
    if (depth_ == 0) {
      kind = bracket;
    } else {
      if (depth_ > 1) {
        separate();
      }
      nested_ += bracket;
    }
    ++depth_;
    names_.emplace_back();
    return true;
  }
  bool close(char bracket) {
    --depth_;
    names_.pop_back();
    if (depth_ > 0) {
      nested_ += bracket;
    }
    if (depth_ == 1) {
      fields.emplace_back(name_, std::exchange(nested_, {}));
    }
    return true;
  }

  int depth_ = 0;
  std::string name_;
  std::string nested_;  // the text of an object or array within the record
  bool after_name_ = false;
  std::vector<std::unordered_set<std::string>> names_;  // of the objects that are open
};

Expected<ImportLine> member(const std::string& key, FieldCollector& value, std::uint8_t db) {
  Command fill{.code = CommandCode::set, .db = db, .key = key, .args = {}};
  if (value.kind != 's') {
    fill.code = value.kind == '{' ? CommandCode::hash_set : CommandCode::list_push;
  }
  for (auto& [name, text] : value.fields) {
    if (value.kind == '{') {
      fill.args.push_back(name);
    }
    fill.args.push_back(std::move(text));
  }
  ImportLine line;
  if (!value.nulls.empty() && value.kind != '{') {  // in an object it stands for no field
    line.loss = {"null, as a value or in a list", db, key};
  }
  if (value.kind != 's') {  // SET replaces by itself
    line.commands.push_back({.code = CommandCode::del, .db = db, .key = key});
  }
  if (!fill.args.empty()) {
    line.commands.push_back(std::move(fill));
  }
  return line;
}

}  // namespace

// ---------------------------------------------------------------- characters

int JsonRecords::peek() {
  while (at_ == line_.size()) {
    const auto line = source_.line();
    if (!line) {
      return -1;
    }
    line_ = *line;
    at_ = 0;
    ++lines_;
  }
  return static_cast<unsigned char>(line_[at_]);
}

char JsonRecords::take() { return line_[at_++]; }

void JsonRecords::skip_blanks() {
  while (peek() == ' ' || peek() == '\t' || peek() == '\r' || peek() == '\n') {
    ++at_;
  }
}

// Finds the end of a value by its brackets and quotes. The JSON library judges the rest.
void JsonRecords::read_value(std::string& text) {
  int depth = 0;
  bool quoted = false;
  while (peek() >= 0 && text.size() <= longest_line) {
    const char next = static_cast<char>(peek());
    const bool ends_scalar = next == ',' || next == ']' || next == '}' || next == ':' ||
                             next == '\n' || next == '\r' || next == ' ';
    if (!quoted && depth == 0 && ends_scalar) {
      return;
    }
    text += take();
    if (quoted) {
      if (next == '\\' && peek() >= 0) {
        text += take();
      }
      quoted = next != '"';
    } else if (next == '"') {
      quoted = true;
    } else if (next == '{' || next == '[') {
      ++depth;
    } else if (next == '}' || next == ']') {
      --depth;
    }
    if (!quoted && depth == 0 && (next == '"' || next == '}' || next == ']')) {
      return;
    }
  }
}

bool JsonRecords::next_value(Record& record, bool has_shape) {
  if (outer_ == Outer::unknown) {
    skip_blanks();
    outer_ = peek() == '[' ? Outer::array : has_shape ? Outer::none : Outer::object;
    at_ += peek() >= 0 && outer_ != Outer::none ? 1 : 0;
  }
  record.content = ImportLine();
  skip_blanks();
  const int end = outer_ == Outer::array ? ']' : outer_ == Outer::object ? '}' : -1;
  std::string problem;
  if (outer_ != Outer::none && !is_first_ && peek() == ',') {
    ++at_;
    skip_blanks();
    problem = peek() == end ? "nothing follows the last comma" : "";
  } else if (peek() == end) {
    at_ += end < 0 ? 0 : 1;
    outer_ = Outer::none;
    skip_blanks();
    if (peek() < 0) {
      return false;
    }
  } else if (outer_ != Outer::none && !is_first_ && peek() >= 0) {
    problem = "a comma is missing before this value";
  }
  is_first_ = false;
  if (!problem.empty()) {
    record.line = lines_;
    record.content = errors::invalid(std::move(problem));
    return true;
  }
  record.line = lines_;
  record.text.clear();
  if (peek() < 0) {
    record.content = errors::invalid(outer_ == Outer::array ? "the file ends within the array"
                                                            : "the file ends within the object");
    return true;
  }
  if (outer_ == Outer::none && !has_shape) {
    record.content = errors::invalid(
        "another value follows the object whose names are the keys; if each object is a record, "
        "name the field of its key with --key");
    return true;
  }
  if (outer_ == Outer::object) {
    name_.clear();
    read_value(name_);
    skip_blanks();
    if (peek() != ':') {
      record.text = name_;
      record.content = errors::invalid("a name and a colon were expected here");
      return true;
    }
    ++at_;
    skip_blanks();
  }
  read_value(record.text);
  if (record.text.empty() && peek() >= 0) {  // a stray bracket, for the JSON library to name
    record.text += take();
  }
  return true;
}

bool JsonRecords::next_exported(Record& record, std::uint8_t db) {
  const bool has_record = next_value(record, true);
  if (has_record && record.content) {
    record.content = parse_ndjson(record.text, db);
  }
  return has_record;
}

bool JsonRecords::next(Record& record, RecordShape* shape, std::uint8_t db) {
  if (!next_value(record, shape != nullptr)) {
    return false;
  }
  if (!record.content) {
    return true;
  }
  FieldCollector value;
  const bool is_valid = PlainJson::sax_parse(record.text, &value);
  if (!is_valid) {
    record.content = errors::invalid(value.error);
  } else if (shape == nullptr) {
    const PlainJson name = PlainJson::parse(name_, nullptr, false);
    record.text = name_ + ":" + record.text;
    if (!name.is_string()) {
      record.content = errors::invalid(std::string("the name of a member must be a string"));
    } else if (const auto key = name.get<std::string>();
               !names_.insert(std::hash<std::string>()(key)).second) {
      record.content = errors::invalid(twice_in_object(key));
    } else {
      record.content = member(key, value, db);
    }
  } else if (value.kind != '{') {
    record.content = errors::invalid("a record must be an object, such as {\"id\":7}");
  } else {
    record.content = shape->line(value.fields);
  }
  return true;
}

std::string problem_of_json(std::string_view text) {
  FieldCollector whole;
  (void)PlainJson::sax_parse(text, &whole);
  return whole.error;
}

bool has_several_values(std::string_view text) {
  int depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char letter = text[i];
    if (quoted) {
      i += letter == '\\' ? 1 : 0;
      quoted = letter != '"';
    } else if (letter == '"') {
      quoted = true;
    } else if (letter == '{' || letter == '[') {
      ++depth;
    } else if ((letter == '}' || letter == ']') && --depth == 0) {
      return text.find_first_not_of(" \t\r\n", i + 1) != std::string_view::npos;
    }
  }
  return false;
}

FirstRecord first_record(std::string_view text) {
  FieldCollector collector;
  FirstRecord first;
  first.is_whole = PlainJson::sax_parse(text.substr(std::min(text.find('{'), text.size())),
                                        &collector, nlohmann::detail::input_format_t::json, false);
  for (const auto& [name, value] : collector.fields) {
    first.names.push_back(name);
  }
  first.nulls = std::move(collector.nulls);
  return first;
}

}  // namespace starling::cli
