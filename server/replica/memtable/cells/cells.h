// The cells that memory has of one object, in the order of their names.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/container/devector.hpp>

#include "server/replica/base/packed_pointer.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/cells/page.h"

namespace starling::replica {

// Bounds of the visible part of a list or a stream: no visible element lies before `first` or
// behind `last`. Removed elements stay outside these bounds until the next checkpoint, so that
// reads need not skip them each time.
struct ListBounds {
  CellKind kind = CellKind::list_element;
  std::string first{};
  std::optional<std::string> last{};

  void include(std::string_view position) {
    if (position < first) {
      first = position;
    }
    if (last && *last < position) {
      last = position;
    }
  }
};

// Counts that lack some changes, because only the disk knows what these have replaced.
struct Recount {
  Counts counts;
  std::uint32_t generation = 0;  // the oldest of these changes; void once the disk has it
  // How `counts` has these cells. `unknown`: as the disk has them.
  std::map<CellName, Presence> uncounted{};
  std::optional<CellName> cursor{};  // `counts` has all cells from here on as the disk has them
};

// The pages of an object with many cells, and facts that would take a walk over them.
struct Directory {
  struct Leaf {
    UInt48 last_key{};
    PackedPointer<Page> page{};
    Marks marks = 0;         // of its cells
    bool is_shared = false;  // with the directory that a checkpoint reads
    bool is_used = false;    // since the last pass of eviction
  };
  // A checkpoint does not read these, so they may change at any time.
  struct Notes {
    std::unique_ptr<Recount> recount;    // only without `counts`
    std::unique_ptr<ListBounds> bounds;  // null until a command needs them
    std::uint32_t lookups = 0;           // of single elements on disk
    std::uint32_t inner_page = 0;        // the last one that a search has found far from both ends
  };

  Directory() = default;
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;
  ~Directory();

  // `counts`, or else those of the recount; null if there are none.
  [[nodiscard]] Counts* counts_so_far() {
    return counts ? &*counts : notes.recount ? &notes.recount->counts : nullptr;
  }

  boost::container::devector<Leaf> leaves;  // a list grows and shrinks at both ends
  Tally<std::uint32_t> tally;
  bool owns_pages = true;        // false once a copy has taken over
  std::uint8_t max_in_page = 0;  // no page has ever had more cells
  std::size_t bytes = 0;         // with all pages and long records
  std::optional<Counts> counts;  // of the whole object, if they are known
  Notes notes;
};

// Points to nothing, to the only page of an object, or to its directory. No page is empty.
//
// Memory may lack cells. Each cell says whether a *gap* precedes it, a range of names in which the
// disk may have others (as the continuity flag in the row cache of ScyllaDB). A name that is in no
// gap and has no cell does not exist. An empty clean cell only marks the border of a gap.
// Example: of `header, a, (gap) x, y` the elements between a and x may be on disk.
//
// This class reads, and owns nothing. `CellEditor` changes the cells, which ends all positions.
// Runs on: main thread.
class Cells {
 public:
  struct Position {
    std::size_t page = 0;
    std::size_t slot = 0;
    friend bool operator==(const Position&, const Position&) = default;
  };

  Cells() = default;  // one gap
  [[nodiscard]] static Cells of_new_object() { return Cells(closed_bit); }
  friend bool operator==(const Cells& a, const Cells& b) { return a.bits() == b.bits(); }

  [[nodiscard]] bool has_directory() const { return (bits() & directory_bit) != 0; }
  [[nodiscard]] Directory& directory() const { return *static_cast<Directory*>(address()); }
  [[nodiscard, gnu::always_inline]] std::size_t page_count() const {
    return has_directory() ? directory().leaves.size() : address() != nullptr ? 1 : 0;
  }
  [[nodiscard, gnu::always_inline]] const Page& page(std::size_t i) const {
    return *page_pointer(i);
  }
  // Of the page or the directory; null if there is none.
  [[nodiscard]] void* address() const {
    return std::bit_cast<void*>(bits() & ~(directory_bit | closed_bit));
  }

  [[nodiscard, gnu::always_inline]] Tally<std::uint32_t> tally() const {
    if (has_directory()) {
      return directory().tally;
    }
    if (address() == nullptr) {
      return {};
    }
    const auto& [cells, gaps, visible, marked] = page(0).tally();
    return {cells, gaps, visible, {marked[0], marked[1]}};
  }
  [[nodiscard]] std::size_t size() const { return tally().cells; }
  [[nodiscard]] bool is_complete() const { return !ends_in_gap() && tally().gaps == 0; }
  // Whether the object has a value; `unknown` if only the disk can tell.
  [[nodiscard]] Presence existence() const {
    return tally().visible > 0 ? Presence::present
           : is_complete()     ? Presence::absent
                               : Presence::unknown;
  }
  [[nodiscard]] std::size_t bytes() const;

  // -- positions; the first one is {} --
  [[nodiscard]] Position end() const { return {page_count(), 0}; }
  [[nodiscard]] bool is_end(Position at) const { return at.page >= page_count(); }
  [[nodiscard]] Position next(Position at) const {
    return at.slot + 1 < page(at.page).size() ? Position{at.page, at.slot + 1}
                                              : Position{at.page + 1, 0};
  }
  [[nodiscard]] Position previous(Position at) const {
    return at.slot > 0 ? Position{at.page, at.slot - 1}
                       : Position{at.page - 1, page(at.page - 1).size() - 1};
  }
  // The first cell from `at` on that has one of these marks.
  [[nodiscard]] Position next_marked(Position at, Marks marks) const;
  struct Found {
    Position at;   // of the first cell whose name is not less
    bool is_here;  // it is the same name
  };
  [[nodiscard]] Found seek(const CellName& name) const;
  [[nodiscard]] Position lower_bound(const CellName& name) const { return seek(name).at; }
  // The first page whose last sort key is not less. Requires a directory.
  [[nodiscard]] std::size_t page_of(std::uint64_t key) const;
  [[nodiscard]] bool is_at(Position at, const CellName& name) const {
    return !is_end(at) && page(at.page).key(at.slot) == sort_key(name) &&
           page(at.page).subkey(at.slot).compare(name.subkey()) == 0;
  }

  [[nodiscard, gnu::always_inline]] CellView cell(Position at) const {
    return page(at.page).cell(at.slot);
  }
  [[nodiscard]] CellKind kind(Position at) const { return page(at.page).kind(at.slot); }
  [[nodiscard]] CellKind last_kind() const { return kind(previous(end())); }  // requires a cell
  [[nodiscard]] CellState state(Position at) const { return page(at.page).state(at.slot); }
  [[nodiscard]] bool has_gap_before(Position at) const {
    return is_end(at) ? ends_in_gap() : state(at).follows_gap;
  }
  // A name without a cell gives an empty one, which is partial if it lies in a gap.
  [[nodiscard]] CellView find(const CellName& name) const;
  // The cell in a random slot, if that is not free. Each cell is equally likely.
  [[nodiscard]] std::optional<CellView> draw(std::uint64_t random) const;
  // Gives the page a second chance in eviction.
  void note_use(Position at) const {
    if (has_directory() && !is_end(at)) {
      directory().leaves[at.page].is_used = true;
    }
  }

  // Null if none is known.
  [[nodiscard]] ListBounds* bounds(CellKind kind) const {
    ListBounds* const known = has_directory() ? directory().notes.bounds.get() : nullptr;
    return known != nullptr && known->kind == kind ? known : nullptr;
  }

  // Frees everything that this points to.
  void destroy() const;

 private:
  friend class CellEditor;
  static constexpr std::uint64_t directory_bit = 1;
  static constexpr std::uint64_t closed_bit = 2;  // no gap follows the last cell

  explicit Cells(std::uint64_t bits) : bits_(bits) {}
  [[nodiscard]] std::uint64_t bits() const { return bits_; }
  [[nodiscard]] bool ends_in_gap() const { return (bits() & closed_bit) == 0; }
  [[nodiscard, gnu::always_inline]] Page* page_pointer(std::size_t i) const {
    return has_directory() ? directory().leaves[i].page.get() : static_cast<Page*>(address());
  }
  [[nodiscard]] std::size_t page_of(std::uint64_t key, std::string_view subkey) const;

  UInt48 bits_;
};

}  // namespace starling::replica
