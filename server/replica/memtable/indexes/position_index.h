// The positions of a list's elements, found by index (as `LINDEX` needs).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling::replica {

// A page of sorted positions, some hundred of them in one piece of memory, with a directory of
// where each one begins (a slotted page; Gray, Reuter 1992).
// A list grows and shrinks at its ends. So a page at an end is filled before the next page begins,
// and removing the position that was added last leaves no unused bytes.
class PositionPage {
 public:
  static constexpr std::size_t max_count = 128;

  [[nodiscard]] std::size_t size() const { return slots_.size(); }
  [[nodiscard]] std::size_t bytes() const;
  [[nodiscard]] std::string_view at(std::size_t i) const {
    return std::string_view(text_).substr(slots_[i].from, slots_[i].size);
  }
  // The number of positions before this one.
  [[nodiscard]] std::size_t bound(std::string_view position) const;
  // Inserts the position in front of the i-th.
  void insert(std::size_t i, std::string_view position);
  void erase(std::size_t i);
  // Moves the i-th position and all behind it to a new page.
  [[nodiscard]] PositionPage split(std::size_t i);

 private:
  struct Slot {
    std::uint32_t from = 0;
    std::uint32_t size = 0;
  };
  void tidy();

  std::string text_;  // the positions in order of insertion, and the bytes of some erased ones
  std::vector<Slot> slots_;
  std::size_t gone_ = 0;  // bytes of erased positions in `text_`
};

// The positions of all elements of one list, in order. Derived from the cells of the object, local,
// never replicated (R4.1).
// The index may know only the two ends of a list. Between them is a gap, whose positions are not
// loaded. Changes in the gap are ignored.
// Example: of a list with 1,000 elements, the first 3 and the last 2 are known. `size` is 5,
// `from_left` is 3, `from_right` is 2, and `left(3)` is nullopt.
class PositionIndex {
 public:
  // The number of known positions.
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t allocations() const { return 2 * pages_.size(); }
  // The number of positions from this end to the gap, or of all positions if there is no gap.
  [[nodiscard]] std::size_t from_left() const { return gap_ ? before_gap_ : size_; }
  [[nodiscard]] std::size_t from_right() const { return gap_ ? size_ - before_gap_ : size_; }
  // The i-th position from this end; nullopt if there is none or it lies in the gap. Valid until
  // the next change.
  [[nodiscard]] std::optional<std::string_view> left(std::size_t i) const;
  [[nodiscard]] std::optional<std::string_view> right(std::size_t i) const;
  [[nodiscard]] bool contains(std::string_view position) const;

  // Adds or removes a position. Does nothing if the position lies in the gap.
  void put(std::string_view position, bool present);

  // -- the gap --
  [[nodiscard]] bool whole() const { return !gap_; }
  void close_gap() { gap_.reset(); }
  // Makes the whole list a gap.
  void open_gap() {
    gap_.emplace();
    before_gap_ = 0;
  }
  // Moves a border of the gap: all positions up to `up_to`, or all from `from` on, are now known.
  void know_left(std::string up_to) { gap_->after = std::move(up_to); }
  void know_right(std::string from) { gap_->before = std::move(from); }
  struct Gap {
    std::string after;   // empty: from the beginning
    std::string before;  // empty: to the end
  };
  [[nodiscard]] const Gap& gap() const { return *gap_; }

 private:
  struct At {  // a position, or the end of a page
    std::size_t page = 0;
    std::size_t i = 0;
  };
  // The first position that is not less; the end of the last page if all are less.
  [[nodiscard]] At bound(std::string_view position) const;
  [[nodiscard]] bool is(const At& at, std::string_view position) const;
  [[nodiscard]] std::string_view by_number(std::size_t number) const;
  [[nodiscard]] bool in_gap(std::string_view position) const;
  void insert(At at, std::string_view position);
  void erase(const At& at);

  // No page is empty. A deque, because most pages come and go at the ends.
  std::deque<PositionPage> pages_;
  // The sizes of the pages, side by side so that adding them up is fast.
  std::deque<std::uint32_t> sizes_;
  std::size_t size_ = 0;
  std::size_t before_gap_ = 0;  // the number of positions there
  std::size_t bytes_ = 0;
  std::optional<Gap> gap_;
};

// The number of elements that a command needs from each end of a list.
struct ListReach {
  std::size_t left = 0;
  std::size_t right = 0;
};

}  // namespace starling::replica
