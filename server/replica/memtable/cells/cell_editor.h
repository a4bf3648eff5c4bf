// Changes the cells of one object: grows, splits, merges and copies its pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "server/replica/base/lazy_free.h"
#include "server/replica/memtable/cells/cells.h"

namespace starling::replica {

// The memory of the cells of all objects.
class PagePool {
 public:
  // `page_cells`: no page gets more.
  PagePool(std::size_t page_cells, LazyFree& garbage)
      : page_cells_(page_cells), garbage_(garbage) {}

  [[nodiscard]] std::size_t bytes() const { return bytes_ + retired_.bytes; }
  // Changes with every editor. A position stays valid as long as this does not.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  // Call this when no checkpoint reads pages any more.
  void free_retired();

 private:
  friend class CellEditor;
  // Pages and directories that have left their objects while a checkpoint reads them.
  struct Retired {
    std::vector<Page::Ptr> pages;
    std::vector<std::unique_ptr<Directory>> directories;
    std::size_t bytes = 0;
  };

  std::size_t page_cells_;
  LazyFree& garbage_;
  std::size_t bytes_ = 0;
  std::uint64_t version_ = 0;
  Retired retired_;
};

// A checkpoint reads the `Cells` of an object as they were at its freeze. So the first change
// afterwards copies the page or the directory, and each change of a page that both directories have
// copies that page (path copying; Driscoll, Sarnak, Sleator, Tarjan 1989).
// Each change returns the new position of the same cell, or of the next one if it has left.
// Keeps references to its arguments. Runs on: main thread.
class CellEditor {
 public:
  using Position = Cells::Position;
  // An object with more cells has a directory, so that no command counts more slots.
  static constexpr std::size_t few_cells = 32;

  // `is_frozen`: the running checkpoint writes this object.
  CellEditor(Cells& cells, PagePool& pool, bool is_frozen)
      : cells_(cells), pool_(pool), is_frozen_(is_frozen) {
    ++pool.version_;
  }
  // Call this before the first change since the freeze of the generation `frozen`.
  void leave_to_checkpoint(Marks frozen);

  // `at` is the lower bound of the name. Neither function changes which names lie in gaps.
  Position insert(Position at, NewCell cell);
  Position replace(Position at, NewCell cell);
  void set_state(Position at, CellState state);
  void set_gap_before(Position at, bool has_gap);
  // Removes a cell for which the disk has no value.
  Position erase(Position at) { return remove(at, cells_.state(at).follows_gap); }
  // Leaves a gap in the place of a clean cell.
  Position evict(Position at) { return remove(at, true); }
  // Frees all cells, and takes over `others`, which belong to the same pool.
  void reset(Cells others);

  // Makes one if the object has none.
  Directory& directory();

 private:
  void add_bytes(std::size_t bytes);  // negative numbers wrap around
  void point_to(const void* address, std::uint64_t kind_bit);
  [[nodiscard]] Page& writable(std::size_t page);
  void set_page(std::size_t page, Page::Ptr made);
  void add_page(std::size_t page, Page::Ptr made);
  void remove_page(std::size_t page);
  void release_page(std::size_t page);
  void update_leaf(std::size_t page);
  [[nodiscard]] Position put(Position at, const NewCell& cell);
  [[nodiscard]] Position split(Position at);
  void take_out(Position at);
  [[nodiscard]] Position remove(Position at, bool leaves_gap);
  [[nodiscard]] bool merge_with_next(std::size_t page);

  Cells& cells_;
  PagePool& pool_;
  bool is_frozen_;
};

}  // namespace starling::replica
