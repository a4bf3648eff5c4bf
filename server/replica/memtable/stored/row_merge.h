// Merges a range of rows into the cells of their object.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/replica/memtable/generations.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

// Gets all rows of an object from one name on, in order, and closes the gaps between them. The
// caller may stop after any row. Runs on: main thread.
class RowMerge {
 public:
  // The merge ends after `cells` cells behind `from`, be they rows or in memory.
  RowMerge(MemTable& table, ObjectEntry& entry, CellName from, std::size_t cells = SIZE_MAX);

  // Call this first if memory has the whole cell of `from`, and the rows begin behind it.
  void skip_first() {
    if (!has_begun_) {
      put(last_, {{}, Presence::unknown});
    }
  }
  // Returns whether the row has a value; `unknown` if the merge has ended before it.
  [[nodiscard]] StoreResult<Presence> add(const CellName& name,
                                          std::optional<std::string_view> row);
  // No further row lies up to this name; nullopt: to the end. Returns false if the merge has ended
  // before.
  bool finish(const std::optional<CellName>& to);

  [[nodiscard]] const ObjectKey& object() const { return object_; }
  [[nodiscard]] const CellName& last() const { return last_; }
  // True if memory knows more than before.
  [[nodiscard]] bool has_progress() const { return has_progress_; }

 private:
  // A row without the values that range tombstones have killed.
  struct Base {
    std::string_view bytes;
    Presence presence;
  };
  static constexpr Base no_row{{}, Presence::absent};

  [[nodiscard]] StoreResult<Base> base_of(CellKind kind, std::string_view row);
  [[nodiscard]] bool pass_cells_before(const CellName* name);
  void put(const CellName& name, Base base);
  void join(const CellName& name, Base base);
  void close_gap();

  MemTable& table_;
  ObjectKey object_;
  bool has_tombstone_;
  Generations::Edit edit_;
  const Cells& cells_;
  CellName last_;       // `from`, until the merge has begun
  Cells::Position at_;  // the first cell that the merge has not passed
  bool has_begun_;
  bool has_progress_ = false;
  std::size_t cells_left_;
  std::string survivors_;  // the bytes of a `Base` that differs from its row
};

}  // namespace starling::replica
