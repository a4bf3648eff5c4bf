// JSONPath (RFC 9535) in the dialect of Redis, and Redis's legacy paths. docs/guide/json.md has the
// syntax.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/error.h"

namespace starling::json {

inline constexpr std::size_t max_path_bytes = 64u << 10;
inline constexpr std::size_t max_filter_depth = 32;  // of filters, parentheses and negations

struct Segment;

// The condition of a filter, or a part of it.
struct Expression {
  enum class Op : std::uint8_t {
    literal,       // `text`
    from_current,  // @ and `segments`
    from_root,     // $ and `segments`
    any,           // ||
    all,           // &&
    negation,
    equal,
    not_equal,
    less,
    less_or_equal,
    greater,
    greater_or_equal,
    matches,  // =~
  };
  Op op = Op::any;
  std::string text{};             // as in Value
  std::vector<Segment> segments;  // no initializer, because the type is incomplete here
  std::vector<Expression> operands{};
};

struct Wildcard {};
struct Slice {
  std::optional<std::int64_t> begin;
  std::optional<std::int64_t> end;
  std::int64_t step = 1;  // positive
};
// A string is an escaped member name, a number an index.
using Selector = std::variant<std::string, std::int64_t, Wildcard, Slice, Expression>;

struct Segment {
  bool descends = false;  // .. applies the selectors at every depth
  std::vector<Selector> selectors{};
};

struct Path {
  // A legacy path does not begin with $. Commands answer it with one value instead of a list.
  bool is_legacy = false;
  std::vector<Segment> segments{};

  [[nodiscard]] bool is_root() const { return segments.empty(); }
  // True if it has only single names and indexes, and so names at most one value.
  [[nodiscard]] bool is_static() const;
};

// An error names the position, counted in bytes from 1.
[[nodiscard]] Expected<Path> parse_path(std::string_view text);

}  // namespace starling::json
