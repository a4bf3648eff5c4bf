#include "server/replica/memtable/cells/list_ends.h"

#include <memory>
#include <utility>

namespace starling::replica {

std::optional<CellView> element_near_end(const Cells& cells, ListEnd end, std::size_t number) {
  constexpr CellKind kind = CellKind::list_element;
  constexpr std::size_t max_passed = 128;
  constexpr std::size_t many_removed = 16;
  if (number >= max_passed) {
    return std::nullopt;
  }
  const bool left = end == ListEnd::left;
  const ListBounds* const bounds = cells.bounds(kind);
  const CellName start = bounds != nullptr && (left || bounds->last)
                             ? CellName(kind, left ? bounds->first : *bounds->last)
                         : left ? CellName::first_at(kind)
                                : CellName::behind(kind);
  // The search moves from one border between two cells to the next.
  auto [border, is_at_start] = cells.seek(start);
  bool may_cross_gap = start.kind() == kind && is_at_start;
  if (may_cross_gap && !left) {
    border = cells.next(border);
  }
  for (std::size_t passed = 0, seen = 0; passed < max_passed; ++passed) {
    if (!std::exchange(may_cross_gap, false) && cells.has_gap_before(border)) {
      return std::nullopt;
    }
    if (border == (left ? cells.end() : Cells::Position())) {
      return CellView();
    }
    const Cells::Position at = left ? border : cells.previous(border);
    border = left ? cells.next(at) : at;
    if (cells.kind(at) != kind) {
      return CellView();
    }
    if (cells.state(at).is_partial) {
      return std::nullopt;
    }
    if (!cells.state(at).is_visible) {
      continue;
    }
    if (seen == 0 && passed >= (bounds != nullptr ? 4 : many_removed)) {
      note_end(cells, kind, end, cells.cell(at).subkey);
    }
    if (seen++ == number) {
      cells.note_use(at);
      return cells.cell(at);
    }
  }
  return std::nullopt;
}

void note_end(const Cells& cells, CellKind kind, ListEnd end, std::string_view position) {
  if (!cells.has_directory()) {
    return;
  }
  if (cells.bounds(kind) == nullptr) {
    cells.directory().notes.bounds = std::make_unique<ListBounds>(ListBounds{kind});
  }
  if (end == ListEnd::left) {
    cells.bounds(kind)->first = position;
  } else {
    cells.bounds(kind)->last = position;
  }
}

}  // namespace starling::replica
