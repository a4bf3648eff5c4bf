// The ends of lists and streams.
#include <memory>

#include "server/replica/memtable/memtable.h"

namespace starling::replica {

namespace {

const CellName& first_element() {
  static const CellName name = CellName::first_at(CellKind::list_element);
  return name;
}
const CellName& behind_elements() {
  static const CellName name = CellName::behind(CellKind::list_element);
  return name;
}

}  // namespace

std::optional<MemTable::Element> MemTable::at_end(const ObjectKey& object, ListEnd end) {
  const auto [entry, packed] = find(object);
  if (packed != nullptr && packed->is_plain) {
    return at_end(*packed, end);
  }
  if (entry == nullptr || !entry->complete) {
    return std::nullopt;
  }
  const bool left = end == ListEnd::left;
  CellName from = left ? first_element() : behind_elements();
  const ListBounds* const bounds = entry->bounds(CellKind::list_element);
  if (bounds != nullptr && (left || bounds->last)) {
    from = {CellKind::list_element, left ? bounds->first : *bounds->last + '\0'};
  }
  auto next = entry->cells.lower_bound(from);
  constexpr int most_passed = 16;
  for (int passed = 0; passed < most_passed; ++passed) {
    if (next == (left ? entry->cells.end() : entry->cells.begin())) {
      return Element{};
    }
    const auto& [name, cell] = left ? *next++ : *--next;
    if (name.kind() != CellKind::list_element) {
      return Element{};
    }
    if (is_present(cell.value())) {
      constexpr int many = 4;
      if (bounds != nullptr || passed > many) {
        note_end(object, end, name.subkey());
        next.prefetch(left ? many : -many);
      }
      return Element{name.subkey(), &std::get<DottedCell>(cell.value())};
    }
  }
  return std::nullopt;
}

void MemTable::note_end(const ObjectKey& object, ListEnd end, std::string_view position,
                        CellKind kind) {
  ObjectEntry* const entry = this->entry(object);
  if (entry == nullptr) {
    return;
  }
  if (entry->bounds(kind) == nullptr) {
    entry->list = std::make_unique<ListBounds>(ListBounds{kind, {}, {}, {}});
  }
  if (end == ListEnd::left) {
    entry->list->first = position;
  } else {
    entry->list->last = position;
  }
}

bool MemTable::is_new_element(const CellKey& key, const Dot& dot) const {
  if (key.cell.kind() == CellKind::list_element) {
    return is_new_position(key.cell.subkey(), dot);
  }
  const ListBounds* const bounds = this->bounds(key.object, key.cell.kind());
  return bounds != nullptr && bounds->last && *bounds->last < key.cell.subkey();
}

}  // namespace starling::replica
