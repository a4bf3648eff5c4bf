// Reads of packed objects. Strings and small collections stay packed when they are read, because
// separate cells take five times the memory (decision 0046).
#include <utility>

#include "crdt/string.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

MemTable::Look MemTable::look(PackedObject& packed) const {
  packed.used = true;
  Look look;
  if (packed.is_string()) {
    look.types = packed.is_visible ? bit_of(ObjectType::string) : std::uint16_t{0};
    look.has_increments = (packed.string_rows() & string_row(CellKind::string_totals)) != 0;
    if ((packed.string_rows() & string_row(CellKind::deadline)) == 0) {
      return look;
    }
  } else {
    look.types = types_with_items(packed.counts());
  }
  if (const std::string_view deadline = packed.deadline_cell(); !deadline.empty()) {
    look.has_deadline_cell = true;
    look.deadline = packed_deadline(deadline);
  }
  return look;
}

const CellValue& MemTable::read(PackedObject& packed, const CellName& name) {
  packed.used = true;
  const CellKind kind = name.kind();
  const auto cell = packed.cell(name);
  if (cell.empty()) {
    return empty_cell(kind);
  }
  if (is_totals(kind)) {
    return increments(cell);
  }
  scratch_ = unpacked(kind, cell);
  return scratch_;
}

std::optional<std::string_view> MemTable::plain_text(const ObjectKey& object) const {
  const PackedObject* const string = find(object).packed;
  return string != nullptr && string->is_string() &&
                 (string->string_rows() & string_row(CellKind::string_totals)) == 0
             ? only_payload(string->cell(CellKind::string_register))
             : std::nullopt;
}

std::optional<MemTable::Count> MemTable::count(const ObjectKey& object,
                                               const Origin& origin) const {
  const PackedObject* const string = find(object).packed;
  const auto added = string != nullptr && string->is_string()
                         ? plain_totals(string->cell(CellKind::string_totals), origin, origins_)
                         : std::nullopt;
  if (!added) {
    return std::nullopt;
  }
  const std::string_view stored = string->cell(CellKind::string_register);
  if (stored.empty()) {
    return Count{saturate(added->sum), added->own};
  }
  const auto text = only_payload(stored);
  const auto base = text ? parse_integer(*text) : std::nullopt;
  return base ? std::optional(Count{saturate(wrapping_add(*base, added->sum)), added->own})
              : std::nullopt;
}

// The visitor may read or write, and a pause may evict the object. So the cells are decoded first.
StoreResult<void> MemTable::visit_packed(const PackedObject& packed, const CellName& first,
                                         CellKind last, const Visit& visit, Yielder* turns) const {
  SmallVector<std::pair<CellName, CellValue>, most_plain_cells> cells;
  const auto decode_row = [&](const PackedObject::Row& row) {
    if (row.kind >= first.kind() && row.kind <= last) {
      if (CellName name(row.kind, row.subkey); name >= first) {
        cells.emplace_back(std::move(name), unpacked(row.kind, row.cell));
      }
    }
  };
  packed.for_each(std::cref(decode_row));
  CellKind unwanted{0};
  for (const auto& [name, cell] : cells) {
    const Walk next = name.kind() == unwanted ? Walk::on : visit(name, cell);
    if (next == Walk::stop) {
      break;
    }
    unwanted = next == Walk::next_kind ? name.kind() : unwanted;
    if (turns != nullptr && turns->should_yield() && !turns->yield()) {
      return std::unexpected(stopped());
    }
  }
  return {};
}

}  // namespace starling::replica
