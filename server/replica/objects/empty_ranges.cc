#include "server/replica/objects/empty_ranges.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace starling::replica {

void EmptyRanges::add(CellName from, CellName to) {
  from = skip_back(from);
  to = skip(to);
  if (from < to) {
    ranges_.erase(ranges_.lower_bound(from), ranges_.lower_bound(to));
    ranges_.emplace(std::move(from), std::move(to));
  }
}

// Forgets the part of a range from the name on.
void EmptyRanges::fill(const CellName& name) {
  ranges_.erase(name);
  if (const auto next = ranges_.lower_bound(name); next != ranges_.begin()) {
    CellName& to = std::prev(next)->second;
    to = std::min(to, name);
  }
}

CellName EmptyRanges::skip(const CellName& name) const {
  const auto next = ranges_.upper_bound(name);
  return next == ranges_.begin() ? name : std::max(name, std::prev(next)->second);
}

CellName EmptyRanges::skip_back(const CellName& name) const {
  const auto next = ranges_.lower_bound(name);
  return next == ranges_.begin() || std::prev(next)->second < name ? name : std::prev(next)->first;
}

}  // namespace starling::replica
