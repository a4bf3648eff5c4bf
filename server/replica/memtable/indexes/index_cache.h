// The indexes of one kind that memory has, by object.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <boost/intrusive/list.hpp>

#include "crdt/cell_key.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/base/object_key_hash.h"
#include "server/replica/memtable/indexes/backfills.h"
#include "server/replica/memtable/range_tombstones.h"

namespace starling::replica {

// An index is derived from the cells of its object, so it can be dropped at any time, unless a long
// command has pinned it. The cache counts the memory of its indexes and knows the one that was used
// least recently. Runs on: main thread.
template <typename Index>
class IndexCache {
 public:
  // `uses` counts the uses of all caches that compete for the same memory.
  IndexCache(LazyFree& garbage, std::uint64_t& uses) : garbage_(garbage), uses_(uses) {}

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool has(const ObjectKey& object) const { return indexes_.contains(object); }
  void unpin(const ObjectKey& object) {
    if (Cached* const cached = find(object); cached != nullptr && cached->pins > 0) {
      --cached->pins;
    }
  }

  void drop(const ObjectKey& object) {
    if (find(object) != nullptr) {
      erase(indexes_.find(object));
    }
  }
  void drop_unless_pinned(const ObjectKey& object) {
    if (const Cached* const cached = find(object); cached != nullptr && cached->pins == 0) {
      drop(object);
    }
  }
  void drop(const RangeTombstone& tombstone) {
    for (auto next = indexes_.begin(); next != indexes_.end();) {
      next = tombstone.covers(next->first) ? erase(next) : std::next(next);
    }
  }
  // The last use of the index to drop first; UINT64_MAX if all are pinned.
  [[nodiscard]] std::uint64_t oldest_use() const {
    const auto found = oldest();
    return found == by_use_.end() ? UINT64_MAX : found->last_use;
  }
  void drop_oldest() { erase(indexes_.find(*oldest()->object)); }  // requires that there is one

 protected:
  struct Cached : boost::intrusive::list_base_hook<> {
    const ObjectKey* object = nullptr;
    Index index;
    std::optional<CellCursor> unread;  // set while a build has cells left to read
    // The subkeys of changed cells that the index does not show yet. The code that applies changes
    // does not wait for the disk (R4.2), so the next reader looks them up.
    std::vector<std::string> pending;
    std::size_t bytes = 0;  // its part of `bytes_`
    std::uint64_t last_use = 0;
    unsigned pins = 0;
  };

  // Null if the object has no index. Nearly always the same object is asked for again.
  [[nodiscard]] Cached* find(const ObjectKey& object) {
    if (indexes_.empty()) {
      return nullptr;
    }
    if (last_found_ == nullptr || last_found_->first != object) {
      const auto found = indexes_.find(object);
      if (found == indexes_.end()) {
        return nullptr;
      }
      last_found_ = &*found;
    }
    return &last_found_->second;
  }
  // Keeps an index that the object has already. The result does not move until it is dropped.
  Cached& add(const ObjectKey& object, Index index) {
    const auto [found, is_new] = indexes_.try_emplace(object);
    if (is_new) {
      found->second.index = std::move(index);
      found->second.object = &found->first;
      by_use_.push_back(found->second);
    }
    return found->second;
  }
  void use(Cached& cached, bool pins) {
    cached.last_use = ++uses_;
    by_use_.splice(by_use_.end(), by_use_, by_use_.iterator_to(cached));
    cached.pins += pins ? 1 : 0;
  }
  // Counts the memory of an index again, after a change.
  void weigh(Cached& cached) {
    constexpr std::size_t entry_bytes = 320;
    const std::size_t bytes = entry_bytes + cached.index.bytes();
    bytes_ = bytes_ - std::exchange(cached.bytes, bytes) + bytes;
  }

 private:
  using Indexes = std::unordered_map<ObjectKey, Cached, ObjectKeyHash>;

  [[nodiscard]] typename boost::intrusive::list<Cached>::const_iterator oldest() const {
    return std::ranges::find(by_use_, 0U, &Cached::pins);
  }

  typename Indexes::iterator erase(typename Indexes::iterator found) {
    Index& index = found->second.index;
    const std::size_t allocations = index.allocations();
    garbage_.add(std::move(index), allocations);
    bytes_ -= found->second.bytes;
    by_use_.erase(by_use_.iterator_to(found->second));
    last_found_ = nullptr;
    return indexes_.erase(found);
  }

  LazyFree& garbage_;
  std::uint64_t& uses_;
  Indexes indexes_;
  boost::intrusive::list<Cached> by_use_;  // the least recently used first
  typename Indexes::value_type* last_found_ = nullptr;
  std::size_t bytes_ = 0;
};

}  // namespace starling::replica
