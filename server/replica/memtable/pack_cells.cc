#include "server/replica/memtable/pack_cells.h"

#include <array>
#include <string>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

bool needs_row(const CellValue& value) {
  const auto* dotted = std::get_if<DottedCell>(&value);
  return !is_empty(value) &&
         !(mutant("pack_drops_siblings") && dotted != nullptr && dotted->siblings().size() > 1);
}

PackedObject::Ptr pack_string(const ObjectKey& object, const Cells& cells,
                              const OriginTable& origins) {
  std::array<std::string, string_kinds.size()> rows;
  for (const auto& [name, cell] : cells) {
    std::string& row = rows[index_of(name.kind())];
    if (needs_row(cell.value())) {
      append_stored(row, name.kind(), cell.value(), origins);
    }
    if (row.size() > most_packed_bytes) {
      return nullptr;
    }
  }
  return PackedObject::make(object, StringCells{rows[0], rows[1], rows[2]});
}

PackedObject::Ptr pack_collection(const ObjectKey& object, const Cells& cells,
                                  const OriginTable& origins) {
  std::string rows;
  rows.reserve(cells.size() * sizeof(Cells::value_type));
  std::string stored;
  for (const auto& [name, cell] : cells) {
    if (!needs_row(cell.value())) {
      continue;
    }
    stored.clear();
    append_stored(stored, name.kind(), cell.value(), origins);
    PackedObject::put_row(rows, {name.kind(), name.subkey(), stored});
    if (rows.size() > PackedObject::most_row_bytes) {
      return nullptr;
    }
  }
  const bool is_plain = rows.size() <= most_plain_bytes && are_plain_cells(cells);
  auto packed = is_plain ? PackedObject::make(object, rows) : PackedObject::compress(object, rows);
  packed->is_plain = is_plain;
  return packed;
}

}  // namespace

// A concurrent HEXPIRE may leave the deadline of a field between the cells of a string.
bool are_string_cells(const Cells& cells) {
  return !cells.empty() && std::ranges::all_of(cells, [](const Cells::value_type& cell) {
    return string_row(cell.first.kind()) != 0 && cell.first.subkey().empty();
  });
}

// Without tombstones each cell has a visible value, so rows can be counted without being decoded.
bool are_plain_cells(const Cells& cells) {
  return cells.size() <= most_plain_cells &&
         std::ranges::all_of(cells, [](const Cells::value_type& cell) {
           const auto* totals = std::get_if<OriginTotals>(&cell.second.value());
           return is_plain_cell(cell.first) && (totals == nullptr || !totals->has_tombstones());
         });
}

PackedObject::Ptr pack_cells(const ObjectKey& object, const Cells& cells,
                             const OriginTable& origins) {
  return are_string_cells(cells) ? pack_string(object, cells, origins)
                                 : pack_collection(object, cells, origins);
}

}  // namespace starling::replica
