// Changes the cells of one object: grows, splits, merges and copies its pages.
#pragma once

#include <array>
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

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Changes with every editor. A position stays valid as long as this does not.
  [[nodiscard]] std::uint64_t version() const { return version_; }

  // Pages and directories that have left their objects while a checkpoint reads them.
  struct Retired {
    std::vector<Page::Ptr> pages;
    std::vector<std::unique_ptr<Directory>> directories;
    std::size_t bytes = 0;
  };
  // They are kept by the leading bits of the key hash, which is the order of a checkpoint.
  static constexpr unsigned part_bits = 6;
  [[nodiscard]] static std::size_t part_of(std::uint64_t key_hash) {
    return key_hash >> (key_hash_bits - part_bits);
  }
  [[nodiscard]] Retired& retired(std::uint64_t key_hash) { return retired_[part_of(key_hash)]; }
  [[nodiscard]] Retired& retired_to_end() { return retired_.back(); }
  // Frees the parts below this key hash; by default all, with those that stay to the end.
  void free_retired(std::uint64_t below = UINT64_MAX);

 private:
  friend class CellEditor;

  std::size_t page_cells_;
  LazyFree& garbage_;
  std::size_t bytes_ = 0;  // with the retired ones
  std::uint64_t version_ = 0;
  std::array<Retired, (std::size_t{1} << part_bits) + 1> retired_;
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

  // `retired` takes the pages that the running checkpoint may read; null if it reads none.
  CellEditor(Cells& cells, PagePool& pool, PagePool::Retired* retired)
      : cells_(cells), pool_(pool), retired_(retired) {
    ++pool.version_;
  }
  // Call this before the first change since the freeze of the generation `frozen`. Does nothing if
  // the checkpoint reads no page.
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
  void add_retired_bytes(std::size_t bytes);
  void point_to(const void* address, std::uint64_t kind_bit);
  [[nodiscard]] Page& writable(std::size_t page);
  void set_page(std::size_t page, Page::Ptr made);
  void add_page(std::size_t page, Page::Ptr made);
  void remove_page(std::size_t page);
  void release_page(std::size_t page);
  void update_leaf(std::size_t page);
  [[nodiscard]] Position put(Position at, const NewCell& cell);
  void choose_base(std::size_t page, const NewCell& cell);
  [[nodiscard]] Position split(Position at, const NewCell& cell);
  void take_out(Position at);
  [[nodiscard]] Position remove(Position at, bool leaves_gap);
  [[nodiscard]] bool merge_with_next(std::size_t page);

  Cells& cells_;
  PagePool& pool_;
  PagePool::Retired* retired_;
};

}  // namespace starling::replica
