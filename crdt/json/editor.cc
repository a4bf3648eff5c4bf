#include "crdt/json/editor.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "common/check.h"
#include "crdt/mutants.h"
#include "crdt/types/list.h"
#include "crdt/varint.h"

namespace starling::json {
namespace {

std::int64_t size_of_cell(std::string_view name, std::string_view payload) {
  return cell_overhead + static_cast<std::int64_t>(name.size() + payload.size());
}

std::int64_t size_of_cell(std::string_view name, const DottedCell& cell) {
  std::int64_t size = 0;
  for (const Sibling& sibling : cell.siblings()) {
    size += section_of(name) <= Section::child ? size_of_cell(name, sibling.bytes) : 0;
  }
  return size;
}

std::string prefix_of(Id container) {
  return name_in(container, Section::head).substr(0, id_bytes);
}

void add_containers(std::string_view name, const DottedCell& cell, std::vector<Id>& containers) {
  if (section_of(name) != Section::child) {
    return;
  }
  for (const Sibling& sibling : cell.siblings()) {
    if (const Stored stored = decode_stored(sibling.bytes); is_container(kind_of(stored.text))) {
      containers.push_back(stored.id);
    }
  }
}

// An element that came with its array has only the line of a list position. The rest is zero.
std::string first_position(std::size_t index) {
  std::string position;
  put_be(position, std::uint64_t{1} << 63 | index);
  return position;
}

std::string whole_position(std::string step) {
  step.resize(step.empty() ? 0 : std::max(step.size(), list_step_size));
  return step;
}

Value without_null_members(const Value& patch) {
  if (patch.kind() != Kind::object) {
    return patch;
  }
  Value value{patch.text, patch.name};
  for (const Value& member : patch.children) {
    if (member.kind() != Kind::null) {
      value.children.push_back(without_null_members(member));
    }
  }
  return value;
}

}  // namespace

std::string message(EditError error) {
  switch (error) {
    case EditError::too_deep:
      return "recursion limit exceeded: a document may have a depth of " +
             std::to_string(max_depth);
    case EditError::too_large:
      return "the document would exceed the size limit of " + std::to_string(max_size >> 20) +
             " MiB, in which each value counts as its text plus 45 to 80 bytes, and an object or "
             "array about twice that; split it into several keys";
    case EditError::too_much_work:
      return "the path exceeds the work limit of " + std::to_string(max_steps) +
             " steps; name the values more exactly";
    case EditError::no_position:
      break;
  }
  return "the array has no room left between these elements; JSON.SET the array, which numbers it "
         "anew";
}

void Editor::add(Change change) {
  if (!reader_.cells().charge(change.name.size() + (change.payload ? change.payload->size() : 0)) ||
      added_bytes_ > size_limit_) {
    error_ = EditError::too_large;
  }
  changes_.push_back(std::move(change));
}

void Editor::put(const std::string& cell, Rank rank, const Value& value, std::size_t depth) {
  const Kind kind = value.kind();
  if (is_container(kind) && depth >= max_depth) {
    error_ = EditError::too_deep;
  }
  if (error_) {
    return;
  }
  const Id id = mutant("json_container_shared") ? hash_key(cell) : id_of(next_dot());
  const auto assign = [&](std::string name, std::string payload) {
    added_bytes_ += size_of_cell(name, payload);
    add({std::move(name), std::move(payload)});
  };
  assign(cell, encode({rank, value.text, id}));
  if (cell.empty()) {
    new_root_ = is_container(kind) ? id : 0;
  }
  if (is_container(kind)) {
    assign(name_in(id, Section::head), cell);
  }
  for (std::size_t i = 0; i < value.children.size(); ++i) {
    const Value& child = value.children[i];
    const bool is_member = kind == Kind::object;
    put(name_in(id, Section::child, is_member ? child.name : first_position(i)),
        {0, is_member ? i : 0}, child, depth + 1);
  }
}

// Removes everything that belongs to the values in a cell, but not the cell.
void Editor::drop_values(std::string_view cell) {
  rewritten_.emplace(cell);
  std::vector<Id> containers;
  const DottedCell& values = reader_.cells().read(cell);
  removed_bytes_ += size_of_cell(cell, values);
  add_containers(cell, values, containers);
  const auto has_sums = [](const Sibling& sibling) {
    return is_number(kind_of(decode_stored(sibling.bytes).text));
  };
  if (std::ranges::any_of(values.siblings(), has_sums)) {
    reader_.cells().walk(sums_of(cell), [&](std::string_view name, const DottedCell&) {
      add({std::string(name), std::nullopt});
      return true;
    });
  }
  for (const Id container : containers) {
    drop_container(container);
  }
}

void Editor::drop_container(Id container) {
  std::vector<Id> left{container};
  while (!left.empty() && !error_) {
    const Id next = left.back();
    left.pop_back();
    if (!removed_.insert(next).second) {
      continue;
    }
    reader_.cells().walk(prefix_of(next), [&](std::string_view name, const DottedCell& cell) {
      removed_bytes_ += size_of_cell(name, cell);
      if (!mutant("json_subtree_stays")) {
        add_containers(name, cell, left);
      }
      if (constexpr std::size_t max_named = 1000; changes_.size() < max_named) {
        add({std::string(name), std::nullopt});
      } else if (to_empty_.empty() || to_empty_.back() != next) {
        to_empty_.push_back(next);
      }
      return !error_;
    });
  }
}

void Editor::create(const Value& value, std::int64_t size_limit) {
  size_limit_ = size_limit;
  put({}, {}, value, 0);
}

// A client may have edited the unfinished copy. Its values and its deletes stay.
void Editor::extend(const Node& container, const Value& part,
                    std::span<const std::uint64_t> first_indexes) {
  size_limit_ = INT64_MAX;
  const bool is_object = container.kind == Kind::object;
  for (std::size_t i = 0; i < part.children.size() && part.kind() == container.kind; ++i) {
    const Value& child = part.children[i];
    const std::uint64_t index = first_indexes.front() + i;
    const std::string cell =
        name_in(container.id, Section::child, is_object ? child.name : first_position(index));
    const Sibling* const present = reader_.cells().read(cell).winner();
    const bool continues = i == 0 && first_indexes.size() > 1;
    if (continues && present != nullptr) {
      extend(reader_.node_of(cell, *present, container.depth + 1U), child,
             first_indexes.subspan(1));
    } else if (!continues && present == nullptr) {
      put(cell, {0, is_object ? index : 0}, child, container.depth + 1U);
    }
  }
}

// The assignment comes first, so that a notification can tell a replacement from a delete.
void Editor::replace(const Node& node, const Value& value) {
  if (!is_gone(node)) {
    put(std::string(node.cell), node.rank, value, node.depth);
    drop_values(node.cell);
  }
}

void Editor::add_member(const Node& object, std::string_view escaped_name, const Value& value) {
  const std::string cell = name_in(object.id, Section::child, escaped_name);
  if (!is_gone(object) && rewritten_.insert(cell).second) {
    put(cell, {time_, next_dot().n}, value, object.depth + 1U);
  }
}

void Editor::insert(const Node& array, std::size_t index, std::size_t length,
                    std::span<const Value> values) {
  STARLING_CHECK(index <= length);
  std::string before = whole_position(index > 0 ? reader_.step_at(array, index - 1) : "");
  const std::string after = whole_position(index < length ? reader_.step_at(array, index) : "");
  for (const Value& value : values) {
    auto position =
        list_position(before, after, mutant("json_position_shared") ? Dot() : next_dot());
    if (!position) {
      error_ = EditError::no_position;
    }
    if (error_ || is_gone(array)) {
      return;
    }
    before = std::move(*position);
    put(name_in(array.id, Section::child, before), {}, value, array.depth + 1U);
  }
}

bool Editor::remove(const Node& node) {
  if (is_gone(node)) {
    return false;
  }
  add({std::string(node.cell), std::nullopt});
  drop_values(node.cell);
  return true;
}

void Editor::add_up_to(const Node& number, Number result) {
  const Sibling* const winner = reader_.cells().read(number.cell).winner();
  if (winner == nullptr || is_gone(number)) {
    return;
  }
  const Sum written = Sum::of(number_of(decode_stored(winner->bytes).text));
  const std::string prefix = sums_of(number.cell, number.id);
  std::map<std::string, Sum> parts;
  reader_.cells().walk(prefix, [&](std::string_view name, const DottedCell& part) {
    parts.emplace(name, Sum::decode(part.winner()->bytes));
    return reader_.spend(1);
  });
  const auto sum = [&] {  // in the order in which a reader adds them
    return std::accumulate(
        parts.begin(), parts.end(), written,
        [](const Sum& so_far, const auto& part) { return so_far + part.second; });
  };
  const Sum increment = sum().distance_to(result);
  constexpr std::uint8_t slots = 64;
  for (std::uint8_t slot = 0; slot < slots; ++slot) {
    std::string name =
        own_sum_name(prefix, mutant("json_sum_shared") ? Origin() : first_.origin, slot);
    Sum& part = parts[name];
    const Sum before = std::exchange(part, part + increment);
    if (sum().number() == result) {
      add({std::move(name), part.encode()});
      return;
    }
    part = before;
  }
  replace(number, {json::text_of(result)});  // the sum has overflowed the range of a double
}

void Editor::merge(const Node& node, const Value& patch) {
  if (patch.kind() != Kind::object || node.kind != Kind::object) {
    replace(node, without_null_members(patch));
    return;
  }
  for (const Value& member : patch.children) {
    const auto old = reader_.member(node, member.name);
    if (old && member.kind() == Kind::null) {
      remove(*old);
    } else if (old) {
      merge(*old, member);
    } else if (member.kind() != Kind::null) {
      add_member(node, member.name, without_null_members(member));
    }
  }
}

void Editor::remove_orphan(std::string_view name) {
  std::vector<Id> containers;
  add_containers(name, reader_.cells().read(name), containers);
  add({std::string(name), std::nullopt});
  for (const Id container : containers) {
    drop_container(container);
  }
  removed_bytes_ = 0;  // several nodes may remove the same orphan
}

void Editor::update_size() {
  const std::int64_t growth = added_bytes_ - removed_bytes_;
  const auto root = new_root_ || growth == 0 ? std::nullopt : reader_.root();
  const Id container = root && is_container(root->kind) ? root->id : new_root_.value_or(0);
  if (container == 0) {
    return;
  }
  const std::string prefix = name_in(container, Section::size);
  std::string name = own_name(prefix, first_.origin);
  Int128 own = root ? growth : added_bytes_;
  if (root) {
    Int128 all = growth;
    reader_.cells().walk(prefix, [&](std::string_view other, const DottedCell& cell) {
      const std::int64_t bytes = saturate(ByteReader(cell.winner()->bytes).signed_varint());
      all += bytes;
      own += other == name ? bytes : 0;
      return true;
    });
    if (all > size_limit_ && growth > 0) {
      const std::int64_t counted = size_of(reader_, *root) + growth;
      own += counted - all;
      error_ = counted > size_limit_ ? std::optional(EditError::too_large) : std::nullopt;
    }
  }
  std::string payload;
  put_signed(payload, own);
  changes_.push_back({std::move(name), std::move(payload)});
}

std::expected<std::vector<Change>, EditError> Editor::finish() {
  if (!error_) {
    update_size();
  }
  if (error_ || reader_.is_exhausted()) {
    return std::unexpected(reader_.is_exhausted() ? EditError::too_much_work : *error_);
  }
  return std::move(changes_);
}

std::int64_t size_of(Reader& reader, const Node& node) {
  std::int64_t size = size_of_cell(node.cell, reader.cells().read(node.cell));
  std::vector<Id> left(is_container(node.kind) ? 1 : 0, node.id);
  while (!left.empty() && reader.spend(1)) {
    const Id next = left.back();
    left.pop_back();
    reader.cells().walk(prefix_of(next), [&](std::string_view name, const DottedCell& cell) {
      size += size_of_cell(name, cell);
      add_containers(name, cell, left);
      return reader.spend(1);
    });
  }
  return size;
}

// The walk must not read, so it only lists the cells that may be orphans. Those of a container
// follow its head.
std::vector<std::string> find_orphans(Cells& cells, std::string_view prefix, std::size_t max) {
  Id alive = container_of(prefix);
  if (alive != 0 && cells.read(name_in(alive, Section::head)).empty()) {
    alive = 0;
  }
  std::vector<std::string> orphans;
  std::vector<std::string> sums;
  cells.walk(prefix, [&](std::string_view name, const DottedCell&) {
    const Id container = container_of(name);
    if (section_of(name) == Section::head) {
      alive = container;
    } else if (container != alive) {
      orphans.emplace_back(name);
    } else if (section_of(name) == Section::sum) {
      sums.emplace_back(name);
    }
    return orphans.size() < max;
  });
  for (std::string& name : sums) {
    const SumOwner owner = owner_of_sum(name);
    if (std::ranges::none_of(cells.read(owner.cell).siblings(), [&](const Sibling& sibling) {
          return decode_stored(sibling.bytes).id == owner.tag;
        })) {
      orphans.push_back(std::move(name));
    }
  }
  return orphans;
}

}  // namespace starling::json
