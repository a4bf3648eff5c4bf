// Finds conflicts between concurrent writes, by the rules of docs/reference/merge-rules.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "server/replica/conflicts/conflict.h"
#include "server/replica/memtable/cells/dirty_cells.h"
#include "server/replica/memtable/visibility.h"
#include "storage/store.h"

namespace starling::replica {

// Two writes are concurrent if and only if both are live in the joined state: a write that had seen
// the other one would have removed it. So conflicts follow from the cells alone. The main thread
// finds them where the cells are in memory, the checkpoint job where they are not (R4.2), and both
// find the same.
class ConflictFinder {
 public:
  using Note = std::function<void(Conflict)>;
  // `streams` and `note` must outlive the finder.
  ConflictFinder(const Streams& streams, const Note& note) : streams_(streams), note_(note) {}

  // Compares the writes of one string, field or member. `name` is the name of its register.
  void compare(const ObjectKey& object, const CellName& name, const DottedCell& base,
               const OriginTotals& increments) const;
  // Compares the objects of different types under one key.
  void compare(const ObjectKey& object, const VisibleType& shown) const;

 private:
  void compare_siblings(const CellKey& key, const DottedCell& base) const;
  void compare_increments(const CellKey& key, const DottedCell& base,
                          const OriginTotals& increments) const;
  void compare_sum(const CellKey& key, const Sibling* winner, Int128 base,
                   const OriginTotals& increments) const;
  [[nodiscard]] ConflictSide side_of(const TotalPart& part) const;

  const Streams& streams_;
  const Note& note_;
};

// The register of the string, field, member or element that a cell belongs to; nullopt if the cell
// belongs to none.
[[nodiscard]] std::optional<CellName> register_of(const CellName& name);
// The cell with the increments of a register; nullopt if the register cannot be incremented.
[[nodiscard]] std::optional<CellName> increments_of(const CellName& register_name);

// Finds the conflicts in the changed cells of one object. `read` returns any cell of the object as
// it is with the changes; nullopt if the stored bytes do not decode.
using ReadCell = std::function<StoreResult<std::optional<CellValue>>(const CellName&)>;
[[nodiscard]] StoreResult<void> find_conflicts(const ConflictFinder& finder,
                                               const ObjectKey& object, const DirtyCells& cells,
                                               const ReadCell& read);
// The same for one register and its increments.
[[nodiscard]] StoreResult<void> compare_register(const ConflictFinder& finder,
                                                 const ObjectKey& object, const CellName& name,
                                                 const ReadCell& read);

}  // namespace starling::replica
