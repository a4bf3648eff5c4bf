// `explain`: the cells of a key with their dots, as JSON.
#include <cstddef>
#include <string>
#include <string_view>

#include "common/try.h"
#include "crdt/types/stream.h"
#include "crdt/varint.h"
#include "server/replica/admin/explain.h"
#include "server/replica/base/bytes_json.h"
#include "server/replica/base/text_format.h"

namespace starling::replica {
namespace {

std::string_view kind_name(CellKind kind) {
  switch (kind) {
    case CellKind::header:
      return "header";
    case CellKind::string_register:
      return "register";
    case CellKind::string_totals:
      return "increments";
    case CellKind::hyperloglog_root:
      return "registers";
    case CellKind::hyperloglog_chunk:
      return "chunk of registers";
    case CellKind::bitmap_root:
      return "bitmap";
    case CellKind::bitmap_chunk:
      return "chunk of bits";
    case CellKind::json_root:
      return "JSON root";
    case CellKind::json_node:
      return "JSON node";
    case CellKind::mv_register:
      return "mv register";
    case CellKind::flag:
      return "flag";
    case CellKind::set_element:
      return "element";
    case CellKind::rw_element:
      return "add";
    case CellKind::rw_removal:
      return "remove";
    case CellKind::dw_flag:
      return "enable";
    case CellKind::dw_disable:
      return "disable";
    case CellKind::hash_field:
      return "field";
    case CellKind::hash_totals:
      return "field increments";
    case CellKind::scored_member:
      return "member";
    case CellKind::scored_totals:
      return "score increments";
    case CellKind::list_element:
      return "list element";
    case CellKind::stream_state:
      return "last ID";
    case CellKind::stream_entry:
      return "stream entry";
    case CellKind::deadline:
      return "deadline";
    case CellKind::field_deadline:
      return "field deadline";
  }
  return "cell";
}

// The bytes of a cell that are metadata: everything except key, values and totals.
std::size_t metadata_bytes(const CellName& name, const CellValue& value) {
  if (const auto* totals = std::get_if<OriginTotals>(&value)) {
    return totals->parts().size() * 12;
  }
  std::size_t bytes = 1;
  for (const Sibling& sibling : std::get<DottedCell>(value).siblings()) {
    std::string n;
    put_varint(n, sibling.dot.n);
    bytes += 1 + n.size() + (has_payload(name.kind()) ? sizeof(Hlc) : 0);
  }
  return bytes;
}

}  // namespace

void Explainer::write_dot(JsonWriter& json, const Dot& dot) const {
  json.key("node").value(node_name(dot.origin.node));
  json.key("epoch").value(std::uint64_t{dot.origin.epoch});
  json.key("n").value(dot.n);
}

void Explainer::write_seen_by(JsonWriter& json, const Dot& dot) const {
  json.key("seen_by").begin_array();
  for (const std::string& name : seen_by(dot)) {
    json.value(name);
  }
  json.end_array();
}

void Explainer::write_parts(JsonWriter& json, const OriginTotals& totals) const {
  json.key("parts").begin_array();
  for (const TotalPart& part : totals.parts()) {
    json.begin_object();
    write_dot(json, {part.origin, part.n});
    json.key("total").value(saturate(part.total.units));
    json.key("base").value(saturate(part.base.units));
    json.key("live").value(part.live());
    write_seen_by(json, {part.origin, part.n});
    json.end_object();
  }
  json.end_array();
}

void Explainer::write_siblings(JsonWriter& json, CellKind kind, const DottedCell& dotted) const {
  json.key("siblings").begin_array();
  for (const Sibling& sibling : dotted.siblings()) {
    json.begin_object();
    write_dot(json, sibling.dot);
    if (has_payload(kind)) {
      json.key("time").value(utc(hlc_unix_ms(sibling.hlc)));
      json.key("value");
      write_bytes(json, clipped(sibling.bytes));
    }
    json.key("winner").value(&sibling == dotted.winner());
    write_seen_by(json, sibling.dot);
    json.end_object();
  }
  json.end_array();
}

void Explainer::write_cell(JsonWriter& json, const Cell& cell) const {
  json.begin_object();
  json.key("kind").value(kind_name(cell.name.kind()));
  if (cell.name.kind() == CellKind::header) {
    json.key("subkey").value(type_name(cell.name.subkey().empty()
                                           ? ObjectType::none
                                           : static_cast<ObjectType>(cell.name.subkey()[0])));
  } else if (!cell.name.subkey().empty()) {
    json.key("subkey");
    cell.name.kind() == CellKind::stream_entry
        ? (void)json.value(stream_id_text(stream_id(cell.name.subkey())))
        : write_bytes(json, cell.name.subkey());
  }
  json.key("metadata_bytes").value(std::uint64_t{metadata_bytes(cell.name, cell.value)});
  if (const auto* totals = std::get_if<OriginTotals>(&cell.value)) {
    write_parts(json, *totals);
  } else {
    write_siblings(json, cell.name.kind(), std::get<DottedCell>(cell.value));
  }
  json.end_object();
}

StoreResult<std::string> Explainer::explain(const ObjectKey& key) {
  const auto found = TRY(find(key));
  std::size_t metadata = 0;
  JsonWriter json;
  json.begin_object();
  json.key("key");
  write_bytes(json, key.key);
  json.key("type").value(type_name(client_type(found.visible_type())));
  json.key("cells").begin_array();
  for (const Cell& cell : found.cells) {
    metadata += metadata_bytes(cell.name, cell.value);
    write_cell(json, cell);
  }
  json.end_array();
  json.key("truncated").value(found.truncated);
  json.key("metadata_bytes").value(std::uint64_t{metadata});
  json.end_object();
  return json.take();
}

}  // namespace starling::replica
