#include "wire/json/parse.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <numeric>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "crdt/entry.h"
#include "crdt/json/editor.h"

namespace starling::json {
namespace {

std::string line_and_column(std::string_view text, std::size_t bytes_read) {
  const std::string_view read = text.substr(0, bytes_read);
  const std::size_t line_begin = read.rfind('\n') + 1;  // 0 in the first line
  return " at line " + std::to_string(std::ranges::count(read, '\n') + 1) + " column " +
         std::to_string(read.size() - line_begin);
}

// Clients know the words of Redis's parser. The library's message would also repeat the input.
std::string_view reason_in(std::string_view library_message) {
  constexpr auto reasons = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"number overflow", "number out of range"},
      {"unexpected end of input", "EOF while parsing a value"},
      {"missing closing quote", "EOF while parsing a string"},
      {"ill-formed UTF-8", "invalid UTF-8 in a string"},
      {"control character", "control character in a string"},
      {"invalid string", "invalid escape"},
      {"invalid number", "invalid number"},
      {"parsing object key", "key must be a string"},
      {"parsing object separator", "expected `:`"},
      {"parsing object", "expected `,` or `}`"},
      {"parsing array", "expected `,` or `]`"},
  });
  const std::string_view own_words = library_message.substr(0, library_message.find("last read"));
  if (library_message.ends_with("expected end of input")) {
    return "trailing characters";
  }
  const auto* const found = std::ranges::find_if(
      reasons, [&](const auto& reason) { return own_words.contains(reason.first); });
  return found == reasons.end() ? "expected value" : found->second;
}

void drop_repeated_names(std::vector<Value>& members) {
  std::vector<std::size_t> order(members.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](std::size_t i) -> auto& { return members[i].name; });
  for (std::size_t i = order.size(); i-- > 1;) {
    if (Value& earlier = members[order[i - 1]]; earlier.name == members[order[i]].name) {
      earlier = std::exchange(members[order[i]], {});
    }
  }
  std::erase_if(members, [](const Value& member) { return member.text.empty(); });
}

// The SAX interface of the library.
class TreeBuilder {
 public:
  TreeBuilder(std::string_view text, const Charge& charge) : text_(text), charge_(charge) {}

  bool null() { return add("null"); }
  bool boolean(bool value) { return add(value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return add(std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return add(std::to_string(value)); }
  bool number_float(double value, const std::string& /*text*/) { return add(text_of(value)); }
  bool string(const std::string& value) { return add('"' + escape(value) + '"'); }
  static bool binary(const nlohmann::json::binary_t& /*value*/) { return false; }
  bool key(const std::string& name) {
    name_ = escape(name);
    return true;
  }
  bool start_object(std::size_t /*size*/) { return open("{"); }
  bool start_array(std::size_t /*size*/) { return open("["); }
  bool end_object() {
    drop_repeated_names(open_.back()->children);
    return end_array();
  }
  bool end_array() {
    open_.pop_back();
    return true;
  }
  bool parse_error(std::size_t bytes_read, const std::string& /*token*/,
                   const nlohmann::json::exception& error) {
    return fail(std::string(reason_in(error.what())) + line_and_column(text_, bytes_read));
  }

  [[nodiscard]] Value take() { return std::move(top_.children.front()); }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  bool fail(std::string error) {
    error_ = std::move(error);
    return false;
  }
  bool add(std::string text) {
    if (++values_ > max_ops_per_entry || (charge_ && !charge_(text.size() + name_.size()))) {
      return fail(message(EditError::too_large));
    }
    open_.back()->children.push_back({std::move(text), std::exchange(name_, {})});
    return true;
  }
  bool open(std::string bracket) {
    if (open_.size() > max_depth) {
      return fail(message(EditError::too_deep));
    }
    if (!add(std::move(bracket))) {
      return false;
    }
    open_.push_back(&open_.back()->children.back());
    return true;
  }

  std::string_view text_;
  const Charge& charge_;
  Value top_;  // its only child is the root
  std::vector<Value*> open_{&top_};
  std::string name_;  // of the next value
  std::size_t values_ = 0;
  std::string error_;
};

}  // namespace

Expected<Value> parse(std::string_view text, const Charge& charge) {
  // The library takes a zero byte for the end of the text.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return errors::invalid("zero byte" + line_and_column(text, zero + 1));
  }
  TreeBuilder builder(text, charge);
  if (!nlohmann::json::sax_parse(text, &builder)) {
    return errors::invalid(builder.error());
  }
  return builder.take();
}

}  // namespace starling::json
