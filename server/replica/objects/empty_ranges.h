// Ranges of names in which a transaction has left no cell of an object.
#pragma once

#include <map>

#include "crdt/cell_key.h"

namespace starling::replica {

// A walk that begins with removed cells notes their range here, and the next walk begins behind
// them. Otherwise a transaction that empties a stream entry by entry would take quadratic time.
// Example: after XDEL of 1-0 to 3-0, a walk from the start finds 4-0 and notes [start, 4-0).
// Invariant: the ranges neither overlap nor touch.
class EmptyRanges {
 public:
  // Notes that no cell has a name from `from` on and before `to`.
  void add(CellName from, CellName to);
  // A cell with this name exists now.
  void fill(const CellName& name);
  // No cell lies from `name` on and before the result.
  [[nodiscard]] CellName skip(const CellName& name) const;
  // No cell lies from the result on and before `name`.
  [[nodiscard]] CellName skip_back(const CellName& name) const;

 private:
  std::map<CellName, CellName> ranges_;  // from, to
};

}  // namespace starling::replica
