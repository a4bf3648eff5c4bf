#include "server/replica/memtable/cells/cell_editor.h"

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "crdt/allocated.h"
#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::size_t leaf_bytes = sizeof(Directory::Leaf) * 3 / 2;  // with its share of free room

bool is_oversized(const Page& page, std::size_t needed) {
  constexpr std::size_t small = 128;
  return page.room() > 2 * needed + small;
}

// The pages at the ends of a long list or stream fill up soon, so they get all their room at once.
bool is_growing_end(const Cells& cells, std::size_t page, CellKind kind) {
  constexpr std::size_t many_pages = 16;
  return has_position(kind) && cells.page_count() >= many_pages &&
         (page == 0 || page + 1 == cells.page_count());
}

std::string_view base_for(const NewCell& cell) {
  return cell.name.subkey().substr(0, Page::max_base);
}

}  // namespace

void PagePool::free_retired(std::uint64_t below) {
  std::vector<Retired> freed;
  std::size_t nodes = 0;
  for (Retired& part : std::span(retired_).first(std::min(part_of(below), retired_.size()))) {
    if (part.bytes > 0 || !part.directories.empty()) {
      bytes_ -= part.bytes;
      nodes += part.pages.size() + part.bytes / Page::max_room;
      freed.push_back(std::exchange(part, {}));
    }
  }
  garbage_.add(std::move(freed), nodes);
}

// ---------------------------------------------------------------- cells

CellEditor::Position CellEditor::insert(Position at, NewCell cell) {
  cell.state.follows_gap = cells_.has_gap_before(at);
  if (cells_.page_count() == 0) {
    add_page(0, Page::make(Page::room_for(cell, {})));
  } else if (cells_.is_end(at)) {
    at = {at.page - 1, cells_.page(at.page - 1).size()};
  }
  return put(at, cell);
}

CellEditor::Position CellEditor::replace(Position at, NewCell cell) {
  Page& page = writable(at.page);
  cell.state.follows_gap = page.state(at.slot).follows_gap;
  if (page.overwrite(at.slot, cell)) {
    set_state(at, cell.state);
    return at;
  }
  take_out(at);
  return put(at, cell);
}

void CellEditor::set_state(Position at, CellState state) {
  const CellState before = cells_.state(at);
  if (std::bit_cast<std::uint8_t>(before) == std::bit_cast<std::uint8_t>(state)) {
    return;
  }
  writable(at.page).set_state(at.slot, state);
  if (cells_.has_directory()) {
    cells_.directory().tally.add(before, -1);
    cells_.directory().tally.add(state, 1);
    update_leaf(at.page);
  }
}

void CellEditor::set_gap_before(Position at, bool has_gap) {
  if (cells_.is_end(at)) {
    cells_ =
        Cells(has_gap ? cells_.bits() & ~Cells::closed_bit : cells_.bits() | Cells::closed_bit);
    return;
  }
  CellState state = cells_.state(at);
  state.follows_gap = has_gap;
  set_state(at, state);
}

// `at` may lie behind the last slot of its page, and the page may be empty.
CellEditor::Position CellEditor::put(Position at, const NewCell& cell) {
  const CellKind kind = cell.name.kind();
  if (has_position(kind)) {
    choose_base(at.page, cell);
  }
  const auto room_with_cell = [&] {
    return cells_.page(at.page).used() + Page::room_for(cell, cells_.page(at.page).base());
  };
  std::size_t needed = room_with_cell();
  while (needed > Page::max_room || cells_.page(at.page).size() >= pool_.page_cells_) {
    at = split(at, cell);
    needed = room_with_cell();
  }
  if (const Page& old = cells_.page(at.page); needed > old.room()) {
    set_page(at.page, old.copy(is_growing_end(cells_, at.page, kind) ? Page::max_room : needed));
  } else if (is_oversized(old, needed) && !is_growing_end(cells_, at.page, kind)) {
    set_page(at.page, old.copy(needed));
  }
  Page& page = writable(at.page);
  page.insert(at.slot, cell);
  if (page.state(at.slot).is_outside) {
    add_bytes(page.outside_bytes(at.slot));
  }
  if (cells_.has_directory()) {
    cells_.directory().tally.add(cell.state, 1);
    update_leaf(at.page);
  } else if (page.size() > few_cells) {
    directory();
  }
  return at;
}

// Makes the position of the new cell the base of its page, if that is the first one or saves room.
void CellEditor::choose_base(std::size_t page, const NewCell& cell) {
  const Page& old = cells_.page(page);
  const std::string_view base = base_for(cell);
  if (!old.prefers_base(base)) {
    return;
  }
  const std::size_t needed =
      base.size() + old.used_by(0, old.size(), base) + Page::room_for(cell, base);
  const std::size_t with_old_base = old.used() + Page::room_for(cell, old.base());
  if (needed <= Page::max_room && (needed < with_old_base || old.base().empty())) {
    Page::Ptr made = Page::make(needed, base);
    made->append(old, 0, old.size());
    set_page(page, std::move(made));
  }
}

// Leaves the leaf out of date.
void CellEditor::take_out(Position at) {
  Page& page = writable(at.page);
  if (page.state(at.slot).is_outside) {
    const std::size_t bytes = page.outside_bytes(at.slot);
    add_bytes(-bytes);
    add_retired_bytes(page.shares_record(at.slot) ? bytes : 0);
  }
  if (cells_.has_directory()) {
    cells_.directory().tally.add(page.state(at.slot), -1);
  }
  page.erase(at.slot);
}

CellEditor::Position CellEditor::remove(Position at, bool leaves_gap) {
  if (leaves_gap && !mutant("gap_forgotten")) {
    set_gap_before(cells_.next(at), true);
  }
  take_out(at);
  const Page& page = cells_.page(at.page);
  if (page.size() == 0) {
    remove_page(at.page);
    return at;
  }
  const std::size_t from_end = page.size() - at.slot;
  const bool is_thin = page.used() < Page::max_room / 4;
  if (is_thin && at.page > 0 && merge_with_next(at.page - 1)) {
    at = {at.page - 1, cells_.page(at.page - 1).size() - from_end};
  } else if (!(is_thin && merge_with_next(at.page)) && is_oversized(page, page.used()) &&
             !is_growing_end(cells_, at.page, page.kind(page.size() - 1))) {
    set_page(at.page, page.copy(page.used()));
  }
  update_leaf(at.page);
  return at.slot < cells_.page(at.page).size() ? at : Position{at.page + 1, 0};
}

// ---------------------------------------------------------------- pages

// Cells that come in order would leave half of each page free. So a page splits at the new cell if
// that lies near one of its ends. A header and a deadline precede the first element of a list.
CellEditor::Position CellEditor::split(Position at, const NewCell& cell) {
  constexpr std::size_t near = 2;
  directory();
  const Page& page = cells_.page(at.page);
  const std::size_t size = page.size();
  if (at.slot == size && has_position(cell.name.kind())) {
    if (is_oversized(page, page.used())) {  // its slots are used up
      set_page(at.page, page.copy(page.used()));
    }
    update_leaf(at.page);
    add_page(at.page + 1, Page::make(Page::max_base, base_for(cell)));
    return {at.page + 1, 0};
  }
  const bool is_near_end = at.slot <= near || at.slot + near > size;
  const std::size_t middle = is_near_end ? std::clamp<std::size_t>(at.slot, 1, size - 1) : size / 2;
  const std::size_t upper_bytes = page.used_by(middle, size, page.base());
  Page::Ptr lower = Page::make(page.used() - upper_bytes, page.base());
  Page::Ptr upper = Page::make(upper_bytes + page.base().size(), page.base());
  lower->append(page, 0, middle);
  upper->append(page, middle, size);
  set_page(at.page, std::move(lower));
  add_page(at.page + 1, std::move(upper));
  update_leaf(at.page);
  update_leaf(at.page + 1);
  const bool is_lower = at.slot < middle || (at.slot == middle && 2 * middle <= size);
  return is_lower ? at : Position{at.page + 1, at.slot - middle};
}

// Returns false if both together would fill more than half a page.
bool CellEditor::merge_with_next(std::size_t page) {
  if (page + 1 == cells_.page_count()) {
    return false;
  }
  const Page& lower = cells_.page(page);
  const Page& upper = cells_.page(page + 1);
  if (lower.used() + upper.used() > Page::max_room / 2 ||
      lower.size() + upper.size() >= pool_.page_cells_) {
    return false;
  }
  const std::string_view base = (lower.size() < upper.size() ? upper : lower).base();
  const std::size_t used =
      base.size() + lower.used_by(0, lower.size(), base) + upper.used_by(0, upper.size(), base);
  if (used > Page::max_room / 2) {
    return false;
  }
  Page::Ptr both = Page::make(used, base);
  both->append(lower, 0, lower.size());
  both->append(upper, 0, upper.size());
  set_page(page, std::move(both));
  remove_page(page + 1);
  return true;
}

Page& CellEditor::writable(std::size_t page) {
  if (retired_ != nullptr && cells_.has_directory() && cells_.directory().leaves[page].is_shared &&
      !mutant("frozen_rewritten")) {
    set_page(page, cells_.page(page).copy(cells_.page(page).room()));
  }
  return *cells_.page_pointer(page);
}

void CellEditor::release_page(std::size_t page) {
  Page::Ptr old(cells_.page_pointer(page));
  add_bytes(-old->bytes());
  if (cells_.has_directory() && std::exchange(cells_.directory().leaves[page].is_shared, false) &&
      retired_ != nullptr) {
    add_retired_bytes(old->bytes());
    retired_->pages.push_back(std::move(old));
  }
}

void CellEditor::set_page(std::size_t page, Page::Ptr made) {
  release_page(page);
  add_bytes(made->bytes());
  if (cells_.has_directory()) {
    cells_.directory().leaves[page].page = made.release();
  } else {
    point_to(made.release(), 0);
  }
}

void CellEditor::add_page(std::size_t page, Page::Ptr made) {
  add_bytes(made->bytes());
  if (cells_.has_directory()) {
    auto& leaves = cells_.directory().leaves;
    leaves.insert(leaves.begin() + page, {.page = made.release(), .is_used = true});
    add_bytes(leaf_bytes);
  } else {
    point_to(made.release(), 0);
  }
}

void CellEditor::remove_page(std::size_t page) {
  release_page(page);
  if (cells_.has_directory()) {
    auto& leaves = cells_.directory().leaves;
    leaves.erase(leaves.begin() + page);
    add_bytes(-leaf_bytes);
  } else {
    point_to(nullptr, 0);
  }
}

void CellEditor::update_leaf(std::size_t page) {
  if (cells_.has_directory()) {
    Directory& directory = cells_.directory();
    Directory::Leaf& leaf = directory.leaves[page];
    leaf.last_key = UInt48(leaf.page->key(leaf.page->size() - 1));
    leaf.marks = leaf.page->tally().marks();
    directory.max_in_page = std::max(directory.max_in_page, leaf.page->tally().cells);
  }
}

// ---------------------------------------------------------------- the whole object

void CellEditor::add_bytes(std::size_t bytes) {
  pool_.bytes_ += bytes;
  if (cells_.has_directory()) {
    cells_.directory().bytes += bytes;
  }
}

void CellEditor::add_retired_bytes(std::size_t bytes) {
  if (retired_ != nullptr) {
    retired_->bytes += bytes;
    pool_.bytes_ += bytes;
  }
}

void CellEditor::point_to(const void* address, std::uint64_t kind_bit) {
  cells_ =
      Cells(std::bit_cast<std::uint64_t>(address) | kind_bit | (cells_.bits() & Cells::closed_bit));
}

Directory& CellEditor::directory() {
  if (!cells_.has_directory()) {
    Page* const only = cells_.page_pointer(0);
    auto made = std::make_unique<Directory>();
    made->tally = cells_.tally();
    made->bytes = cells_.bytes();
    point_to(made.release(), Cells::directory_bit);
    add_bytes(allocated(sizeof(Directory)));
    if (only != nullptr) {
      cells_.directory().leaves.push_back({.page = only, .is_used = true});
      add_bytes(leaf_bytes);
      update_leaf(0);
    }
  }
  return cells_.directory();
}

// Of several pages a checkpoint reads only those with its changes (`DirtyCells`), so eviction can
// still free the others.
void CellEditor::leave_to_checkpoint(Marks frozen) {
  if (retired_ == nullptr) {
    return;
  }
  if (cells_.has_directory()) {
    Directory& old = *retired_->directories.emplace_back(&cells_.directory());
    add_retired_bytes(sizeof(Directory) + old.leaves.size() * leaf_bytes);
    old.owns_pages = false;
    auto copy = std::make_unique<Directory>();
    copy->leaves = old.leaves;
    copy->tally = old.tally;
    copy->max_in_page = old.max_in_page;
    copy->bytes = old.bytes;
    copy->counts = old.counts;
    copy->notes = std::move(old.notes);
    for (Directory::Leaf& leaf : copy->leaves) {
      leaf.is_shared = (leaf.marks & frozen) != 0 || old.leaves.size() == 1;
    }
    point_to(copy.release(), Cells::directory_bit);
  } else if (cells_.address() != nullptr) {
    const Page& old = *retired_->pages.emplace_back(cells_.page_pointer(0));
    add_retired_bytes(old.bytes());
    point_to(old.copy(old.room()).release(), 0);
  }
}

void CellEditor::reset(Cells others) {
  const Cells old = std::exchange(cells_, others);
  const std::size_t bytes = old.bytes();
  pool_.bytes_ -= bytes;
  add_retired_bytes(bytes);
  if (!old.has_directory()) {
    old.destroy();
  } else if (retired_ != nullptr) {
    retired_->directories.emplace_back(&old.directory());
  } else {
    pool_.garbage_.add(std::unique_ptr<Directory>(&old.directory()), bytes / Page::max_room);
  }
}

}  // namespace starling::replica
