// The changed cells of a frozen object, as a checkpoint reads them.
#pragma once

#include <cstddef>
#include <iterator>
#include <optional>

#include "crdt/small_vector.h"
#include "server/replica/base/binary_search.h"
#include "server/replica/memtable/cells/cells.h"

namespace starling::replica {

// Reads only pages with changes, because the main thread may change or free the others.
// Valid until the checkpoint ends. Runs on: any thread.
class DirtyCells {
 public:
  DirtyCells() = default;
  explicit DirtyCells(const Cells& frozen) {
    for (std::size_t i = 0; i < frozen.page_count(); ++i) {
      if (!frozen.has_directory() || frozen.directory().leaves[i].marks != 0) {
        pages_.push_back(&frozen.page(i));
      }
    }
  }

  // In the order of names.
  class Iterator {
   public:
    Iterator(const DirtyCells& cells, Cells::Position at) : cells_(&cells), at_(at) {
      skip_clean();
    }
    [[nodiscard]] CellView operator*() const { return cells_->pages_[at_.page]->cell(at_.slot); }
    Iterator& operator++() {
      ++at_.slot;
      skip_clean();
      return *this;
    }
    bool operator==(std::default_sentinel_t /*end*/) const {
      return at_.page == cells_->pages_.size();
    }

   private:
    void skip_clean() {
      for (; *this != end(); at_ = {at_.page + 1, 0}) {
        for (const Page& page = *cells_->pages_[at_.page]; at_.slot < page.size(); ++at_.slot) {
          if (page.state(at_.slot).marks != 0) {
            return;
          }
        }
      }
    }

    const DirtyCells* cells_;
    Cells::Position at_;
  };

  [[nodiscard]] Iterator begin() const { return {*this, {}}; }
  [[nodiscard]] static std::default_sentinel_t end() { return {}; }
  [[nodiscard]] Iterator lower_bound(const CellName& name) const {
    const std::size_t i = first_not(0, pages_.size(), [&](std::size_t page) {
      return pages_[page]->cell(pages_[page]->size() - 1).lies_before(name);
    });
    return {*this,
            {i, i < pages_.size() ? pages_[i]->seek(sort_key(name), name.subkey()).first : 0}};
  }
  [[nodiscard]] std::optional<CellView> find(const CellName& name) const {
    const Iterator found = lower_bound(name);
    return found != end() && (*found).name() == name ? std::optional(*found) : std::nullopt;
  }

 private:
  SmallVector<const Page*, 1> pages_;
};

}  // namespace starling::replica
