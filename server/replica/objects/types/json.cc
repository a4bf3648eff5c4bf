#include "server/replica/objects/types/json.h"

#include <optional>
#include <utility>

#include "common/try.h"

namespace starling::replica {
namespace {

// True if memory shows that no cell has this prefix.
bool lacks_json_prefix(const Cells& cells, std::string_view prefix) {
  const auto at = cells.lower_bound({CellKind::json_node, prefix});
  return !cells.has_gap_before(at) && (cells.is_end(at) || cells.kind(at) != CellKind::json_node ||
                                       !cells.cell(at).subkey.starts_with(prefix));
}

}  // namespace

// A walk passes all removed cells up to the next live one. Each number has a walk for its
// increments, which mostly finds none, so the walk is skipped if possible.
void JsonCells::walk(std::string_view prefix, const Visit& visit) {
  if (!tx_.has_changed(key_) && lacks_json_prefix(tx_.memtable().in_memory(key_), prefix)) {
    return;
  }
  tx_.for_each(key_, {CellKind::json_node, prefix}, CellKind::json_node,
               [&](const CellName& name, const CellValue& value) {
                 return name.subkey().starts_with(prefix) &&
                                visit(name.subkey(), std::get<DottedCell>(value))
                            ? MemTable::Walk::on
                            : MemTable::Walk::stop;
               });
}

json::Editor JsonCells::editor(json::Reader& reader) { return {reader, tx_.upcoming(), tx_.hlc()}; }

void JsonCells::write(const std::vector<json::Change>& changes) {
  for (const auto& [name, payload] : changes) {
    CellKey cell{key_, json::cell_name(name)};
    payload ? tx_.assign(std::move(cell), *payload) : tx_.remove(std::move(cell));
  }
}

void JsonCells::empty(std::span<const json::Id> containers) {
  constexpr std::size_t cells_per_walk = 1000;
  for (const json::Id container : containers) {
    const std::string head = json::name_in(container, json::Section::head);
    std::optional<CellName> next = json::cell_name(head);
    while (next && !tx_.error()) {
      std::vector<CellName> names;
      tx_.for_each(key_, *std::exchange(next, std::nullopt), CellKind::json_node,
                   [&](const CellName& name, const CellValue&) {
                     if (json::container_of(name.subkey()) != container) {
                       return MemTable::Walk::stop;
                     }
                     if (names.size() == cells_per_walk) {
                       next = name;
                       return MemTable::Walk::stop;
                     }
                     names.push_back(name);
                     return MemTable::Walk::on;
                   });
      for (CellName& name : names) {
        tx_.remove({key_, std::move(name)});
      }
    }
  }
}

std::expected<void, json::EditError> write_edits(Object& object, json::Editor& editor) {
  const auto changes = TRY(editor.finish());
  if (!changes.empty()) {
    JsonCells cells(object);
    object.transaction().keep_in_one_entry([&] {
      object.create(ObjectType::json);  // removes a deadline that the key has outlived
      cells.write(changes);
    });
    cells.empty(editor.containers_to_empty());
  }
  return {};
}

std::expected<void, json::EditError> set_document(Object& object, const json::Value& value) {
  JsonCells cells(object);
  json::Reader reader(cells);
  json::Editor editor = cells.editor(reader);
  editor.create(value);
  const auto changes = TRY(editor.finish());
  object.replace_keeping_ttl(ObjectType::json, [&] { cells.write(changes); });
  return {};
}

std::string document_text(const Object& object) {
  JsonCells cells(object);
  return object.holds(ObjectType::json) ? json::document_text(cells) : std::string();
}

}  // namespace starling::replica
