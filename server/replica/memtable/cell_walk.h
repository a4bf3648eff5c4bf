// Walks through the cells of one object, in the order of their names or against it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "server/replica/base/yielder.h"
#include "server/replica/memtable/object_entry.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

enum class WalkOn : std::uint8_t { on, next_kind, stop };
// Gets copies, so it may read the memtable.
using WalkVisitor = std::function<WalkOn(const CellName&, const CellValue&)>;

// A walk reads only pages. At a gap it has the loader fill a part of it, twice as much each time.
// It keeps its place as a name, so the object may change or leave memory between two cells.
// Keeps references to its arguments. Runs on: main thread.
class CellWalk {
 public:
  // From `first` to the last cell of kind `last`. `skips_first`: from behind `first`.
  CellWalk(MemTable& table, const ObjectKey& object, CellName first, CellKind last,
           bool skips_first = false)
      : table_(table),
        object_(object),
        name_(std::move(first)),
        last_(last),
        is_behind_(skips_first) {}
  // The cells of a kind without element hashes whose subkeys begin with `prefix`.
  CellWalk(MemTable& table, const ObjectKey& object, CellKind kind, std::string_view prefix)
      : CellWalk(table, object, {kind, prefix}, kind) {
    prefix_ = prefix;
  }

  // Visits the cells that are not empty. Returns false if it pauses before the end: when it has
  // counted `cells` down, or if `turns` wants to yield. Removed cells count, too.
  [[nodiscard]] StoreResult<bool> run(const WalkVisitor& visit, std::int64_t& cells,
                                      Yielder* turns);
  [[nodiscard]] StoreResult<void> run(const WalkVisitor& visit);
  // The last cell that the walk has passed; nullopt before the first one of a kind.
  [[nodiscard]] std::optional<CellName> passed() const {
    return is_behind_ ? std::optional(name_) : std::nullopt;
  }

 private:
  enum class Stop : std::uint8_t { end, pause, gap, moved };
  [[nodiscard]] Stop run_in_memory(const WalkVisitor& visit, std::int64_t& cells, Yielder* turns);
  [[nodiscard]] WalkOn visit_cell(ObjectEntry& entry, Cells::Position at, const WalkVisitor& visit);
  [[nodiscard]] StoreResult<void> fill();

  MemTable& table_;
  const ObjectKey& object_;
  CellName name_;
  CellKind last_;
  std::string_view prefix_;
  bool is_behind_;         // of `name_`
  bool has_moved_ = true;  // since the last fill
  std::size_t fill_cells_ = 16;
  CellValue value_;
};

// Visits the visible cells of one kind of a list or a stream backwards, from the last one before
// `before` (empty: from the end). It passes about `count` cells. Returns the `before` for the next
// call; nullopt if no cell is left.
[[nodiscard]] StoreResult<std::optional<std::string>> walk_back(
    MemTable& table, const ObjectKey& object, CellKind kind, const std::string& before,
    std::size_t count, const WalkVisitor& visit);

}  // namespace starling::replica
