#include "wire/json/select.h"

#include <algorithm>
#include <compare>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "wire/json/pattern.h"

namespace starling::json {
namespace {

// Integers beyond 53 bits compare exactly.
std::partial_ordering compare_numbers(Number a, Number b) {
  const auto widened = [](Number number) {
    return std::visit([](auto value) { return static_cast<long double>(value); }, number);
  };
  return widened(a) <=> widened(b);
}

class Search {
 public:
  Search(Reader& reader, const Node& root) : reader_(reader), root_(root) {}

  std::vector<Node> from(const Node& start, std::span<const Segment> segments) {
    std::vector<Node> nodes{start};
    for (const Segment& segment : segments) {
      for (const Node& node : std::exchange(nodes, {})) {
        apply(segment, node, nodes);
      }
    }
    return nodes;
  }

 private:
  void keep(Node node, std::vector<Node>& out) {
    constexpr std::size_t few = 64;
    if (out.size() >= few && !reader_.cells().charge(sizeof(Node) + node.text.size())) {
      reader_.spend(SIZE_MAX);
    }
    if (reader_.spend(1 + (node.cell.size() + node.text.size()) / 256)) {
      out.push_back(std::move(node));
    }
  }

  // A name or an index alone needs no list of the children.
  void apply(const Segment& segment, const Node& node, std::vector<Node>& out) {
    if (!is_container(node.kind) || reader_.is_exhausted()) {
      return;
    }
    std::optional<std::vector<Node>> children;
    for (const Selector& selector : segment.selectors) {
      const auto* const name = std::get_if<std::string>(&selector);
      const auto* const index = std::get_if<std::int64_t>(&selector);
      if (!reader_.spend(1)) {
        return;
      }
      if (name == nullptr && index == nullptr) {
        if (!children) {
          children = reader_.children(node);
        }
        choose(selector, node, *children, out);
      } else if (auto found = name != nullptr ? reader_.member(node, *name)
                                              : reader_.element(node, *index)) {
        keep(std::move(*found), out);
      }
    }
    if (segment.descends) {
      for (const Node& child : children ? *std::move(children) : reader_.children(node)) {
        apply(segment, child, out);
      }
    }
  }

  void choose(const Selector& selector, const Node& node, const std::vector<Node>& children,
              std::vector<Node>& out) {
    const auto* const slice = std::get_if<Slice>(&selector);
    const auto* const filter = std::get_if<Expression>(&selector);
    if (slice != nullptr && node.kind != Kind::array) {
      return;
    }
    const Slice range = slice != nullptr ? *slice : Slice();
    const auto size = static_cast<std::int64_t>(children.size());
    const auto within = [size](std::int64_t i) {
      return std::clamp<std::int64_t>(i < 0 ? i + size : i, 0, size);
    };
    const std::int64_t end = within(range.end.value_or(size));
    for (std::int64_t i = within(range.begin.value_or(0)); i < end && !reader_.is_exhausted();
         i += range.step) {
      const Node& child = children[static_cast<std::size_t>(i)];
      if (filter == nullptr || holds(*filter, child)) {
        keep(child, out);
      }
    }
  }

  bool holds(const Expression& condition, const Node& current) {
    using enum Expression::Op;
    const auto holds_here = [&](const Expression& operand) { return holds(operand, current); };
    switch (condition.op) {
      case any:
        return std::ranges::any_of(condition.operands, holds_here);
      case all:
        return std::ranges::all_of(condition.operands, holds_here);
      case negation:
        return !holds_here(condition.operands.front());
      case literal:
      case from_current:
      case from_root:
        return !values(condition, current).empty();
      default:
        return compare(condition, current);
    }
  }

  // A comparison holds if it holds for any pair of values. != is the negation of ==.
  bool compare(const Expression& comparison, const Node& current) {
    const bool is_negated = comparison.op == Expression::Op::not_equal;
    const std::vector<Node> left = values(comparison.operands[0], current);
    const std::vector<Node> right = values(comparison.operands[1], current);
    for (const Node& a : left) {
      for (const Node& b : right) {
        // `values` has paid for the first pair.
        const bool is_first = &a == left.data() && &b == right.data();
        if (!is_first && !reader_.spend(1 + (a.text.size() + b.text.size()) / 256)) {
          return false;
        }
        if (compare(is_negated ? Expression::Op::equal : comparison.op, a, b)) {
          return !is_negated;
        }
      }
    }
    return is_negated;
  }

  bool compare(Expression::Op op, const Node& a, const Node& b) {
    using enum Expression::Op;
    if (op == matches) {
      return matches_pattern(a, b);
    }
    const std::partial_ordering order = order_of(a, b);
    switch (op) {
      case less:
        return std::is_lt(order);
      case less_or_equal:
        return std::is_lteq(order);
      case greater:
        return std::is_gt(order);
      case greater_or_equal:
        return std::is_gteq(order);
      default:
        return std::is_eq(order);
    }
  }

  std::vector<Node> values(const Expression& term, const Node& current) {
    using enum Expression::Op;
    if (!reader_.spend(1 + (term.text.size() + current.text.size()) / 256)) {
      return {};
    }
    if (term.op == literal) {
      return {Node{{}, term.text, kind_of(term.text), 0, 0, {}}};
    }
    return from(term.op == from_root ? root_ : current, term.segments);
  }

  std::partial_ordering order_of(const Node& a, const Node& b) {
    if (is_number(a.kind) && is_number(b.kind)) {
      return compare_numbers(number_of(a.text), number_of(b.text));
    }
    if (a.kind != b.kind) {
      return std::partial_ordering::unordered;
    }
    if (is_container(a.kind)) {
      return are_equal(reader_.value_of(a), reader_.value_of(b)) ? std::partial_ordering::equivalent
                                                                 : std::partial_ordering::unordered;
    }
    return a.kind == Kind::string ? unquote(a.text) <=> unquote(b.text)
                                  : a.text.view() <=> b.text.view();
  }

  bool matches_pattern(const Node& subject, const Node& pattern) {
    if (subject.kind != Kind::string || pattern.kind != Kind::string) {
      return false;
    }
    constexpr std::size_t max_kept = 16;
    auto found = patterns_.find(pattern.text.view());
    if (found == patterns_.end()) {
      if (patterns_.size() == max_kept) {
        patterns_.clear();
      }
      found =
          patterns_.try_emplace(std::string(pattern.text), unquote(pattern.text), reader_).first;
    }
    return found->second.is_found_in(unquote(subject.text));
  }

  Reader& reader_;
  const Node& root_;
  std::map<std::string, Pattern, std::less<>> patterns_;
};

}  // namespace

std::vector<Node> select(Reader& reader, std::span<const Segment> segments) {
  const auto root = reader.root();
  return root ? Search(reader, *root).from(*root, segments) : std::vector<Node>();
}

}  // namespace starling::json
