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
    const Counts counts = packed.counts();
    look.types = types_with_items(counts);
    look.list_elements = counts.list_elements;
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

MemTable::Element MemTable::at_end(const PackedObject& packed, ListEnd end) {
  PackedObject::Row found{};
  for (ByteReader in(packed.rows());
       !in.at_end() && (end == ListEnd::right || found.cell.empty());) {
    if (const auto row = PackedObject::read_row(in);
        row.kind == CellKind::list_element && !row.cell.empty()) {
      found = row;
    }
  }
  if (found.cell.empty()) {
    return {};
  }
  scratch_ = unpacked(found.kind, found.cell);
  return {found.subkey, &std::get<DottedCell>(scratch_)};
}

// The visitor may read or write, and a pause may evict the object. So the walk reads a copy.
StoreResult<void> MemTable::visit_packed(const PackedObject& packed, const CellName& first,
                                         CellKind last, const Visit& visit, Yielder* turns) const {
  StoreResult<void> walked;
  Walk next = Walk::on;
  CellKind visited{0};
  const auto visit_row = [&](const PackedObject::Row& row) {
    if (next == Walk::stop || (next == Walk::next_kind && row.kind == visited) ||
        row.kind < first.kind() || row.kind > last) {
      return;
    }
    const CellName name(row.kind, row.subkey);
    if (name < first) {
      return;
    }
    visited = row.kind;
    next = visit(name, unpacked(row.kind, row.cell));
    if (next != Walk::stop && turns != nullptr && turns->should_yield() && !turns->yield()) {
      walked = std::unexpected(stopped());
      next = Walk::stop;
    }
  };
  packed.copy_of_rows()->for_each(std::cref(visit_row));
  return walked;
}

}  // namespace starling::replica
