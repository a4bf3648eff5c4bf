// The cells that follow from a part of a log, computed in the simplest way.
#pragma once

#include <map>
#include <optional>

#include "crdt/cell.h"
#include "crdt/digest.h"
#include "crdt/entry.h"

namespace starling::sim {

// A map to which entries are applied one by one, with the joins of crdt/. It has no layers, partial
// cells, range tombstones or eviction, and no replay from the middle. The oracle checks the joins
// themselves.
class ReferenceState {
 public:
  struct Cell {
    CellValue value;
    std::optional<Digest> digest{};  // computed at the first use after a change
  };
  using Cells = std::map<CellKey, Cell>;

  void apply(const Entry& entry);
  [[nodiscard]] const Cells& cells() const { return cells_; }
  [[nodiscard]] Digest digest();

 private:
  void kill_within(const ObjectKey& scope, ScopeLevel level, const VersionVector& context);

  Cells cells_;
};

}  // namespace starling::sim
