#include "crdt/json/value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

namespace starling::json {
namespace {

// The characters with an escape of one letter, and these letters.
constexpr std::string_view escaped_characters = "\"\\\b\f\n\r\t";
constexpr std::string_view escape_letters = "\"\\bfnrt";

std::vector<const Value*> children_by_name(const Value& value) {
  std::vector<const Value*> children;
  children.reserve(value.children.size());
  for (const Value& child : value.children) {
    children.push_back(&child);
  }
  std::ranges::stable_sort(children, {}, &Value::name);
  return children;
}

}  // namespace

std::string_view name_of(Kind kind) {
  constexpr auto names = std::to_array<std::string_view>(
      {"null", "boolean", "integer", "number", "string", "array", "object"});
  return names[static_cast<std::size_t>(kind)];
}

Kind kind_of(std::string_view text) {
  switch (text.empty() ? 'n' : text.front()) {
    case 'n':
      return Kind::null;
    case 't':
    case 'f':
      return Kind::boolean;
    case '"':
      return Kind::string;
    case '[':
      return Kind::array;
    case '{':
      return Kind::object;
    default:
      return std::ranges::any_of(text, [](char c) { return c == '.' || c == 'e'; }) ? Kind::real
                                                                                    : Kind::integer;
  }
}

std::size_t Value::depth() const {
  std::size_t below = 0;
  for (const Value& child : children) {
    below = std::max(below, child.depth());
  }
  return is_container(kind()) ? below + 1 : 0;
}

bool are_equal(const Value& a, const Value& b) {
  return a.text == b.text && a.children.size() == b.children.size() &&
         std::ranges::equal(children_by_name(a), children_by_name(b),
                            [](const Value* x, const Value* y) {
                              return x->name == y->name && are_equal(*x, *y);
                            });
}

std::string escape(std::string_view raw) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  out.reserve(raw.size());
  for (const char c : raw) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && c != '"' && c != '\\') {
      out += c;
    } else if (const std::size_t i = escaped_characters.find(c); i != std::string_view::npos) {
      out += {'\\', escape_letters[i]};
    } else {
      out += {'\\', 'u', '0', '0', digits[byte >> 4U], digits[byte & 15U]};
    }
  }
  return out;
}

std::string unescape(std::string_view escaped) {
  std::string out;
  out.reserve(escaped.size());
  for (std::size_t i = 0; i < escaped.size(); ++i) {
    if (escaped[i] != '\\' || i + 1 == escaped.size()) {
      out += escaped[i];
    } else if (const std::size_t at = escape_letters.find(escaped[++i]);
               at != std::string_view::npos) {
      out += escaped_characters[at];
    } else {
      const std::string_view digits = escaped.substr(i + 1, 4);
      unsigned code = 0;
      std::from_chars(digits.begin(), digits.end(), code, 16);
      out += static_cast<char>(code);
      i += digits.size();
    }
  }
  return out;
}

std::string unquote(std::string_view text) {
  return text.size() < 2 ? std::string() : unescape(text.substr(1, text.size() - 2));
}

Number saturated_number(Int128 integer) {
  return integer > INT64_MAX
             ? Number(static_cast<std::uint64_t>(std::min<Int128>(integer, UINT64_MAX)))
             : Number(saturate(integer));
}

std::optional<Int128> integer_of(Number number) {
  if (const auto* const large = std::get_if<std::uint64_t>(&number)) {
    return *large;
  }
  const auto* const integer = std::get_if<std::int64_t>(&number);
  return integer != nullptr ? std::optional<Int128>(*integer) : std::nullopt;
}

Number number_of(std::string_view text) {
  std::int64_t integer = 0;
  if (const auto read = std::from_chars(text.begin(), text.end(), integer);
      read.ec == std::errc() && read.ptr == text.end()) {
    return integer;
  }
  std::uint64_t large = 0;
  if (const auto read = std::from_chars(text.begin(), text.end(), large);
      read.ec == std::errc() && read.ptr == text.end()) {
    return large;
  }
  double real = 0;
  std::from_chars(text.begin(), text.end(), real);
  return std::isfinite(real) ? real : 0;
}

double as_double(Number number) {
  return std::visit([](auto value) { return static_cast<double>(value); }, number);
}

std::string text_of(Number number) {
  if (const auto* const integer = std::get_if<std::int64_t>(&number)) {
    return std::to_string(*integer);
  }
  if (const auto* const large = std::get_if<std::uint64_t>(&number)) {
    return std::to_string(*large);
  }
  const double real = std::get<double>(number);
  const bool is_plain = real == 0 || (std::fabs(real) >= 1e-5 && std::fabs(real) < 1e16);
  std::array<char, 40> buffer{};
  const auto written =
      std::to_chars(buffer.begin(), buffer.end(), real,
                    is_plain ? std::chars_format::fixed : std::chars_format::scientific);
  const std::string text(buffer.begin(), written.ptr);
  if (is_plain) {
    return text.contains('.') ? text : text + ".0";
  }
  const std::size_t sign = text.find('e') + 1;  // "1e+16" becomes "1e16", and "1e-07" "1e-7"
  return text.substr(0, text[sign] == '-' ? sign + 1 : sign) +
         text.substr(text.find_first_not_of('0', sign + 1));
}

void TextWriter::open(Kind container) {
  text_ += container == Kind::object ? '{' : '[';
  ++depth_;
  is_first_ = true;
}

void TextWriter::element() {
  constexpr std::size_t bytes_per_charge = 64 << 10;
  if (const std::size_t growth = text_.size() - charged_bytes_;
      charge_ && growth >= bytes_per_charge) {
    charged_bytes_ = text_.size();
    max_bytes_ = charge_(growth) ? max_bytes_ : 0;
  }
  if (!std::exchange(is_first_, false)) {
    text_ += ',';
  }
  new_line();
}

void TextWriter::member(std::string_view escaped_name) {
  element();
  text_ += '"';
  text_ += escaped_name;
  text_ += '"';
  text_ += ':';
  if (!format_.space.empty()) {
    text_ += format_.space;
  }
}

void TextWriter::close(Kind container) {
  --depth_;
  if (!std::exchange(is_first_, false)) {
    new_line();
  }
  text_ += container == Kind::object ? '}' : ']';
}

void TextWriter::new_line() {
  if ((format_.newline.empty() && format_.indent.empty()) || is_full()) {
    return;
  }
  text_ += format_.newline;
  for (std::size_t i = 0; i < depth_ && !is_full(); ++i) {
    text_ += format_.indent;
  }
}

}  // namespace starling::json
