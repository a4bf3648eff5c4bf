// Reads the values of a JSON document from its cells.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/json/cells.h"
#include "crdt/json/value.h"
#include "crdt/short_string.h"

namespace starling::json {

// The work limit of one command in a document, in steps. Reading a value costs one step, and
// opening a container three more. Each 256 bytes of text cost one step.
inline constexpr std::size_t max_steps = 4'000'000;

// A value where it stands in a document, without its children.
struct Node {
  Subkey cell;  // its name; empty for the root
  Subkey text;  // as in Value; a number includes its increments
  Kind kind = Kind::null;
  std::uint8_t depth = 0;  // the containers around it
  Id id = 0;
  Rank rank;

  [[nodiscard]] std::string_view step() const { return step_of(cell); }
};

// For each array, the steps of its elements in their order.
using ArraySteps = std::map<Id, std::vector<std::string>>;

// Shows the latest of the concurrent values in a cell. Once the work limit is reached, all reads
// find nothing, so the caller checks `is_exhausted` once, at the end. Keeps a reference to the
// cells.
class Reader {
 public:
  explicit Reader(Cells& cells, std::size_t steps = max_steps) : cells_(cells), steps_(steps) {}

  [[nodiscard]] Cells& cells() const { return cells_; }
  // Returns false if too few steps are left.
  bool spend(std::size_t steps);
  [[nodiscard]] bool is_exhausted() const { return steps_ == 0; }

  [[nodiscard]] std::optional<Node> root() { return at({}, 0); }
  [[nodiscard]] std::optional<Node> member(const Node& object, std::string_view escaped_name);
  // A negative index counts from the end.
  [[nodiscard]] std::optional<Node> element(const Node& array, std::int64_t index);
  // In the order of the document; none for a scalar.
  [[nodiscard]] std::vector<Node> children(const Node& node);
  [[nodiscard]] std::size_t count_children(const Node& node);
  // The step of a child that exists, by its index in the order of names.
  [[nodiscard]] std::string step_at(const Node& container, std::size_t index);
  // One of the concurrent values in a cell, also one that has lost.
  [[nodiscard]] Node node_of(std::string_view cell, const Sibling& sibling, std::size_t depth);
  // A number as it was written, plus its increments.
  [[nodiscard]] Sum sum_of(std::string_view cell, const Stored& number);

  void write(const Node& node, TextWriter& out);
  // The result is incomplete if it exceeds the memory limit of the cells.
  [[nodiscard]] std::string text_of(const Node& node);
  [[nodiscard]] Value value_of(const Node& node);
  // The path of a cell, such as $.users[3].name. Adds the arrays on the path to `arrays`, so that
  // the next path need not walk them again.
  [[nodiscard]] std::string path_of(std::string_view cell, ArraySteps& arrays);

 private:
  [[nodiscard]] std::optional<Node> at(std::string_view cell, std::size_t depth);
  [[nodiscard]] bool open(const Node& node);

  Cells& cells_;
  std::size_t steps_;
  std::size_t unreported_steps_ = 0;
};

// The compact text of the whole document; empty if it has no root.
[[nodiscard]] std::string document_text(Cells& cells);

}  // namespace starling::json
