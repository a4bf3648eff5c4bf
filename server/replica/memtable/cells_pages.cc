// Splits, joins, packs and unpacks the pages of `Cells`.
#include <algorithm>
#include <iterator>

#include "server/replica/memtable/cells.h"

namespace starling::replica {

void Cells::make_directory() {
  if (!pages_) {
    pages_ = std::make_unique<Pages>();
    pages_->firsts.push_back(only_.front().order);
    pages_->pages.push_back({Slots(only_.begin(), only_.end())});
    only_ = {};
  }
}

void Cells::split(std::size_t i, std::size_t from) {
  make_directory();
  Slots& full = slots(i);
  const auto first = full.begin() + static_cast<std::ptrdiff_t>(from);
  Slots upper(first, full.end());
  full.erase(first, full.end());
  // Only the left end of a list is split behind its first slot (`put`). Those pages are small, so
  // they are joined: a larger page is packed with less overhead.
  if (from == 1 && i + 1 < page_count() && pages_->pages[i + 1].packed == nullptr &&
      upper.size() + slots(i + 1).size() <= page_slots) {
    slots(i + 1).insert(slots(i + 1).begin(), upper.begin(), upper.end());
    pages_->firsts[i + 1] = upper.front().order;
    return;
  }
  const auto next = static_cast<std::ptrdiff_t>(i) + 1;
  pages_->firsts.insert(pages_->firsts.begin() + next, upper.front().order);
  pages_->pages.insert(pages_->pages.begin() + next, Page{std::move(upper)});
}

// A new page moves a large part of the directory. So all pages around page `i` that will soon be
// full are split now, and some forty new pages share one move.
void Cells::split_region(std::size_t i) {
  auto& firsts = pages_->firsts;
  auto& pages = pages_->pages;
  const auto is_nearly_full = [](const Page& page) { return page.slots.size() >= page_slots - 8; };
  const std::size_t begin = i / region_pages * region_pages;
  std::size_t end = std::min(begin + region_pages, pages.size());
  std::vector<Page> blanks(static_cast<std::size_t>(
      std::count_if(pages.data() + begin, pages.data() + end, is_nearly_full)));
  const auto behind = static_cast<std::ptrdiff_t>(end);
  firsts.insert(firsts.begin() + behind, blanks.size(), 0);
  pages.insert(pages.begin() + behind, std::make_move_iterator(blanks.begin()),
               std::make_move_iterator(blanks.end()));
  // The blanks lie from `end` to `to`. They move down, and each upper half takes one.
  for (std::size_t to = end + blanks.size(); to > end;) {
    Page page = std::move(pages[--end]);
    if (is_nearly_full(page)) {
      const auto half = page.slots.begin() + page_slots / 2;
      Slots& upper = pages[--to].slots;
      upper.reserve(page_slots);
      upper.assign(half, page.slots.end());
      page.slots.erase(half, page.slots.end());
      firsts[to] = upper.front().order;
    }
    pages[--to] = std::move(page);
    firsts[to] = firsts[end];
  }
}

bool Cells::may_join(std::size_t lower, std::size_t upper) const {
  const auto& pages = pages_->pages;
  return upper < pages.size() && pages[lower].packed == nullptr && pages[upper].packed == nullptr &&
         pages[lower].slots.size() + pages[upper].slots.size() <= page_slots / 2;
}

// Joins all thin pages around page `i`, for the same reason. A thin page takes the memory of a full
// one, and lets most draws fail.
void Cells::join_region(std::size_t i) {
  auto& firsts = pages_->firsts;
  auto& pages = pages_->pages;
  std::size_t to = i - std::min(i, region_pages / 2);
  const std::size_t end = std::min(to + region_pages, pages.size());
  for (std::size_t from = to + 1; from < end; ++from) {
    if (may_join(to, from)) {
      const Slots upper = std::move(pages[from].slots);
      pages[to].slots.insert(pages[to].slots.end(), upper.begin(), upper.end());
    } else if (++to < from) {
      pages[to] = std::move(pages[from]);
      firsts[to] = firsts[from];
    }
  }
  if (to + 1 == end) {
    return;  // for an empty range, the `erase` of Boost 1.81 would empty pages
  }
  const auto blank = static_cast<std::ptrdiff_t>(to + 1);
  const auto behind = static_cast<std::ptrdiff_t>(end);
  firsts.erase(firsts.begin() + blank, firsts.begin() + behind);
  pages.erase(pages.begin() + blank, pages.begin() + behind);
}

std::size_t Cells::pack_page(std::size_t i, const OriginTable& origins, bool has_checkpoint) {
  // A larger page consists mostly of its values, so packing would save little. The bound also
  // limits the time of a command that unpacks the page.
  constexpr std::size_t most_bytes = 64U << 10U;
  if (empty() || (pages_ && pages_->pages[i].packed != nullptr)) {
    return 0;
  }
  const std::span<const Slot> slots = page(i);
  for (const Slot& slot : slots) {
    prefetch_object(slot.cell.get());
  }
  for (const Slot& slot : slots) {
    prefetch_texts(*slot.cell);
  }
  PackedPage::Builder builder(origins);
  for (const Slot& slot : slots) {
    const auto& [name, cell] = *slot.cell;
    if (!cell.is_whole() || !may_leave_memory(cell, has_checkpoint) ||
        builder.bytes() + name.heap_bytes() + heap_size(cell) > most_bytes) {
      return slots.size();
    }
    builder.add(name, cell.value());
  }
  make_directory();
  Page& page = pages_->pages[i];
  page.packed = std::make_unique<PackedPage>(std::move(builder).finish());
  free_cells(std::exchange(page.slots, {}));
  pages_->packed_cells += page.packed->size();
  ++version_;
  return page.packed->size();
}

void Cells::unpack(Page& page) const {
  const std::unique_ptr<PackedPage> packed = std::move(page.packed);
  page.slots.reserve(packed->size());
  packed->for_each([&](CellName&& name, CellValue&& value) {
    page.slots.push_back(
        slot_of(std::make_unique<value_type>(std::move(name), CellDelta::whole(std::move(value)))));
  });
  pages_->packed_cells -= packed->size();
}

}  // namespace starling::replica
