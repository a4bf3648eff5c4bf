#include "wire/json/path.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include <tao/pegtl.hpp>

#include "wire/json/parse.h"
#include "wire/json/pattern.h"

namespace starling::json {
namespace {

using Op = Expression::Op;

constexpr std::size_t max_pattern_bytes = 2048;  // of all regular expressions in a path

// No rule backtracks over an action: once its first token has matched, the rest is a `must`.
namespace grammar {

using namespace tao::pegtl;

struct Blank : star<one<' ', '\t', '\r', '\n'>> {};
template <typename Rule>
struct Padded : seq<Blank, Rule, Blank> {};
struct Integer : seq<opt<one<'-'>>, plus<digit>> {};
template <char quote>
struct Quoted : if_must<one<quote>, star<sor<seq<one<'\\'>, any>, not_one<quote>>>, one<quote>> {};
struct String : sor<Quoted<'"'>, Quoted<'\''>> {};

struct Segments;
struct Any;

// Filters
struct NumberLiteral : seq<Integer, opt<one<'.'>, plus<digit>>,
                           opt<one<'e', 'E'>, opt<one<'+', '-'>>, plus<digit>>> {};
struct Literal : sor<NumberLiteral, TAO_PEGTL_STRING("true"), TAO_PEGTL_STRING("false"),
                     TAO_PEGTL_STRING("null")> {};
struct StringLiteral : String {};
template <Op op>
struct Begin : success {};
struct End : success {};
template <Op op, typename... Rules>
struct Operation : must<Begin<op>, Rules..., End> {};
struct Term : sor<seq<one<'@'>, Operation<Op::from_current, Segments>>,
                  seq<one<'$'>, Operation<Op::from_root, Segments>>, Literal, StringLiteral> {};
template <Op op, char... token>
struct Comparator : string<token...> {};
struct Comparison
    : seq<Term, Blank,
          opt_must<sor<Comparator<Op::equal, '=', '='>, Comparator<Op::not_equal, '!', '='>,
                       Comparator<Op::less_or_equal, '<', '='>, Comparator<Op::less, '<'>,
                       Comparator<Op::greater_or_equal, '>', '='>, Comparator<Op::greater, '>'>,
                       Comparator<Op::matches, '=', '~'>>,
                   Blank, Term, End>> {};
struct Condition : Padded<sor<seq<one<'!'>, Operation<Op::negation, Condition>>,
                              if_must<one<'('>, Any, one<')'>>, Comparison>> {};
struct All : Operation<Op::all, list_must<Condition, two<'&'>>> {};
struct Any : Operation<Op::any, list_must<All, two<'|'>>> {};

// Selectors
struct Name : plus<sor<alnum, one<'_', '-', '$', '@', '#', '%', '^', '+', '~', '`', '/', ':'>,
                       utf8::range<0x80, 0x10FFFF>>> {};
struct QuotedName : String {};
struct Star : one<'*'> {};
struct Index : Integer {};
struct SliceOpen : at<opt<Integer>, Blank, one<':'>> {};
struct SliceBegin : Integer {};
struct SliceEnd : Integer {};
struct SliceStep : seq<range<'1', '9'>, star<digit>> {};
struct Range : seq<SliceOpen, opt<SliceBegin>, Padded<one<':'>>, opt<SliceEnd>,
                   opt<Padded<one<':'>>, opt<SliceStep>>> {};
struct Filter : if_must<one<'?'>, Any> {};
struct Bracket
    : if_must<one<'['>, list_must<Padded<sor<QuotedName, Star, Range, Index, Filter>>, one<','>>,
              one<']'>> {};

// Paths
struct Descent : two<'.'> {};
struct Child : success {};
struct Selection : sor<Name, Star, Bracket> {};
struct Segments : star<sor<if_must<Descent, Selection>, if_must<one<'.'>, Child, Selection>,
                           if_must<at<one<'['>>, Child, Bracket>>> {};
struct Dollar : seq<one<'$'>, at<sor<eof, one<'.', '['>>>> {};
struct WholePath : must<sor<seq<Dollar, Segments>, seq<one<'.'>, eof>,
                            seq<at<one<'.', '['>>, Segments>, seq<Child, Selection, Segments>>,
                        eof> {};

}  // namespace grammar

// The expressions that are open. The first one holds the segments of the path itself.
struct PathBuilder {
  bool is_legacy = true;
  std::vector<Expression> open{1};
  std::size_t pattern_bytes = 0;
  std::string problem;  // why an action has failed

  void add(Selector selector) {
    open.back().segments.back().selectors.push_back(std::move(selector));
  }
  Slice& slice() { return std::get<Slice>(open.back().segments.back().selectors.back()); }
  Expression take_operand() {
    Expression last = std::move(open.back().operands.back());
    open.back().operands.pop_back();
    return last;
  }
};

// An index beyond the range of int64 is beyond every array, too.
std::int64_t integer_in(std::string_view digits) {
  constexpr std::int64_t far = std::numeric_limits<std::int64_t>::max() / 2;
  std::int64_t value = digits.starts_with('-') ? -far : far;
  std::from_chars(digits.begin(), digits.end(), value);
  return std::clamp(value, -far, far);
}

// The JSON text of a string in either kind of quotes. A backslash that begins no escape stays, as
// regular expressions need it.
std::optional<std::string> string_in(std::string_view quoted) {
  std::string text = "\"";
  for (std::size_t i = 1; i + 1 < quoted.size(); ++i) {
    if (quoted[i] == '\\' && std::string_view("\"\\/bfnrtu").contains(quoted[i + 1])) {
      text += quoted.substr(i++, 2);
    } else {
      i += quoted.substr(i, 2) == "\\'" ? 1U : 0U;
      text += escape(quoted.substr(i, 1));
    }
  }
  auto value = parse(text + '"');
  return value ? std::optional(std::move(value->text)) : std::nullopt;
}

// An action that returns false makes its rule fail.
template <typename Rule>
struct Action {};

template <auto act>
struct OnText {
  template <typename Input>
  static auto apply(const Input& in, PathBuilder& path) {
    return act(path, in.string_view());
  }
};
using Text = std::string_view;

void on_dollar(PathBuilder& path, Text /*text*/) { path.is_legacy = false; }
void on_segment(PathBuilder& path, Text dots) {
  path.open.back().segments.push_back({.descends = !dots.empty()});
}
void on_name(PathBuilder& path, Text name) { path.add(std::string(name)); }
bool on_quoted_name(PathBuilder& path, Text quoted) {
  const auto text = string_in(quoted);
  if (text) {
    path.add(text->substr(1, text->size() - 2));
  }
  return text.has_value();
}
void on_star(PathBuilder& path, Text /*text*/) { path.add(Wildcard{}); }
void on_index(PathBuilder& path, Text digits) { path.add(integer_in(digits)); }
void on_slice(PathBuilder& path, Text /*text*/) { path.add(Slice{}); }
void on_slice_begin(PathBuilder& path, Text digits) { path.slice().begin = integer_in(digits); }
void on_slice_end(PathBuilder& path, Text digits) { path.slice().end = integer_in(digits); }
void on_slice_step(PathBuilder& path, Text digits) { path.slice().step = integer_in(digits); }
void on_filter(PathBuilder& path, Text /*text*/) { path.add(path.take_operand()); }

bool on_literal(PathBuilder& path, Text text) {
  auto value = parse(text);
  if (value) {
    path.open.back().operands.push_back({Op::literal, std::move(value->text), {}});
  }
  return value.has_value();
}
bool on_string_literal(PathBuilder& path, Text quoted) {
  const auto text = string_in(quoted);
  return text && on_literal(path, *text);
}
// Each level of parentheses opens an `any` and an `all`.
template <Op op>
bool on_begin(PathBuilder& path, Text /*text*/) {
  path.open.push_back({op, {}, {}});
  if (path.open.size() > 2 * max_filter_depth + 3) {
    path.problem = "filters exceed the depth limit of " + std::to_string(max_filter_depth);
  }
  return path.problem.empty();
}
template <Op op>
void on_comparator(PathBuilder& path, Text /*text*/) {
  Expression comparison{op, {}, {}};
  comparison.operands.push_back(path.take_operand());
  path.open.push_back(std::move(comparison));
}
// If an invalid pattern only matched nothing, its negation would select everything.
void check_pattern(PathBuilder& path, Text pattern) {
  path.pattern_bytes += pattern.size();
  if (path.pattern_bytes > max_pattern_bytes) {
    path.problem = "regular expressions exceed " + std::to_string(max_pattern_bytes) + " bytes";
  } else if (!Pattern::is_valid(pattern)) {
    path.problem = "invalid regular expression";
  }
}
bool on_end(PathBuilder& path, Text /*text*/) {
  Expression ended = std::move(path.open.back());
  path.open.pop_back();
  if (ended.op == Op::matches && ended.operands.back().text.starts_with('"')) {
    check_pattern(path, unquote(ended.operands.back().text));
  }
  path.open.back().operands.push_back(std::move(ended));
  return path.problem.empty();
}

// clang-format off
template <> struct Action<grammar::Dollar> : OnText<on_dollar> {};
template <> struct Action<grammar::Descent> : OnText<on_segment> {};
template <> struct Action<grammar::Child> : OnText<on_segment> {};
template <> struct Action<grammar::Name> : OnText<on_name> {};
template <> struct Action<grammar::QuotedName> : OnText<on_quoted_name> {};
template <> struct Action<grammar::Star> : OnText<on_star> {};
template <> struct Action<grammar::Index> : OnText<on_index> {};
template <> struct Action<grammar::SliceOpen> : OnText<on_slice> {};
template <> struct Action<grammar::SliceBegin> : OnText<on_slice_begin> {};
template <> struct Action<grammar::SliceEnd> : OnText<on_slice_end> {};
template <> struct Action<grammar::SliceStep> : OnText<on_slice_step> {};
template <> struct Action<grammar::Filter> : OnText<on_filter> {};
template <> struct Action<grammar::Literal> : OnText<on_literal> {};
template <> struct Action<grammar::StringLiteral> : OnText<on_string_literal> {};
template <> struct Action<grammar::End> : OnText<on_end> {};
template <Op op> struct Action<grammar::Begin<op>> : OnText<on_begin<op>> {};
template <Op op, char... token>
struct Action<grammar::Comparator<op, token...>> : OnText<on_comparator<op>> {};
// clang-format on

}  // namespace

bool Path::is_static() const {
  return std::ranges::all_of(segments, [](const Segment& segment) {
    const Selector& first = segment.selectors.front();
    return !segment.descends && segment.selectors.size() == 1 &&
           (std::holds_alternative<std::string>(first) ||
            std::holds_alternative<std::int64_t>(first));
  });
}

Expected<Path> parse_path(std::string_view text) {
  namespace pegtl = tao::pegtl;
  if (text.size() > max_path_bytes) {
    return errors::invalid("JSON path error: the path has " + std::to_string(text.size()) +
                           " bytes; the limit is " + std::to_string(max_path_bytes));
  }
  PathBuilder path;
  try {
    pegtl::parse<grammar::WholePath, Action>(
        pegtl::memory_input<pegtl::tracking_mode::lazy>(text.data(), text.size(), ""), path);
  } catch (const pegtl::parse_error& error) {
    const std::size_t at = error.positions().front().byte;
    return errors::invalid("JSON path error at position " + std::to_string(at + 1) + ": " +
                           (!path.problem.empty() ? path.problem
                            : at == text.size()   ? "the path ends too early"
                                                  : "unexpected character"));
  }
  return Path{path.is_legacy, std::move(path.open.front().segments)};
}

}  // namespace starling::json
