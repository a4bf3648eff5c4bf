// JSON values as text: scalars, trees, numbers and their output.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/types/total.h"

namespace starling::json {

// The max nesting depth of objects and arrays.
inline constexpr std::size_t max_depth = 128;

enum class Kind : std::uint8_t { null, boolean, integer, real, string, array, object };
// The names of JSON.TYPE.
[[nodiscard]] std::string_view name_of(Kind kind);
// `text` is as in Value.
[[nodiscard]] Kind kind_of(std::string_view text);
[[nodiscard]] constexpr bool is_container(Kind kind) { return kind >= Kind::array; }
[[nodiscard]] constexpr bool is_number(Kind kind) {
  return kind == Kind::integer || kind == Kind::real;
}

// A tree of values. Texts and names are canonical, so equal strings have equal bytes.
// Example: {"a":[1]} is {"{", "", {{"[", "a", {{"1"}}}}}.
struct Value {
  std::string text;    // of a scalar its JSON text; otherwise "{" or "["
  std::string name{};  // of a member: escaped, without quotes
  std::vector<Value> children{};

  [[nodiscard]] Kind kind() const { return kind_of(text); }
  // The nesting depth of containers; 0 for a scalar.
  [[nodiscard]] std::size_t depth() const;
};
// Ignores the order of members. 1 and 1.0 differ.
[[nodiscard]] bool are_equal(const Value& a, const Value& b);

// The canonical form of a string, without quotes: only `"`, `\` and control characters are escaped.
[[nodiscard]] std::string escape(std::string_view raw);
[[nodiscard]] std::string unescape(std::string_view escaped);
// The characters of the JSON text of a string.
[[nodiscard]] std::string unquote(std::string_view text);

// Only an integer above the range of int64 is a uint64.
using Number = std::variant<std::int64_t, double, std::uint64_t>;
// Beyond the ranges of int64 and uint64 it returns the limit.
[[nodiscard]] Number saturated_number(Int128 integer);
// nullopt for a double.
[[nodiscard]] std::optional<Int128> integer_of(Number number);
[[nodiscard]] Number number_of(std::string_view text);
[[nodiscard]] double as_double(Number number);
// A double has the fewest digits that identify it, and a point or an exponent: 5.0, 1.5e300.
[[nodiscard]] std::string text_of(Number number);

// The white space options of JSON.GET. Does not own the texts.
struct Format {
  std::string_view indent{};
  std::string_view newline{};
  std::string_view space{};
};

// Counts bytes against a memory limit. Returns false if there is no room for them.
using Charge = std::function<bool(std::size_t bytes)>;

// Writes JSON text. Call `element` or `member` before each child of a container.
class TextWriter {
 public:
  // The text stops growing soon after `max_bytes`, or when `charge` refuses its growth.
  explicit TextWriter(Format format = {}, std::size_t max_bytes = SIZE_MAX, Charge charge = {})
      : format_(format), max_bytes_(max_bytes), charge_(std::move(charge)) {}

  void scalar(std::string_view text) { text_ += text; }
  void open(Kind container);
  void element();
  void member(std::string_view escaped_name);
  void close(Kind container);

  [[nodiscard]] bool is_full() const { return text_.size() > max_bytes_; }
  [[nodiscard]] std::size_t charged_bytes() const { return charged_bytes_; }
  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  void new_line();

  Format format_;
  std::size_t max_bytes_;
  Charge charge_;
  std::size_t charged_bytes_ = 0;
  std::string text_;
  std::size_t depth_ = 0;
  bool is_first_ = true;  // the open container has no child yet
};

}  // namespace starling::json
