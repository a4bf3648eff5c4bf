// Indexes that are built from the cells of an object, and then follow its changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/free_buffer.h"
#include "crdt/cell_key.h"
#include "server/replica/memtable/cells/cell_view.h"
#include "server/replica/memtable/indexes/backfills.h"
#include "server/replica/memtable/indexes/index_cache.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

// An index is in the cache from the first step of its build on, so it learns of all changes
// meanwhile. Runs on: main thread.
template <typename Index>
class CellIndexes : public IndexCache<Index> {
 public:
  virtual ~CellIndexes() = default;

  // False if the running command has to build a missing index itself.
  [[nodiscard]] bool may_defer(const ObjectKey& object) const {
    return backfills_.may_defer(object, kind_);
  }

 protected:
  using Cached = typename IndexCache<Index>::Cached;

  CellIndexes(MemTable& cells, Backfills& backfills, Backfill::Kind kind, LazyFree& garbage,
              std::uint64_t& uses)
      : IndexCache<Index>(garbage, uses), cells_(cells), backfills_(backfills), kind_(kind) {}

  // Puts the present value of a pending cell into the index.
  [[nodiscard]] virtual StoreResult<void> look_up(const ObjectKey& object, Index& index,
                                                  const std::string& subkey) = 0;

  // Calls `build(cached, step)` until it returns true, and then looks up the pending cells. After
  // an error the next call goes on from there. `build` may outlive this call.
  template <typename Build>
  [[nodiscard]] StoreResult<void> update(Cached& cached, Yielder* turns, const Build& build) {
    this->use(cached, true);
    auto done = backfills_.run(*cached.object, kind_, turns,
                               [this, build](BackfillStep& step) { return advance(step, build); });
    --cached.pins;
    return done;
  }

  // With so many pending cells, an update costs as much as a new index.
  [[nodiscard]] bool is_far_behind(const Cached& cached) const {
    return cached.pending.size() > cached.index.size() / 8 + 4096 &&
           !backfills_.any_of(*cached.object);
  }

  MemTable& cells_;

 private:
  template <typename Build>
  [[nodiscard]] StoreResult<bool> advance(BackfillStep& step, const Build& build) {
    Cached* const cached = this->find(step.object);
    if (cached == nullptr) {
      return true;  // the index was evicted, or the object deleted
    }
    StoreResult<bool> is_done = build(*cached, step);
    if (is_done.value_or(false)) {
      is_done = catch_up(*cached, step);
    }
    this->weigh(*cached);
    this->use(*cached, false);
    return is_done;
  }

  [[nodiscard]] StoreResult<bool> catch_up(Cached& cached, BackfillStep& step) {
    constexpr std::size_t max_kept = 256;
    for (; !cached.pending.empty(); cached.pending.pop_back()) {
      if (step.cells-- <= 0) {
        return false;
      }
      if (auto read = look_up(step.object, cached.index, cached.pending.back()); !read) {
        return std::unexpected(read.error());
      }
    }
    if (cached.pending.capacity() > max_kept) {
      free_buffer(cached.pending);
    }
    return true;
  }

  Backfills& backfills_;
  Backfill::Kind kind_;
};

}  // namespace starling::replica
