#include "server/replica/objects/json.h"

#include <limits>

#include "wire/json/parse.h"

namespace starling::replica {

void JsonCells::walk(std::string_view prefix, const Visit& visit) {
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

std::expected<void, json::EditError> set_document(Object& object, const json::Value& value,
                                                  JsonWrite write) {
  JsonCells cells(object);
  json::Reader reader(cells);
  json::Editor editor(reader, object.transaction().upcoming(), object.transaction().hlc());
  editor.create(
      value, write == JsonWrite::set ? json::max_size : std::numeric_limits<std::int64_t>::max());
  const auto changes = editor.finish();
  if (!changes) {
    return std::unexpected(changes.error());
  }
  if (write == JsonWrite::set) {
    object.replace_keeping_ttl(ObjectType::json, [&] { cells.write(*changes); });
  } else {
    object.transaction().keep_in_one_entry();
    object.clear_for(ObjectType::json);
    cells.write(*changes);
  }
  return {};
}

std::expected<void, std::string> restore_document(Object& object, std::string_view text) {
  const auto value =
      json::parse(text, [&](std::size_t bytes) { return object.transaction().charge(bytes); });
  if (!value) {
    return std::unexpected(value.error());
  }
  if (const auto set = set_document(object, *value, JsonWrite::copy); !set) {
    return std::unexpected(json::message(set.error()));
  }
  return {};
}

std::string document_text(const Object& object) {
  JsonCells cells(object);
  return object.holds(ObjectType::json) ? json::document_text(cells) : std::string();
}

}  // namespace starling::replica
