#include "crdt/json/reader.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "crdt/mutants.h"

namespace starling::json {
namespace {

constexpr std::size_t bytes_per_step = 256;
constexpr std::size_t steps_to_open = 3;
// Smaller lists of children are not charged, because they are freed soon.
constexpr std::size_t few_children = 1024;
constexpr std::size_t few_bytes = 1024;

Node written_node(std::string_view cell, const Sibling& sibling, std::size_t depth) {
  const Stored stored = decode_stored(sibling.bytes);
  return {cell,      stored.text, kind_of(stored.text), static_cast<std::uint8_t>(depth),
          stored.id, stored.rank};
}

void set_number(Node& node, const Sum& sum) {
  node.text = json::text_of(sum.number());
  node.kind = kind_of(node.text);
}

std::string member_segment(std::string_view name) {
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_plain) ? "." + std::string(name)
                                                              : "[\"" + std::string(name) + "\"]";
}

}  // namespace

bool Reader::spend(std::size_t steps) {
  constexpr std::size_t steps_per_report = 1024;
  steps = std::min(steps, steps_);
  steps_ -= steps;
  unreported_steps_ += steps;
  if (unreported_steps_ >= steps_per_report && !cells_.step(std::exchange(unreported_steps_, 0))) {
    steps_ = 0;
  }
  return steps_ > 0;
}

// Only a faulty peer writes deeper containers, or one that contains itself.
bool Reader::open(const Node& node) {
  return is_container(node.kind) && node.depth < max_depth && spend(steps_to_open);
}

std::optional<Node> Reader::at(std::string_view cell, std::size_t depth) {
  const Sibling* const winner = cells_.read(cell).winner();
  if (winner == nullptr) {
    return std::nullopt;
  }
  Node node = node_of(cell, *winner, depth);
  return spend(1 + (cell.size() + node.text.size()) / bytes_per_step)
             ? std::optional(std::move(node))
             : std::nullopt;
}

Node Reader::node_of(std::string_view cell, const Sibling& sibling, std::size_t depth) {
  Node node = written_node(cell, sibling, depth);
  if (is_number(node.kind)) {
    const Sum sum = sum_of(cell, {{}, node.text, node.id});
    if (const Sum written = Sum::of(number_of(node.text));
        sum.total != written.total || sum.is_real != written.is_real) {
      set_number(node, sum);
    }
  }
  return node;
}

Sum Reader::sum_of(std::string_view cell, const Stored& number) {
  Sum sum = Sum::of(number_of(number.text));
  const std::string prefix =
      mutant("json_sums_of_old_number") ? sums_of(cell) : sums_of(cell, number.id);
  cells_.walk(prefix, [&](std::string_view, const DottedCell& part) {
    sum = sum + Sum::decode(part.winner()->bytes);
    return spend(1);
  });
  return sum;
}

std::optional<Node> Reader::member(const Node& object, std::string_view escaped_name) {
  return object.kind == Kind::object && open(object)
             ? at(name_in(object.id, Section::child, escaped_name), object.depth + 1U)
             : std::nullopt;
}

std::optional<Node> Reader::element(const Node& array, std::int64_t index) {
  if (array.kind != Kind::array) {
    return std::nullopt;
  }
  index += index < 0 ? static_cast<std::int64_t>(count_children(array)) : 0;
  const std::string step = index < 0 ? "" : step_at(array, static_cast<std::size_t>(index));
  return step.empty() ? std::nullopt
                      : at(name_in(array.id, Section::child, step), array.depth + 1U);
}

std::size_t Reader::count_children(const Node& node) {
  std::size_t count = 0;
  if (open(node)) {
    cells_.walk(name_in(node.id, Section::child), [&](std::string_view, const DottedCell&) {
      ++count;
      return spend(1);
    });
  }
  return count;
}

std::string Reader::step_at(const Node& container, std::size_t index) {
  std::string step;
  if (open(container)) {
    cells_.walk(name_in(container.id, Section::child),
                [&](std::string_view name, const DottedCell&) {
                  if (index-- > 0) {
                    return spend(1);
                  }
                  step = step_of(name);
                  return false;
                });
  }
  return step;
}

std::vector<Node> Reader::children(const Node& node) {
  std::vector<Node> found;
  if (!open(node)) {
    return found;
  }
  found.reserve(8);
  std::vector<std::string> incremented;
  const std::string prefix = name_in(node.id, Section::head).substr(0, id_bytes);
  cells_.walk(prefix, [&](std::string_view name, const DottedCell& cell) {
    const Sibling& winner = mutant("json_first_sibling_read") ? cell.siblings()[0] : *cell.winner();
    if (section_of(name) == Section::child) {
      found.push_back(written_node(name, winner, node.depth + 1U));
      const std::size_t bytes = name.size() + winner.bytes.size();
      if ((found.size() > few_children || bytes > few_bytes) && !cells_.charge(bytes)) {
        steps_ = 0;
      }
    } else if (section_of(name) == Section::sum) {
      if (auto owner = owner_of_sum(name);
          incremented.empty() || incremented.back() != owner.cell) {
        incremented.push_back(std::move(owner.cell));
      }
    }
    return spend(1 + (name.size() + winner.bytes.size()) / bytes_per_step);
  });
  for (const std::string& cell : incremented) {
    const auto child = std::ranges::lower_bound(found, std::string_view(cell), {},
                                                [](const Node& one) { return one.cell.view(); });
    if (child != found.end() && child->cell.view() == cell && is_number(child->kind)) {
      set_number(*child, sum_of(cell, {{}, child->text, child->id}));
    }
  }
  if (node.kind == Kind::object && !std::ranges::is_sorted(found, {}, &Node::rank)) {
    std::ranges::sort(found, [](const Node& a, const Node& b) {
      return a.rank != b.rank ? a.rank < b.rank : a.cell.view() < b.cell.view();
    });
  }
  return found;
}

void Reader::write(const Node& node, TextWriter& out) {
  if (!is_container(node.kind)) {
    out.scalar(node.text);
    return;
  }
  out.open(node.kind);
  for (const Node& child : children(node)) {
    if (out.is_full()) {
      break;
    }
    node.kind == Kind::object ? out.member(child.step()) : out.element();
    write(child, out);
  }
  out.close(node.kind);
}

std::string Reader::text_of(const Node& node) {
  TextWriter out({}, SIZE_MAX, [this](std::size_t bytes) { return cells_.charge(bytes); });
  write(node, out);
  return out.take();
}

Value Reader::value_of(const Node& node) {
  Value value{std::string(node.text)};
  for (const Node& child : children(node)) {
    value.children.push_back(value_of(child));
    value.children.back().name = node.kind == Kind::object ? child.step() : "";
  }
  return value;
}

std::string Reader::path_of(std::string_view cell, ArraySteps& arrays) {
  std::string path;
  std::string name(cell);
  for (std::size_t depth = 0; !name.empty() && depth < max_depth; ++depth) {
    const Id container = container_of(name);
    const Sibling* const head = cells_.read(name_in(container, Section::head)).winner();
    std::string parent(head == nullptr ? std::string_view() : head->bytes.view());
    const auto is_this_array = [&](const Sibling& sibling) {
      const Stored stored = decode_stored(sibling.bytes);
      return stored.id == container && stored.text == "[";
    };
    if (std::ranges::any_of(cells_.read(parent).siblings(), is_this_array)) {
      std::vector<std::string>& steps = arrays[container];
      if (steps.empty()) {
        cells_.walk(name_in(container, Section::child),
                    [&](std::string_view element, const DottedCell&) {
                      steps.emplace_back(step_of(element));
                      return true;
                    });
      }
      const auto index =
          std::ranges::lower_bound(steps, step_of(name), std::less<>()) - steps.begin();
      path.insert(0, "[" + std::to_string(index) + "]");
    } else {
      path.insert(0, member_segment(step_of(name)));
    }
    name = std::move(parent);
  }
  return "$" + path;
}

std::string document_text(Cells& cells) {
  Reader reader(cells, SIZE_MAX);
  const auto root = reader.root();
  return root ? reader.text_of(*root) : std::string();
}

}  // namespace starling::json
