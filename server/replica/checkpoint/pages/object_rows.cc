#include "server/replica/checkpoint/pages/object_rows.h"

#include "crdt/json/reader.h"
#include "crdt/types/bitmap.h"
#include "crdt/types/hyperloglog.h"
#include "server/replica/base/deadline_clocks.h"

namespace starling::replica {

void ObjectRows::add(const CellKey& key, const CellValue& value) {
  if (key.cell.kind() == CellKind::field_deadline) {
    field_deadlines_->emplace(key.cell.subkey(), std::get<DottedCell>(value));
    return;
  }
  if (is_removal(key.cell.kind()) && is_present(value)) {
    masked_->emplace(masked_kind(key.cell.kind()), key.cell.subkey());
  }
  (void)look_at(key, value);
  cells_.add(key.cell.kind(), is_present(value) ? 1 : 0, /*beside_twin=*/false);
  if ((is_value(key.cell.kind()) || is_json(key.cell.kind())) && is_present(value) &&
      !masked_->contains(key.cell)) {
    rows_[object_type(key.cell.kind())].push_back({key.cell, value});
  }
}

MemTable::Walk ObjectRows::look_at(const CellKey& key, const CellValue& value) {
  if (key.cell.kind() == CellKind::stream_state && key.cell.subkey().empty()) {
    last_id_ = stream_state(std::get<DottedCell>(value)).last;
  }
  return shown_.see(key.cell, value);
}

std::uint64_t ObjectRows::item_count(ObjectType type) const {
  const bool has_totals = (type == ObjectType::hash && cells_.field_totals > 0) ||
                          (type == ObjectType::sorted_set && cells_.member_totals > 0);
  return has_totals ? counted(rows_.at(type)).size() : static_cast<std::uint64_t>(cells_.of(type));
}

std::map<std::string_view, ObjectRows::Counted> ObjectRows::counted(const Rows& rows) {
  std::map<std::string_view, Counted> found;
  for (const auto& [name, value] : rows) {
    Counted& one = found[name.subkey()];
    if (const auto* totals = std::get_if<OriginTotals>(&value)) {
      one.increments = *totals;
    } else {
      one.base = std::get<DottedCell>(value);
    }
  }
  return found;
}

std::optional<std::int64_t> ObjectRows::field_deadline(std::string_view name, const Counted& field,
                                                       std::int64_t now_ms) const {
  const auto found = field_deadlines_->find(name);
  if (found == field_deadlines_->end()) {
    return std::nullopt;
  }
  const auto at = deadline_of(found->second, shown_.offsets());
  const Sibling* latest = field.base.winner();
  const bool is_outlived =
      at && *at <= now_ms && latest != nullptr &&
      outlives(latest->hlc, latest->dot.origin.node, found->second, now_ms, shown_.offsets());
  return is_outlived ? std::nullopt : at;
}

std::string ObjectRows::registers(const Rows& rows) {
  HyperLogLog all;
  for (const auto& [name, value] : rows) {
    for (const Sibling& sibling : std::get<DottedCell>(value).siblings()) {
      if (name.kind() == CellKind::hyperloglog_root) {
        all.join_root(sibling.bytes);
      } else if (name.subkey().size() == 1) {
        all.join_chunk(static_cast<unsigned char>(name.subkey()[0]), sibling.bytes);
      }
    }
  }
  return all.redis_string();
}

std::string ObjectRows::json_text(const Rows& rows) {
  json::CopiedCells cells;
  for (const auto& [name, value] : rows) {
    cells.put(name.subkey(), std::get<DottedCell>(value));
  }
  return json::document_text(cells);
}

std::string ObjectRows::bitmap_text(const Rows& rows) {
  BitmapText text(0, 0);
  for (const auto& [name, value] : rows) {
    const auto& cell = std::get<DottedCell>(value);
    if (name.kind() == CellKind::bitmap_chunk) {
      text.add(name, cell);
    } else if (name.subkey().empty()) {
      text = BitmapText(0, BitmapRoot::of(cell).size);
    }
  }
  return text.take();
}

}  // namespace starling::replica
