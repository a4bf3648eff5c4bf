// A page of encoded cells: the only form of a value in memory (decision 0046).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "crdt/cell_key.h"
#include "server/replica/base/binary_search.h"
#include "server/replica/memtable/cells/cell_view.h"

namespace starling::replica {

// A cell on its way into a page. Its bytes are `head` and then `payload`, so that a long value is
// copied only once. Neither may lie in a page.
struct NewCell {
  const CellName& name;
  CellState state{};
  std::string_view head{};
  std::string_view payload{};

  [[nodiscard]] std::size_t size() const { return head.size() + payload.size(); }
};

// The numbers of cells in each state.
template <typename Number>
struct Tally {
  Number cells = 0;
  Number gaps = 0;
  Number visible = 0;
  std::array<Number, 2> marked{};

  // `step` is 1 or -1.
  [[gnu::always_inline]] void add(CellState state, int step) {
    const auto add_if = [step](Number& number, bool counts) {
      number = static_cast<Number>(number + static_cast<Number>(counts ? step : 0));
    };
    add_if(cells, true);
    add_if(gaps, state.follows_gap);
    add_if(visible, state.is_visible);
    add_if(marked[0], (state.marks & 1) != 0);
    add_if(marked[1], (state.marks & 2) != 0);
  }
  [[nodiscard]] Marks marks() const {
    return static_cast<Marks>((marked[0] != 0 ? 1 : 0) | (marked[1] != 0 ? 2 : 0));
  }
};

// A number that sorts like the name, and tells nearly all names of an object apart: the kind, and
// the hash of the subkey or else its first four bytes.
[[nodiscard]] inline std::uint64_t sort_key(const CellName& name) {
  std::uint64_t key = name.order();
  if (!has_place(name.kind())) {
    unsigned shift = 32;
    for (const char byte : name.subkey().substr(0, 4)) {
      key |= std::uint64_t{static_cast<std::uint8_t>(byte)} << (shift -= 8);
    }
  }
  return key;
}

// A slotted page (Gray, Reuter 1992) in one allocation:
//
//   page:    head | slots in the order of names ... free ... records in any order | base
//   slot:    sort key u40 | CellState | distance of the record from the end u16
//   record:  bytes(subkey) | bytes(cell), or a pointer to a long record that lies outside
//
// The *base* is the position of a list element or stream entry that the page has, or once had. The
// record of such a cell begins with the number of bytes that it shares with the base, and has only
// the rest of its subkey. Example: with the base "abcd", the position "abxy" is 2 | bytes("xy").
//
// No unused byte lies between two records. Copies of a page share its long records.
// Runs on: main thread. A checkpoint reads pages that no longer change.
class Page {
 public:
  struct Delete {
    void operator()(Page* page) const;
  };
  using Ptr = std::unique_ptr<Page, Delete>;

  static constexpr std::size_t head_bytes = 10;
  static constexpr std::size_t max_room = 2048 - head_bytes;
  static constexpr std::size_t max_base = 32;

  // An empty page with at least so much room for slots, records and the base.
  [[nodiscard]] static Ptr make(std::size_t room, std::string_view base = {});
  [[nodiscard]] Ptr copy(std::size_t room) const;
  Page(const Page&) = delete;
  Page& operator=(const Page&) = delete;

  [[nodiscard]] std::size_t size() const { return tally_.cells; }
  [[nodiscard]] const Tally<std::uint8_t>& tally() const { return tally_; }
  [[nodiscard]] std::uint64_t key(std::size_t i) const {
    return static_cast<std::uint64_t>(kind(i)) << 32 | slots()[i].low_key;
  }
  [[nodiscard]] CellKind kind(std::size_t i) const { return slots()[i].kind; }
  [[nodiscard]] CellState state(std::size_t i) const { return slots()[i].state; }
  [[nodiscard, gnu::always_inline]] SubkeyView subkey(std::size_t i) const {
    const char* const at = record(i);
    return has_position(kind(i))
               ? SubkeyView(base().substr(0, static_cast<std::uint8_t>(*at)), read_bytes(at + 1))
               : SubkeyView(read_bytes(at));
  }
  [[nodiscard, gnu::always_inline]] CellView cell(std::size_t i) const {
    const SubkeyView name = subkey(i);
    return {has_place(kind(i)) ? key(i) : key(i) >> 32 << 32, name,
            read_bytes(name.rest.data() + name.rest.size()), state(i)};
  }
  // The first slot whose sort key is not less.
  [[nodiscard, gnu::always_inline]] std::size_t lower_bound(std::uint64_t key) const {
    return first_not(0, size(), [&](std::size_t i) { return this->key(i) < key; });
  }
  // The first slot whose name is not less, and whether it is the same.
  [[nodiscard]] std::pair<std::size_t, bool> seek(std::uint64_t key, std::string_view subkey) const;

  [[nodiscard]] std::string_view base() const { return {end() - base_bytes_, base_bytes_}; }
  // True if this position would probably be a better base: it shares little with the present one,
  // and more with the cell in the middle. So the base follows a list that another origin refills.
  [[nodiscard]] bool prefers_base(std::string_view position) const;

  // Requires `room_for(cell, base())` free bytes.
  void insert(std::size_t i, const NewCell& cell);
  // Changes the bytes of a cell in place. Returns false unless they are as long as the old ones.
  [[nodiscard]] bool overwrite(std::size_t i, const NewCell& cell);
  void set_state(std::size_t i, CellState state);
  void erase(std::size_t i);
  // Appends the cells [first, end) of another page. Requires room for them (`used_by`).
  void append(const Page& from, std::size_t first, std::size_t end);

  // -- memory --
  [[nodiscard]] std::size_t bytes() const { return units_ * unit_bytes; }  // without long records
  [[nodiscard]] std::size_t room() const { return bytes() - head_bytes; }
  [[nodiscard]] std::size_t used() const { return size() * sizeof(Slot) + record_bytes_; }
  // The room that cells need in a page with this base, besides the base itself.
  [[nodiscard]] std::size_t used_by(std::size_t first, std::size_t end,
                                    std::string_view base) const;
  [[nodiscard]] static std::size_t room_for(const NewCell& cell, std::string_view base);
  // The memory of long records: of one cell, or of all.
  [[nodiscard]] std::size_t outside_bytes(std::size_t i) const;
  [[nodiscard]] std::size_t outside_bytes() const;
  // True if the cell has a long record, and another page has it, too.
  [[nodiscard]] bool shares_record(std::size_t i) const;
  // For a prefetch.
  [[nodiscard]] const char* address(std::size_t i) const { return end() - slots()[i].offset; }

 private:
  struct Slot {
    [[gnu::packed]] std::uint32_t low_key;
    CellKind kind;
    CellState state;
    std::uint16_t offset;
  };
  class LongRecord;

  static constexpr std::size_t unit_bytes = 16;  // divides each size of the allocator

  explicit Page(std::size_t bytes) : units_(static_cast<std::uint8_t>(bytes / unit_bytes)) {}
  ~Page();

  [[nodiscard]] const Slot* slots() const { return reinterpret_cast<const Slot*>(this + 1); }
  [[nodiscard]] Slot* slots() { return reinterpret_cast<Slot*>(this + 1); }
  [[nodiscard]] const char* end() const { return reinterpret_cast<const char*>(this) + bytes(); }
  [[nodiscard]] char* end() { return reinterpret_cast<char*>(this) + bytes(); }
  [[nodiscard, gnu::always_inline]] const char* record(std::size_t i) const {
    return state(i).is_outside ? outside_record(i) : address(i);
  }
  [[nodiscard]] const char* outside_record(std::size_t i) const;
  [[nodiscard]] LongRecord* long_record(std::size_t i) const;
  template <typename Visit>
  void for_each_outside(const Visit& visit) const;
  [[nodiscard]] std::size_t inside_bytes(std::size_t i) const;
  [[nodiscard]] char* add_slot(std::size_t i, Slot slot, std::size_t record_bytes);

  std::uint8_t units_;
  std::uint8_t base_bytes_ = 0;
  std::uint16_t record_bytes_ = 0;  // with the base
  Tally<std::uint8_t> tally_;
  std::uint8_t outside_cells_ = 0;
};
static_assert(sizeof(Page) == Page::head_bytes);

}  // namespace starling::replica
