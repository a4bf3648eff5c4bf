// Tells the deadlines that evictions have written from those of clients (R12.2).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>

#include "crdt/dotted_cell.h"
#include "crdt/entry.h"

namespace starling::replica {

// A cell has no room for a mark, so each node remembers the dots of the latest entries that evict.
// A deadline that it has forgotten, as after a restart, ends like that of a client.
// Runs on: main thread.
class EvictionMarks {
 public:
  void add(const Entry& entry) {
    constexpr std::size_t max_entries_per_origin = 1U << 16U;
    std::deque<Range>& ranges = by_origin_[entry.origin];
    if (ranges.size() == max_entries_per_origin) {
      ranges.pop_front();
    }
    ranges.push_back({entry.first, entry.last()});
    latest_ = {entry.origin, entry.last()};
  }
  void drop_sealed(const VersionVector& applied) {
    std::erase_if(by_origin_, [&](const auto& of) { return applied.sealed(of.first); });
  }

  [[nodiscard]] bool empty() const { return by_origin_.empty(); }
  [[nodiscard]] const Dot& latest() const { return latest_; }  // requires !empty()
  // True if evictions alone have written the live values of this deadline cell.
  [[nodiscard]] bool cover(const DottedCell& deadline) const {
    return !deadline.empty() && std::ranges::all_of(deadline.siblings(), [&](const Sibling& one) {
      return has(one.dot);
    });
  }

 private:
  struct Range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };

  [[nodiscard]] bool has(const Dot& dot) const {
    const auto ranges = by_origin_.find(dot.origin);
    if (ranges == by_origin_.end()) {
      return false;
    }
    const auto range = std::ranges::lower_bound(ranges->second, dot.n, {}, &Range::last);
    return range != ranges->second.end() && range->first <= dot.n;
  }

  std::map<Origin, std::deque<Range>> by_origin_;  // in the order of dots
  Dot latest_;
};

}  // namespace starling::replica
