// Looks for conflicts and orphans where concurrent writes have met in a JSON document.
#include <set>
#include <string>
#include <vector>

#include "crdt/mutants.h"
#include "server/replica/objects/json.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {
namespace {

bool has_json_nodes(const Cells& cells) {
  const auto at = cells.lower_bound(CellName::first_at(CellKind::json_node));
  return !cells.is_end(at) && cells.kind(at) == CellKind::json_node;
}

bool is_alive(JsonCells& cells, json::Id container) {
  return container == 0 || !cells.read(json::name_in(container, json::Section::head)).empty();
}

// The value of a container lies in other cells, so the ConflictFinder cannot show it. The line has
// the path in place of the name of the cell.
void compare_values(JsonCells& cells, const ObjectKey& key, std::string_view name,
                    ConflictJournal& journal) {
  if (cells.read(name).siblings().size() < 2 || !is_alive(cells, json::container_of(name))) {
    return;
  }
  const DottedCell values = cells.read(name);
  json::Reader reader(cells);
  const auto text_of = [&](const Sibling& one) {
    return reader.text_of(reader.node_of(name, one, 0));
  };
  const Sibling& winner = *values.winner();
  const std::string won = text_of(winner);
  for (const Sibling& sibling : values.siblings()) {
    if (const std::string lost = &sibling == &winner ? won : text_of(sibling); lost != won) {
      journal.note({ConflictKind::overwritten,
                    {key, {CellKind::json_root, reader.path_of(name)}},
                    conflict_side(sibling.dot, sibling.hlc, lost),
                    conflict_side(winner.dot, winner.hlc, won)});
    }
  }
}

// The prefix of the cells that a change of this one may have made orphans, or that are with it.
std::string place_around(JsonCells& cells, std::string_view name) {
  if (!is_alive(cells, json::container_of(name))) {
    return std::string(name.substr(0, json::id_bytes));
  }
  return json::section_of(name) == json::Section::child ? json::sums_of(name) : std::string(name);
}

}  // namespace

void Group::look_at_json(const ObjectKey& key, std::optional<std::string_view> name) {
  Transaction reading(memtable_, self_, 1, 0);
  JsonCells cells(reading, key);
  std::vector<std::string> contested;
  if (!name) {
    contested.emplace_back();
    cells.walk({}, [&](std::string_view other, const DottedCell& cell) {
      if (cell.siblings().size() > 1) {
        contested.emplace_back(other);
      }
      return true;
    });
  } else {
    contested.emplace_back(*name);
  }
  for (const std::string& cell : contested) {
    if (json::section_of(cell) == json::Section::child && !mutant("json_conflict_silent")) {
      compare_values(cells, key, cell, conflicts_);
    }
  }
  const std::string place = name ? place_around(cells, *name) : std::string();
  if ((!json::find_orphans(cells, place, 1).empty() || reading.error()) &&
      !mutant("json_orphans_stay")) {
    orphans_.note({key, {CellKind::json_node, place}});
  }
}

void Group::look_at_json(const Entry& entry) {
  std::set<json::Id> created;  // nobody else has written into these containers
  for (const Op& op : entry.ops) {
    const std::string_view name = op.key.cell.subkey();
    if (const auto* const kill = std::get_if<Kill>(&op.change)) {
      if (kill->level == ScopeLevel::key && has_json_nodes(memtable_.in_memory(op.key.object))) {
        look_at_json(op.key.object, std::nullopt);
      }
    } else if (object_type(op.key.cell.kind()) != ObjectType::json) {
      continue;
    } else if (json::section_of(name) == json::Section::head &&
               std::holds_alternative<Assign>(op.change)) {
      created.insert(json::container_of(name));
    } else if (!created.contains(json::container_of(name))) {
      look_at_json(op.key.object, name);
    }
  }
}

}  // namespace starling::replica
