#include "server/replica/memtable/cells.h"

#include <algorithm>

#include "server/replica/base/prefetch.h"

namespace starling::replica {
namespace {

// Where `order` probably lies among `n` sorted numbers from `low` to `high`; 0 for `high` means
// that it is not known. Hashes are spread evenly, and nearly all cells of an object have one kind.
// So the guess goes by proportion within the kind of `order` (interpolation search, Perl, Itai,
// Avni 1978). A header of another kind at the begin must not distort it.
[[gnu::always_inline]] inline std::size_t guess_place(std::size_t n, std::uint64_t order,
                                                      std::uint64_t low, std::uint64_t high) {
  constexpr std::uint64_t places = std::uint64_t{1} << 32;
  const std::uint64_t kind = order / places * places;
  low = std::clamp(low, kind, order);
  high = high <= order ? kind + places : std::min(high, kind + places);
  const auto real = [](std::uint64_t x) {
    return static_cast<float>(static_cast<std::int64_t>(x));
  };
  const auto guess = static_cast<std::int64_t>(real(order - low) / real(high - low) * real(n));
  return std::min(static_cast<std::size_t>(guess), n - 1);
}

// The index of the first of `n` sorted numbers that is not less than `order`. The search widens
// from a guess (galloping, Bentley, Yao 1976).
template <typename At>
std::size_t first_not_less(std::size_t n, const At& at, std::uint64_t order, std::uint64_t low,
                           std::uint64_t high) {
  std::size_t from = 0;  // all numbers before it are less
  std::size_t to = n;    // no number from here on is less
  constexpr std::size_t few = 8;
  if (n > few) {
    const std::size_t guess = guess_place(n, order, low, high);
    if (at(guess) < order) {
      from = guess + 1;
      for (std::size_t step = 1; from + step < n; step *= 2) {
        if (at(from + step) >= order) {
          to = from + step;
          break;
        }
        from += step + 1;
      }
    } else {
      to = guess;
      for (std::size_t step = 1; step < to; step *= 2) {
        if (at(to - step) < order) {
          from = to - step + 1;
          break;
        }
        to -= step;
      }
    }
  }
  while (from < to) {
    const std::size_t middle = from + (to - from) / 2;
    if (at(middle) < order) {
      from = middle + 1;
    } else {
      to = middle;
    }
  }
  return from;
}

}  // namespace

Cells& Cells::operator=(Cells&& other) noexcept {
  if (this != &other) {
    clear();
    only_ = std::move(other.only_);
    other.only_.clear();
    pages_ = std::move(other.pages_);
    size_ = std::exchange(other.size_, 0);
    ++version_;
    ++other.version_;
  }
  return *this;
}

Cells::~Cells() { clear(); }

void Cells::free_cells(std::span<const Slot> slots) {
  for (const Slot& slot : slots) {
    delete slot.cell.get();  // NOLINT(cppcoreguidelines-owning-memory): slots own them
  }
}

void Cells::clear() {
  free_cells({only_.data(), only_.size()});
  for (std::size_t i = 0; pages_ && i < page_count(); ++i) {
    free_cells(pages_->pages[i].slots);
  }
  only_.clear();
  pages_.reset();
  size_ = 0;
}

const Cells::value_type& Cells::from_end(std::size_t behind) const {
  std::size_t i = page_count() - 1;
  for (; i > 0; --i) {
    const auto& [slots, packed] = pages_->pages[i];
    const std::size_t size = packed != nullptr ? packed->size() : slots.size();
    if (behind < size) {
      break;
    }
    behind -= size;
  }
  return *page(i)[page(i).size() - 1 - behind].cell;
}

[[gnu::always_inline]] inline bool Cells::lies_before(const Slot& slot, const CellName& name) {
  const std::uint64_t order = name.order();
  return slot.order != order ? slot.order < order : slot.cell->first.subkey() < name.subkey();
}

[[gnu::always_inline]] inline bool Cells::lies_before(const Page& page, const CellName& name) {
  return page.slots.empty() ? page.packed == nullptr || page.packed->last_name() < name
                            : lies_before(page.slots.back(), name);
}

// List elements all have the same `order`, so their names are compared. Most searches are for an
// end of the list, or for a neighbour of the last result, in page `near`.
Cells::At Cells::bound_in_list(const CellName& name, std::size_t near) const {
  const auto& pages = pages_->pages;
  const std::uint64_t order = name.order();
  const auto before = [&](const Slot& slot) { return lies_before(slot, name); };
  const auto ends_before = [&](const Page& page) { return lies_before(page, name); };
  // The first element may lie behind a header. The state of a stream lies before its entries.
  if ((near <= 1 || name.kind() == CellKind::stream_state) && pages.size() > 1) {
    const Slots& front = slots(0);
    const std::size_t header = front.front().order < order ? 1 : 0;
    const At first = header < front.size() ? At{0, header} : At{1, 0};
    if (!before(slots(first.page)[first.i])) {
      return first;
    }
  }
  const Slots& back = slots(pages.size() - 1);
  if (ends_before(pages.back())) {
    return last();
  }
  if (back.size() > 1 && before(back[back.size() - 2])) {
    return {pages.size() - 1, back.size() - 1};
  }
  std::size_t i = 0;
  if (ends_before(pages.front())) {
    i = near < pages.size() && !ends_before(pages[near]) && before(slots(near).front()) ? near : 1;
    if (ends_before(pages[i])) {
      i = static_cast<std::size_t>(std::partition_point(pages.begin(), pages.end(), ends_before) -
                                   pages.begin());
    }
  }
  const Slots& page = slots(i);
  std::size_t slot = 0;
  constexpr std::size_t few = 2;  // a header, and the first element
  while (slot < few && slot < page.size() && before(page[slot])) {
    ++slot;
  }
  if (slot == few) {
    slot = static_cast<std::size_t>(std::partition_point(page.begin(), page.end(), before) -
                                    page.begin());
  }
  return {i, slot};
}

// A hint may be out of date, or belong to another name. So the slot and its neighbour must prove
// it.
std::optional<Cells::At> Cells::bound_by_hint(const CellName& name) const {
  if (pages_->hints == nullptr) {
    return std::nullopt;
  }
  const std::uint64_t order = name.order();
  const At at = (*pages_->hints)[order % hint_count];
  if (at.page >= page_count()) {
    return std::nullopt;
  }
  const Slots& page = pages_->pages[at.page].slots;  // empty if it is packed
  const bool is_bound = at.i > 0 && at.i < page.size() && page[at.i - 1].order < order &&
                        !lies_before(page[at.i], name);
  return is_bound ? std::optional(at) : std::nullopt;
}

// Hints take 2 KiB, so small maps get none.
void Cells::leave_hint(std::uint64_t order, At at) const {
  constexpr std::size_t fewest_pages = 32;
  auto& hints = pages_->hints;
  if (page_count() >= fewest_pages) {
    if (hints == nullptr) {
      hints = std::make_unique<Hints>();
    }
    (*hints)[order % hint_count] = at;
  }
}

// Names of the same kind and hash may lie on both sides of a page border; that is rare.
Cells::At Cells::bound(const CellName& name, std::size_t near) const {
  if (pages_ && is_sequence(name.kind())) {
    return bound_in_list(name, near);
  }
  const std::uint64_t order = name.order();
  const auto before = [&](const Slot& slot) { return lies_before(slot, name); };
  std::size_t i = 0;
  std::uint64_t low = 0;
  std::uint64_t high = 0;
  if (pages_) {
    // Increments lie behind all fields, and nearly no field has any. So this search often ends
    // behind the last cell.
    if (const Slots& last = slots(page_count() - 1); !last.empty() && last.back().order < order) {
      return this->last();
    }
    if (const auto at = bound_by_hint(name)) {
      return *at;
    }
    const auto& firsts = pages_->firsts;
    i = first_not_less(firsts.size(), [&](std::size_t at) { return firsts[at]; }, order, 0, 0);
    i -= i > 0 ? 1 : 0;
    low = firsts[i];
    high = i + 1 < firsts.size() ? firsts[i + 1] : 0;
    if (high == order && i + 1 < firsts.size() && lies_before(pages_->pages[i], name)) {
      const auto next = pages_->pages.begin() + static_cast<std::ptrdiff_t>(i) + 1;
      const auto found = std::partition_point(
          next, pages_->pages.end(), [&](const Page& page) { return lies_before(page, name); });
      i = std::min(static_cast<std::size_t>(found - pages_->pages.begin()), firsts.size() - 1);
      low = firsts[i];
      high = i + 1 < firsts.size() ? firsts[i + 1] : 0;
    }
  }
  const auto page = this->page(i);
  std::size_t slot =
      first_not_less(page.size(), [&](std::size_t at) { return page[at].order; }, order, low, high);
  if (slot < page.size() && before(page[slot])) {
    const auto next = page.begin() + static_cast<std::ptrdiff_t>(slot) + 1;
    slot = static_cast<std::size_t>(std::partition_point(next, page.end(), before) - page.begin());
  }
  if (slot == page.size() && i + 1 < page_count()) {
    return {i + 1, 0};
  }
  return {i, slot};
}

// The lower bound if it is at most two slots from `near`. Popped elements stay until a checkpoint
// has deleted their rows, so the end of a list may lie in any page. RPOP searches behind the last
// popped element, and then for the one before it.
std::optional<Cells::At> Cells::bound_beside(const CellName& name, At near) const {
  constexpr std::size_t reach = 2;
  const Slots& page = slots(near.page);
  if (near.i >= page.size()) {
    return std::nullopt;
  }
  const auto before = [&](std::size_t i) { return lies_before(page[i], name); };
  if (before(near.i)) {
    for (std::size_t i = near.i + 1; i < page.size() && i <= near.i + reach; ++i) {
      if (!before(i)) {
        return At{near.page, i};
      }
    }
    return std::nullopt;
  }
  for (std::size_t i = near.i; i > 0 && i + reach >= near.i; --i) {
    if (before(i - 1)) {
      return At{near.page, i};
    }
  }
  return std::nullopt;
}

Cells::At Cells::bound_again(const CellName& name) {
  if (!pages_) {
    return bound(name);
  }
  const std::uint64_t order = name.order();
  Last& last = pages_->last;
  if (last.order == order && last.version == version_) {
    const Slots& page = slots(last.at.page);
    const bool has_order = last.at.i < page.size() && page[last.at.i].order == order;
    if (has_order ? page[last.at.i].cell->first == name : last.is_first) {
      return last.at;
    }
  }
  const bool is_inside_list =
      is_sequence(name.kind()) && last.at.page > 0 && last.at.page + 1 < page_count();
  const auto beside = is_inside_list ? bound_beside(name, last.at) : std::nullopt;
  const At at = beside ? *beside : bound(name, last.at.page);
  const Slots& page = slots(at.page);
  const bool first_of_page = at.i == 0;
  const bool first = first_of_page ? at.page == 0 || slots(at.page - 1).back().order != order
                                   : page[at.i - 1].order != order;
  last = {order, at, version_, first};
  return at;
}

Cells::At Cells::found_at(At at, const CellName& name) const {
  const auto page = this->page(at.page);
  return at.i < page.size() && is(page[at.i], name) ? at : last();
}

// The number in the slot is compared first, which needs no access to the cell.
bool Cells::is(const Slot& slot, const CellName& name) {
  return slot.order == name.order() && slot.cell->first == name;
}

void Cells::prefetch_texts(const value_type& cell) {
  constexpr std::size_t most_bytes = 128;  // the processor follows longer ones by itself
  prefetch_line(cell.first.subkey().data());
  const auto* const dotted =
      cell.second.is_whole() ? std::get_if<DottedCell>(&cell.second.value()) : nullptr;
  if (dotted != nullptr && !dotted->empty()) {
    const std::string_view payload = dotted->siblings().front().bytes;
    prefetch_bytes(payload.data(), std::min(payload.size(), most_bytes));
  }
}

// Assumes the kind of the last page, which most cells have.
Cells::Expected::Expected(const Cells& cells, std::uint32_t place) : cells_(&cells), order_(place) {
  if (!cells.has_pages()) {
    if (!cells.empty()) {
      const Slot* const slots = cells.only_.data();
      prefetch_line(slots);
      prefetch_line(slots + (std::uint64_t{place} * cells.size() >> 32));
      prefetch_line(slots + cells.size() - 1);
    }
    return;
  }
  const auto& firsts = cells.pages_->firsts;
  order_ |= firsts.back() >> 32 << 32;
  page_ = first_not_less(firsts.size(), [&](std::size_t at) { return firsts[at]; }, order_, 0, 0);
  page_ -= page_ > 0 ? 1 : 0;
  prefetch_line(&cells.pages_->pages[page_]);
}

// A command on a tiny object reads most of its cells.
void Cells::Expected::step_in_only_page() {
  constexpr std::size_t tiny = 6;
  const auto page = cells_->page(0);
  if (steps_done_ == 1) {
    return;
  }
  if (page.size() <= tiny) {
    for (const Slot& slot : page) {
      prefetch_object(slot.cell.get());
    }
  } else if (order_ != 0) {
    const std::uint64_t order = page.back().order >> 32 << 32 | order_;
    const std::size_t slot =
        first_not_less(page.size(), [&](std::size_t at) { return page[at].order; }, order, 0, 0);
    if (slot < page.size()) {
      cell_ = page[slot].cell.get();
      prefetch_object(cell_);
    }
  }
}

void Cells::Expected::step() {
  if (++steps_done_ < steps) {
    cells_->has_pages() ? step_in_pages() : step_in_only_page();
  } else if (cell_ != nullptr) {
    prefetch_texts(*cell_);
  }
}

void Cells::Expected::step_in_pages() {
  const auto& firsts = cells_->pages_->firsts;
  const Slots& page = cells_->pages_->pages[page_].slots;  // empty if it is packed
  const std::uint64_t low = firsts[page_];
  const std::uint64_t high = page_ + 1 < firsts.size() ? firsts[page_ + 1] : 0;
  if (steps_done_ == 1) {
    // The guess is a few slots off, so the cache lines on both sides are needed, too.
    constexpr std::size_t line = 64 / sizeof(Slot);
    const std::size_t guess = page.empty() ? 0 : guess_place(page.size(), order_, low, high);
    prefetch_line(page.data() + guess);
    prefetch_line(page.data() + (guess - std::min(guess, line)));
    prefetch_line(page.data() + std::min(guess + line, page.size()));
    return;
  }
  const std::size_t slot = first_not_less(
      page.size(), [&](std::size_t at) { return page[at].order; }, order_, low, high);
  cells_->leave_hint(order_, {page_, slot});
  if (slot < page.size() && page[slot].order == order_) {
    cell_ = page[slot].cell.get();
    prefetch_object(cell_);
  } else {  // an insertion moves the rest of the page
    prefetch_bytes(page.data() + slot, (page.size() - slot) * sizeof(Slot));
  }
}

Cells::At Cells::put(At at, std::unique_ptr<value_type> cell) {
  // Lists and streams grow at their ends, so a new element goes to the free end of the page before.
  // The header lies before the first element.
  const bool grows = is_sequence(cell->first.kind());
  if (grows && at.i == 0 && at.page > 0 && page(at.page - 1).size() < page_slots) {
    at = {at.page - 1, page(at.page - 1).size()};
  }
  if (!grows && page(at.page).size() >= page_slots && at.page + region_pages < page_count()) {
    split_region(at.page);
    at = bound(cell->first);
  }
  // Each push at the left end moves all slots of the first page, so that page stays small.
  const bool is_left_end = grows && at.page == 0 && at.i <= 1;
  if (page(at.page).size() >= (is_left_end ? page_slots / 4 : page_slots)) {
    split(at.page, is_left_end ? 1 : grows && at.i == page_slots ? page_slots - 1 : page_slots / 2);
    const std::size_t lower = page(at.page).size();
    if (at.i > lower) {
      at = {at.page + 1, at.i - lower};
    }
  }
  const Slot slot = slot_of(std::move(cell));
  const auto i = static_cast<std::ptrdiff_t>(at.i);
  if (!pages_) {
    only_.insert(only_.begin() + i, slot);
  } else {
    Slots& page = slots(at.page);
    page.insert(page.begin() + i, slot);
    if (i == 0) {
      pages_->firsts[at.page] = slot.order;
    }
  }
  ++size_;
  ++version_;
  return at;
}

Cells::iterator Cells::emplace(const_iterator place, const CellName& name, CellDelta&& delta) {
  return {*this, put(place.at_, std::make_unique<value_type>(name, std::move(delta)))};
}

void Cells::insert(node_type node) {
  const At at = bound(node.key());
  put(at, std::move(node.value_));
}

Cells::node_type Cells::replace_by_copy(iterator cell) {
  const At at = cell.at_;
  Slot& slot = pages_ ? slots(at.page)[at.i] : only_[at.i];
  auto copy = std::make_unique<value_type>(*slot.cell);
  return node_type(std::unique_ptr<value_type>(std::exchange(slot.cell, copy.release()).get()));
}

Cells::node_type Cells::extract(iterator& cell) {
  const At at = cell.at_;
  node_type node{std::unique_ptr<value_type>(page(at.page)[at.i].cell.get())};
  --size_;
  ++version_;
  const auto i = static_cast<std::ptrdiff_t>(at.i);
  if (!pages_) {
    only_.erase(only_.begin() + i);
    return node;
  }
  Slots& page = slots(at.page);
  page.erase(page.begin() + i);
  if (page.empty() && pages_->pages.size() > 1) {
    const auto gone = static_cast<std::ptrdiff_t>(at.page);
    pages_->firsts.erase(pages_->firsts.begin() + gone);
    pages_->pages.erase(pages_->pages.begin() + gone);
    if (at.page == pages_->pages.size()) {
      cell.at_ = last();
    }
    return node;
  }
  if (i == 0 && !page.empty()) {
    pages_->firsts[at.page] = page.front().order;
  }
  if (page.size() <= page_slots / 8 && has_place(node.key().kind()) &&
      may_join(at.page, at.page + 1)) {
    join_region(at.page);
    cell.at_ = bound(node.key());
  }
  cell.to_slot();
  return node;
}

}  // namespace starling::replica
