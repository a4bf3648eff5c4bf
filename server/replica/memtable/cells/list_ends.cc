#include "server/replica/memtable/cells/list_ends.h"

#include <memory>
#include <utility>

namespace starling::replica {
namespace {

// The lower bound of an end. Usually only a header and a deadline precede the elements, and nothing
// follows them.
Cells::Found start_of_search(const Cells& cells, const ListBounds* bounds, bool left) {
  constexpr CellKind kind = CellKind::list_element;
  constexpr int max_attributes = 3;
  if (bounds != nullptr && (left ? !bounds->first.empty() : bounds->last.has_value())) {
    return cells.seek({kind, left ? bounds->first : *bounds->last});
  }
  if (!left) {
    const bool ends_with_list = cells.page_count() > 0 && cells.last_kind() <= kind;
    return {ends_with_list ? cells.end() : cells.lower_bound(CellName::behind(kind)), false};
  }
  Cells::Position at;
  for (int passed = 0; !cells.is_end(at) && cells.kind(at) < kind; at = cells.next(at)) {
    if (++passed > max_attributes) {
      return cells.seek(CellName::first_at(kind));
    }
  }
  return {at, !cells.is_end(at) && cells.kind(at) == kind && cells.cell(at).subkey.size() == 0};
}

}  // namespace

std::optional<CellView> element_near_end(const Cells& cells, ListEnd end, std::size_t number) {
  constexpr CellKind kind = CellKind::list_element;
  constexpr std::size_t max_passed = 128;
  constexpr std::size_t many_removed = 16;
  if (number >= max_passed) {
    return std::nullopt;
  }
  const bool left = end == ListEnd::left;
  const ListBounds* const bounds = cells.bounds(kind);
  // The search moves from one border between two cells to the next.
  auto [border, may_cross_gap] = start_of_search(cells, bounds, left);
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
      note_end(cells, kind, end, cells.cell(at).subkey.text());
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
