// The cells that memory has of one object, in the order of their names.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <boost/container/devector.hpp>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/small_vector.h"
#include "server/replica/base/packed_pointer.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/packed_page.h"

namespace starling::replica {

// A cell of the memtable. It may be partial: a change whose base on disk was not read.
struct TableCell : CellDelta {
  TableCell(CellDelta&& delta) : CellDelta(std::move(delta)) {}  // NOLINT: it is one
  // Whether an element or field had a value when it became dirty (R4.1), and the same for the other
  // half of a hash field or member.
  Presence was : 2 = Presence::unknown;
  Presence twin_was : 2 = Presence::unknown;
  // The rest is for the main thread only, also while a checkpoint reads the cell.
  std::uint8_t : 0;
  std::uint8_t mark : 6 = 0;  // the `Generation` to which the last change belongs; 0: clean
  bool is_new : 1 = false;    // no older version of the cell is anywhere
  bool is_copy : 1 = false;   // copied because a checkpoint was writing the older version
  std::uint32_t index = 0;    // if dirty: in `ObjectChanges::cells`, from its `first_index` on
};
static_assert(sizeof(TableCell) == sizeof(CellDelta));

// True if the disk has the value of the cell. It lacks that of a copy until the checkpoint ends.
[[nodiscard]] inline bool may_leave_memory(const TableCell& cell, bool has_checkpoint) {
  return cell.mark == 0 && !(cell.is_copy && has_checkpoint);
}

// A sorted map from names to cells, with the part of the interface of std::map that is needed.
// Names are in hash order, so a number made of kind and hash tells nearly all of them apart.
// The map has pages of such numbers with pointers to the cells, and a directory of the pages. A
// lookup among a million cells touches a handful of cache lines, where a tree of nodes touches
// twenty. List elements have no hash and are compared by name. A map with one cell needs no page.
// A second search for the same name in a row is free. A cell never moves in memory, even when it
// goes to another map. Insertion and extraction invalidate iterators and change `version`.
// A page of clean cells can be packed into one piece of memory. Any access to it unpacks it again,
// also that of a const function, so callers see no difference.
// Runs on: main thread.
class Cells {
 public:
  using value_type = std::pair<const CellName, TableCell>;
  static_assert(sizeof(value_type) == 112, "the next size of the allocator is 128");

 private:
  template <bool is_const>
  class Iterator;

 public:
  using iterator = Iterator<false>;
  using const_iterator = Iterator<true>;

  class node_type {
   public:
    node_type() = default;
    [[nodiscard]] const CellName& key() const { return value_->first; }
    [[nodiscard]] TableCell& mapped() const { return value_->second; }
    [[nodiscard]] bool empty() const { return value_ == nullptr; }

   private:
    friend class Cells;
    explicit node_type(std::unique_ptr<value_type> value) : value_(std::move(value)) {}
    std::unique_ptr<value_type> value_;
  };
  Cells() = default;
  Cells(const Cells&) = delete;
  Cells& operator=(const Cells&) = delete;
  Cells(Cells&& other) noexcept { *this = std::move(other); }
  Cells& operator=(Cells&& other) noexcept;
  ~Cells();

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // Changes with every insertion and extraction.
  [[nodiscard]] std::uint32_t version() const { return version_; }

  [[nodiscard]] iterator begin();
  [[nodiscard]] iterator end();
  [[nodiscard]] const_iterator begin() const;
  [[nodiscard]] const_iterator end() const;
  // Requires !empty().
  [[nodiscard]] const value_type& back() const { return from_end(0); }
  // The cell with so many behind it. Requires that there is one.
  [[nodiscard]] const value_type& from_end(std::size_t behind) const;
  // The cell in a random slot; null if that slot is free. Each cell is equally likely.
  [[nodiscard]] const value_type* draw(std::uint64_t random) const {
    const auto slots = page(random / page_slots % page_count());
    return random % page_slots < slots.size() ? slots[random % page_slots].cell.get() : nullptr;
  }
  // True if no cell is of this kind or a greater one. For example, a hash without incremented
  // fields has no totals.
  [[nodiscard]] bool ends_before(CellKind kind) const {
    const std::uint64_t first = static_cast<std::uint64_t>(kind) << 32;
    return size_ == 0 || page(page_count() - 1).back().order < first;
  }
  [[nodiscard]] iterator find(const CellName& name);
  [[nodiscard]] const_iterator find(const CellName& name) const;
  [[nodiscard]] bool contains(const CellName& name) const;
  [[nodiscard]] iterator lower_bound(const CellName& name);
  [[nodiscard]] const_iterator lower_bound(const CellName& name) const;

  // True if the cell at `place` has this name. Reads no other cell, unless its hash is the same.
  [[nodiscard]] bool is_at(const const_iterator& place, const CellName& name) const;
  // Requires that the map does not have the name and that `place` is its lower bound.
  iterator emplace(const_iterator place, const CellName& name, CellDelta&& delta);
  // Requires that the map does not have the name.
  void insert(node_type node);
  // Removes a cell and moves the iterator to the next one.
  [[nodiscard]] node_type extract(iterator& cell);
  // Replaces a cell by a copy of it and returns the old one. Iterators stay valid.
  [[nodiscard]] node_type replace_by_copy(iterator cell);

  // Prefetches the element at `place` in steps. Each step prefetches the memory that the next step
  // reads. A caller that interleaves the steps of several elements waits for their memory only
  // once.
  class Expected {
   public:
    Expected(const Cells& cells, std::uint32_t place);
    static constexpr int steps = 3;
    void step();

   private:
    void step_in_only_page();
    void step_in_pages();

    const Cells* cells_;
    std::uint64_t order_ = 0;
    std::size_t page_ = 0;
    const value_type* cell_ = nullptr;  // if the second step has found it
    int steps_done_ = 0;
  };
  // The name and the payload of a cell are allocations of their own, unless they are short.
  static void prefetch_texts(const value_type& cell);
  // True if the map has outgrown one page.
  [[nodiscard]] bool has_pages() const { return pages_ != nullptr; }

  // -- packed pages --
  [[nodiscard, gnu::always_inline]] std::size_t page_count() const {
    return pages_ ? pages_->pages.size() : 1;
  }
  [[nodiscard]] std::size_t unpacked_size() const {
    return size_ - (pages_ ? pages_->packed_cells : 0);
  }
  // Packs page `i` if each of its cells `may_leave_memory`, and none is large. That invalidates
  // iterators, and references to these cells. `origins` must live until the page is unpacked.
  // Returns the effort in cells.
  std::size_t pack_page(std::size_t i, const OriginTable& origins, bool has_checkpoint);

 private:
  struct Slot {
    UInt48 order;  // made of kind and hash
    PackedPointer<value_type> cell;
  };
  using Slots = std::vector<Slot>;
  struct Page {
    Slots slots;  // empty while the page is packed
    std::unique_ptr<PackedPage> packed{};
  };
  struct At {  // the position of a slot, or the end of the last page
    std::size_t page = 0;
    std::size_t i = 0;
    friend bool operator==(const At&, const At&) = default;
  };
  static constexpr std::size_t page_slots = 128;
  static constexpr std::size_t region_pages = 1024;  // see `split_region`

  // Requires a directory.
  [[nodiscard, gnu::always_inline]] Slots& slots(std::size_t i) const {
    Page& page = pages_->pages[i];
    if (page.packed != nullptr) [[unlikely]] {
      unpack(page);
    }
    return page.slots;
  }
  [[nodiscard, gnu::always_inline]] std::span<const Slot> page(std::size_t i) const {
    return pages_ ? std::span<const Slot>(slots(i))
                  : std::span<const Slot>(only_.data(), only_.size());
  }
  [[gnu::noinline]] void unpack(Page& page) const;
  [[nodiscard]] static Slot slot_of(std::unique_ptr<value_type> cell) {
    const UInt48 order(cell->first.order());
    return {order, cell.release()};
  }
  static void free_cells(std::span<const Slot> slots);
  [[nodiscard]] static bool lies_before(const Slot& slot, const CellName& name);
  [[nodiscard]] static bool lies_before(const Page& page, const CellName& name);
  // `near`: the page to try first.
  [[nodiscard]] At bound(const CellName& name, std::size_t near = 0) const;
  [[nodiscard]] At bound_in_list(const CellName& name, std::size_t near) const;
  [[nodiscard]] std::optional<At> bound_beside(const CellName& name, At near) const;
  [[nodiscard]] std::optional<At> bound_by_hint(const CellName& name) const;
  void leave_hint(std::uint64_t order, At at) const;
  [[nodiscard]] At found(const CellName& name) const { return found_at(bound(name), name); }
  [[nodiscard]] At found_at(At at, const CellName& name) const;
  [[nodiscard]] static bool is(const Slot& slot, const CellName& name);
  // Like `bound`, but remembers the result, so that a second search for the same name is free.
  [[nodiscard]] At bound_again(const CellName& name);
  [[nodiscard, gnu::always_inline]] At last() const {
    return {page_count() - 1, page(page_count() - 1).size()};
  }
  // Inserts a cell and returns its position. A full page is split first, which may change the
  // position.
  At put(At at, std::unique_ptr<value_type> cell);
  void make_directory();
  void split(std::size_t page, std::size_t from);
  void split_region(std::size_t page);
  [[nodiscard]] bool may_join(std::size_t lower, std::size_t upper) const;
  void join_region(std::size_t page);
  void clear();

  struct Last {
    std::uint64_t order = 0;
    At at;
    std::uint32_t version = 0;
    bool is_first = false;  // no slot before `at` has that order
  };
  // The slots that prefetches have found, by the last bits of their hashes. The commands that
  // follow need no second search.
  static constexpr std::size_t hint_count = 128;
  using Hints = std::array<At, hint_count>;
  // A list may grow at its begin, so an insertion there must not move all pages behind it.
  struct Pages {
    boost::container::devector<std::uint64_t> firsts;  // the order of the first slot of each page
    boost::container::devector<Page> pages;
    Last last;
    std::unique_ptr<Hints> hints;
    std::size_t packed_cells = 0;
  };
  SmallVector<Slot, 1> only_;  // the only page, if there is no directory
  std::unique_ptr<Pages> pages_;
  std::size_t size_ = 0;
  std::uint32_t version_ = 0;
};

template <bool is_const>
class Cells::Iterator {
  using Map = std::conditional_t<is_const, const Cells, Cells>;

 public:
  using iterator_category = std::forward_iterator_tag;
  using value_type = Cells::value_type;
  using difference_type = std::ptrdiff_t;
  using reference = std::conditional_t<is_const, const value_type&, value_type&>;
  using pointer = std::conditional_t<is_const, const value_type*, value_type*>;

  Iterator() = default;
  operator Iterator<true>() const { return {*map_, at_}; }  // NOLINT: as those of std::map
  [[nodiscard, gnu::always_inline]] reference operator*() const {
    return *map_->page(at_.page)[at_.i].cell;
  }
  [[nodiscard, gnu::always_inline]] pointer operator->() const { return &**this; }
  // The kind of the cell, without an access to the cell.
  [[nodiscard]] CellKind kind() const {
    return static_cast<CellKind>(map_->page(at_.page)[at_.i].order >> 32);
  }
  // Prefetches the cell so many places behind this one, or before it, if the same page has it.
  void prefetch(std::ptrdiff_t distance) const {
    const auto page = map_->page(at_.page);
    if (const std::size_t i = at_.i + static_cast<std::size_t>(distance); i < page.size()) {
      prefetch_object(page[i].cell.get());
    }
  }
  Iterator& operator++() {
    ++at_.i;
    to_slot();
    return *this;
  }
  // Requires that the iterator is not at the first cell.
  Iterator& operator--() {
    if (at_.i == 0) {
      --at_.page;
      at_.i = map_->page(at_.page).size();
    }
    --at_.i;
    return *this;
  }
  Iterator operator++(int) {
    Iterator before = *this;
    ++*this;
    return before;
  }
  friend bool operator==(const Iterator& a, const Iterator& b) { return a.at_ == b.at_; }

 private:
  friend class Cells;
  Iterator(Map& map, At at) : map_(&map), at_(at) {}

  // From the end of a page to the beginning of the next.
  void to_slot() {
    while (at_.i == map_->page(at_.page).size() && at_.page + 1 < map_->page_count()) {
      at_ = {at_.page + 1, 0};
    }
  }

  Map* map_ = nullptr;
  At at_;
};

inline Cells::iterator Cells::begin() { return {*this, {}}; }
[[gnu::always_inline]] inline Cells::iterator Cells::end() { return {*this, last()}; }
inline Cells::const_iterator Cells::begin() const { return {*this, {}}; }
inline Cells::const_iterator Cells::end() const { return {*this, last()}; }
inline bool Cells::is_at(const const_iterator& place, const CellName& name) const {
  const auto page = this->page(place.at_.page);
  return place.at_.i < page.size() && is(page[place.at_.i], name);
}
inline Cells::iterator Cells::find(const CellName& name) {
  return {*this, found_at(bound_again(name), name)};
}
inline Cells::const_iterator Cells::find(const CellName& name) const {
  return {*this, found(name)};
}
inline bool Cells::contains(const CellName& name) const { return found(name) != last(); }
inline Cells::iterator Cells::lower_bound(const CellName& name) {
  return {*this, bound_again(name)};
}
inline Cells::const_iterator Cells::lower_bound(const CellName& name) const {
  return {*this, bound(name)};
}

}  // namespace starling::replica
