#include "server/replica/state_machine/json_conflicts.h"

#include <algorithm>
#include <set>
#include <vector>

#include "crdt/json/editor.h"
#include "crdt/mutants.h"
#include "server/replica/conflicts/conflict_finder.h"
#include "server/replica/state_machine/applied_json_cells.h"

namespace starling::replica {
namespace {

bool has_json_nodes(const Cells& cells) {
  const auto at = cells.lower_bound(CellName::first_at(CellKind::json_node));
  return !cells.is_end(at) && cells.kind(at) == CellKind::json_node;
}

bool is_alive(json::Cells& cells, json::Id container) {
  return container == 0 || !cells.read(json::name_in(container, json::Section::head)).empty();
}

// Drops the cached steps of an array if an op has inserted or removed this element.
void drop_outdated_steps(json::ArraySteps& arrays, json::Cells& cells, std::string_view name) {
  const auto array = arrays.find(json::container_of(name));
  if (array != arrays.end() && json::section_of(name) == json::Section::child &&
      std::ranges::binary_search(array->second, json::step_of(name), std::less<>()) ==
          cells.read(name).empty()) {
    arrays.erase(array);
  }
}

}  // namespace

// The value of a container lies in other cells, so the ConflictFinder cannot show it. The line has
// the path in place of the name of the cell.
void JsonConflicts::compare_values(AppliedJsonCells& cells, std::string_view name) {
  if (json::section_of(name) != json::Section::child || cells.read(name).siblings().size() < 2 ||
      !is_alive(cells, json::container_of(name)) || mutant("json_conflict_silent")) {
    return;
  }
  const DottedCell values = cells.read(name);
  json::Reader reader(cells);
  std::map<Dot, std::string> scalar_texts;
  const auto text_of = [&](const Sibling& one) -> const std::string& {
    const json::Node node = reader.node_of(name, one, 0);
    auto& texts = json::is_container(node.kind) ? cache_.container_texts : scalar_texts;
    const auto [text, is_new] = texts.try_emplace(one.dot);
    return is_new ? text->second = reader.text_of(node) : text->second;
  };
  const Sibling& winner = *values.winner();
  const std::string& won = text_of(winner);
  for (const Sibling& sibling : values.siblings()) {
    if (&sibling != &winner && text_of(sibling) != won) {
      journal_.note({ConflictKind::overwritten,
                     {cells.key(), {CellKind::json_root, reader.path_of(name, cache_.array_steps)}},
                     conflict_side(sibling.dot, sibling.hlc, text_of(sibling)),
                     conflict_side(winner.dot, winner.hlc, won)});
    }
  }
}

void JsonConflicts::note_orphans(const ObjectKey& key, std::string_view prefix) {
  if (!mutant("json_orphans_stay")) {
    orphans_.note({key, {CellKind::json_node, prefix}});
  }
}

void JsonConflicts::look_for_orphans(AppliedJsonCells& cells, std::string_view prefix) {
  if (!json::find_orphans(cells, prefix, 1).empty() || cells.has_failed()) {
    note_orphans(cells.key(), prefix);
  }
}

void JsonConflicts::check_document(const ObjectKey& key) {
  cache_ = {};
  AppliedJsonCells cells(memtable_, key);
  std::vector<std::string> contested(1);  // begins with the root
  cells.walk({}, [&](std::string_view name, const DottedCell& cell) {
    if (cell.siblings().size() > 1) {
      contested.emplace_back(name);
    }
    return true;
  });
  for (const std::string& name : contested) {
    compare_values(cells, name);
  }
  look_for_orphans(cells, {});
}

void JsonConflicts::check_cell(const ObjectKey& key, std::string_view name) {
  AppliedJsonCells cells(memtable_, key);
  if (is_alive(cells, json::container_of(name))) {
    compare_values(cells, name);
    look_for_orphans(cells, json::section_of(name) == json::Section::child ? json::sums_of(name)
                                                                           : std::string(name));
  } else if (!cells.read(name).empty() || cells.has_failed()) {
    note_orphans(key, name.substr(0, json::id_bytes));
  }
}

void JsonConflicts::check_entry(const Entry& entry) {
  std::set<ObjectKey> killed;
  // The cells of these need no lookup. Nobody else has written into a container that the entry
  // creates, and one walk finds the rest of a container that it removes.
  std::set<json::Id> whole_containers;
  std::vector<const CellKey*> edited;
  for (const Op& op : entry.ops) {
    const ObjectKey& key = op.key.object;
    const std::string_view name = op.key.cell.subkey();
    if (const auto* const kill = std::get_if<Kill>(&op.change)) {
      if (kill->level != ScopeLevel::key) {
        cache_ = {};
      } else if (has_json_nodes(memtable_.in_memory(key))) {
        killed.insert(key);
      }
      continue;
    }
    if (object_type(op.key.cell.kind()) != ObjectType::json || killed.contains(key)) {
      continue;
    }
    AppliedJsonCells cells(memtable_, key);
    if (json::section_of(name) == json::Section::head) {
      whole_containers.insert(json::container_of(name));
      if (!std::holds_alternative<Assign>(op.change)) {
        look_for_orphans(cells, name.substr(0, json::id_bytes));
      }
    } else if (!whole_containers.contains(json::container_of(name))) {
      drop_outdated_steps(cache_.array_steps, cells, name);
      edited.push_back(&op.key);
    }
  }
  for (const CellKey* const cell : edited) {
    check_cell(cell->object, cell->cell.subkey());
  }
  for (const ObjectKey& key : killed) {
    check_document(key);
  }
}

}  // namespace starling::replica
