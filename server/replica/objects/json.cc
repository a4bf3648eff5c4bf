#include "server/replica/objects/json.h"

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

json::Editor JsonCells::editor(json::Reader& reader) {
  tx_.keep_in_one_entry();
  return {reader, tx_.upcoming(), tx_.hlc()};
}

void JsonCells::write(const std::vector<json::Change>& changes) {
  for (const auto& [name, payload] : changes) {
    CellKey cell{key_, json::cell_name(name)};
    payload ? tx_.assign(std::move(cell), *payload) : tx_.remove(std::move(cell));
  }
}

std::expected<void, json::EditError> write_edits(Object& object, json::Editor& editor) {
  const auto changes = editor.finish();
  if (!changes) {
    return std::unexpected(changes.error());
  }
  if (!changes->empty()) {
    object.create(ObjectType::json);  // removes a deadline that the key has outlived
    JsonCells(object).write(*changes);
  }
  return {};
}

std::expected<void, json::EditError> set_document(Object& object, const json::Value& value) {
  JsonCells cells(object);
  json::Reader reader(cells);
  json::Editor editor(reader, object.transaction().upcoming(), object.transaction().hlc());
  editor.create(value);
  const auto changes = editor.finish();
  if (!changes) {
    return std::unexpected(changes.error());
  }
  object.replace_keeping_ttl(ObjectType::json, [&] { cells.write(*changes); });
  return {};
}

std::string document_text(const Object& object) {
  JsonCells cells(object);
  return object.holds(ObjectType::json) ? json::document_text(cells) : std::string();
}

}  // namespace starling::replica
