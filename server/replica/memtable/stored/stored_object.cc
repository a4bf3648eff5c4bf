#include "server/replica/memtable/stored/stored_object.h"

#include <string>

#include "common/try.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/deadlines.h"
#include "storage/key_row.h"

namespace starling::replica {
namespace {

using CellVisitor = std::function<bool(const StoredCell&)>;

StoreResult<StoredCell> checked_cell(std::string_view name, std::string_view stored) {
  ByteReader in(name);
  const std::uint8_t number = in.u8();
  const auto kind = static_cast<CellKind>(number);
  const std::uint32_t place = has_place(kind) ? in.be<std::uint32_t>() : 0;
  if (!in.ok() || !is_known_kind(number) || (has_place(kind) && place != hash_key(in.rest()))) {
    return std::unexpected(
        StoreError{StoreError::Code::corruption,
                   "a stored cell does not decode (corrupt key); the disk is likely corrupt"});
  }
  return StoredCell{kind, place, in.rest(), stored};
}

StoreResult<StoredShape> load_key_row(std::string_view value, const CellVisitor& visit) {
  const auto row = TRY(KeyRow::decode(value));
  for (KeyRowCells cells(row.cells); cells.valid(); cells.next()) {
    const auto cell = TRY(checked_cell(cells.name(), cells.stored()));
    if (!visit(cell)) {
      break;
    }
  }
  return StoredShape{StoredShape::Form::key_row, row.index_ms};
}

StoreResult<StoredShape> load_cell_rows(RowIterator& rows, std::size_t prefix_size,
                                        const CellVisitor& visit) {
  StoredShape shape = StoredShape::absent();
  for (; rows.valid(); rows.next()) {
    const auto cell = TRY(checked_cell(rows.key().substr(prefix_size), rows.value()));
    shape.form = StoredShape::Form::cell_rows;
    if (cell.kind == CellKind::deadline && cell.subkey.empty()) {
      shape.index_ms = plain_index_time(cell.stored).value_or(StoredShape::unknown_ms);
    }
    if (!visit(cell)) {
      return cell.kind < CellKind::deadline ? StoredShape{shape.form} : shape;
    }
  }
  TRY(rows.status());
  return StoreResult<StoredShape>(shape);
}

}  // namespace

StoreResult<StoredShape> load_object(const Snapshot& snapshot, std::string_view object_prefix,
                                     const CellVisitor& visit) {
  auto value = snapshot.get(key_row_key(object_prefix));
  if (!value) {
    if (value.error().code == StoreError::Code::would_block) {
      value.error().row = object_prefix;  // one fetch then loads either form
    }
    return std::unexpected(value.error());
  }
  if (*value) {
    return load_key_row(**value, visit);
  }
  const auto rows = snapshot.scan(object_prefix, prefix_end(std::string(object_prefix)));
  return load_cell_rows(*rows, object_prefix.size(), visit);
}

StoredShape shape_at(const RowIterator& rows) {
  if (rows.key_row().empty()) {
    return {StoredShape::Form::cell_rows};
  }
  const auto row = KeyRow::decode(rows.key_row());
  return row ? StoredShape{StoredShape::Form::key_row, row->index_ms} : StoredShape{};
}

std::optional<Counts> counts_in_key_row(std::string_view value) {
  const auto row = KeyRow::decode(value);
  if (!row) {
    return std::nullopt;
  }
  return row->counts.empty() ? Counts{} : decode_counts(row->counts);
}

StoreResult<std::optional<Counts>> stored_counts(const Snapshot& snapshot,
                                                 std::string_view object_prefix) {
  auto value = snapshot.get(counts_key(object_prefix));
  if (value && *value) {
    return decode_counts(**value);
  }
  if (value) {
    value = snapshot.get(key_row_key(object_prefix));
  }
  if (!value) {
    return std::unexpected(value.error());
  }
  return *value ? counts_in_key_row(**value) : Counts{};
}

}  // namespace starling::replica
