#include "server/replica/memtable/indexes/position_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace starling::replica {

// ---------------------------------------------------------------- PositionPage

std::size_t PositionPage::bytes() const {
  return sizeof(PositionPage) + text_.capacity() + slots_.capacity() * sizeof(Slot);
}

std::size_t PositionPage::bound(std::string_view position) const {
  std::size_t from = 0;
  std::size_t to = slots_.size();
  while (from < to) {
    const std::size_t middle = from + (to - from) / 2;
    if (at(middle) < position) {
      from = middle + 1;
    } else {
      to = middle;
    }
  }
  return from;
}

void PositionPage::insert(std::size_t i, std::string_view position) {
  slots_.insert(
      slots_.begin() + static_cast<std::ptrdiff_t>(i),
      {static_cast<std::uint32_t>(text_.size()), static_cast<std::uint32_t>(position.size())});
  text_ += position;
}

void PositionPage::erase(std::size_t i) {
  const Slot slot = slots_[i];
  slots_.erase(slots_.begin() + static_cast<std::ptrdiff_t>(i));
  if (slot.from + slot.size == text_.size()) {
    text_.resize(slot.from);
    return;
  }
  gone_ += slot.size;
  constexpr std::size_t little = 4096;
  if (gone_ > little && gone_ > text_.size() / 2) {
    tidy();
  }
}

void PositionPage::tidy() {
  std::string text;
  text.reserve(text_.size() - gone_);
  for (Slot& slot : slots_) {
    const auto from = static_cast<std::uint32_t>(text.size());
    text.append(text_, slot.from, slot.size);
    slot.from = from;
  }
  text_ = std::move(text);
  gone_ = 0;
}

PositionPage PositionPage::split(std::size_t i) {
  PositionPage rest;
  for (std::size_t moved = i; moved < slots_.size(); ++moved) {
    rest.insert(moved - i, at(moved));
  }
  slots_.resize(i);
  tidy();
  return rest;
}

// ---------------------------------------------------------------- PositionIndex

// Tries the ends of the list first, where nearly all searches end.
PositionIndex::At PositionIndex::bound(std::string_view position) const {
  if (pages_.empty()) {
    return {};
  }
  const PositionPage& last = pages_.back();
  if (last.at(last.size() - 1) < position) {
    return {pages_.size() - 1, last.size()};
  }
  std::size_t page = 0;
  if (pages_.front().at(pages_.front().size() - 1) < position) {
    const auto found = std::ranges::partition_point(
        pages_, [&](const PositionPage& one) { return one.at(one.size() - 1) < position; });
    page = static_cast<std::size_t>(found - pages_.begin());
  }
  const PositionPage& found = pages_[page];
  return {page, found.at(0) < position ? found.bound(position) : 0};
}

bool PositionIndex::is(const At& at, std::string_view position) const {
  return at.page < pages_.size() && at.i < pages_[at.page].size() &&
         pages_[at.page].at(at.i) == position;
}

// Counts from the nearer end.
std::string_view PositionIndex::by_number(std::size_t number) const {
  std::size_t page = 0;
  if (number < size_ / 2) {
    while (number >= sizes_[page]) {
      number -= sizes_[page++];
    }
    return pages_[page].at(number);
  }
  std::size_t behind = size_ - number;  // including the element itself
  page = pages_.size() - 1;
  while (behind > sizes_[page]) {
    behind -= sizes_[page--];
  }
  return pages_[page].at(sizes_[page] - behind);
}

bool PositionIndex::in_gap(std::string_view position) const {
  return gap_ && position > gap_->after && (gap_->before.empty() || position < gap_->before);
}

std::optional<std::string_view> PositionIndex::left(std::size_t i) const {
  return i >= size_ || (gap_ && i >= from_left()) ? std::nullopt : std::optional(by_number(i));
}

std::optional<std::string_view> PositionIndex::right(std::size_t i) const {
  return i >= size_ || (gap_ && i >= from_right()) ? std::nullopt
                                                   : std::optional(by_number(size_ - 1 - i));
}

bool PositionIndex::contains(std::string_view position) const {
  return is(bound(position), position);
}

void PositionIndex::put(std::string_view position, bool present) {
  if (in_gap(position)) {
    return;
  }
  const At at = bound(position);
  if (is(at, position) == present) {
    return;
  }
  present ? insert(at, position) : erase(at);
  if (gap_ && position <= gap_->after) {
    present ? ++before_gap_ : --before_gap_;
  }
}

// A position between two pages goes to the end of the earlier page, if that has room.
void PositionIndex::insert(At at, std::string_view position) {
  if (at.i == 0 && at.page > 0 && pages_[at.page - 1].size() < PositionPage::max_count) {
    at = {at.page - 1, pages_[at.page - 1].size()};
  }
  const auto add_page = [&](std::size_t before, PositionPage page) {
    const auto size = static_cast<std::uint32_t>(page.size());
    bytes_ += page.bytes() + sizeof(std::uint32_t);
    pages_.insert(pages_.begin() + static_cast<std::ptrdiff_t>(before), std::move(page));
    sizes_.insert(sizes_.begin() + static_cast<std::ptrdiff_t>(before), size);
  };
  if (pages_.empty()) {
    add_page(0, {});
  } else if (const std::size_t size = pages_[at.page].size(); size == PositionPage::max_count) {
    if (at.i == 0) {
      add_page(at.page, {});
    } else if (at.i == size) {
      at = {at.page + 1, 0};
      add_page(at.page, {});
    } else {
      PositionPage& full = pages_[at.page];
      const std::size_t half = size / 2;
      bytes_ -= full.bytes();
      PositionPage rest = full.split(half);
      bytes_ += full.bytes();
      sizes_[at.page] = static_cast<std::uint32_t>(half);
      add_page(at.page + 1, std::move(rest));
      if (at.i > half) {
        at = {at.page + 1, at.i - half};
      }
    }
  }
  PositionPage& page = pages_[at.page];
  bytes_ -= page.bytes();
  page.insert(at.i, position);
  bytes_ += page.bytes();
  ++sizes_[at.page];
  ++size_;
}

void PositionIndex::erase(const At& at) {
  PositionPage& page = pages_[at.page];
  bytes_ -= page.bytes();
  page.erase(at.i);
  --size_;
  if (page.size() > 0) {
    bytes_ += page.bytes();
    --sizes_[at.page];
    return;
  }
  bytes_ -= sizeof(std::uint32_t);
  pages_.erase(pages_.begin() + static_cast<std::ptrdiff_t>(at.page));
  sizes_.erase(sizes_.begin() + static_cast<std::ptrdiff_t>(at.page));
}

}  // namespace starling::replica
