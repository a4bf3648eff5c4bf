// Reads a large set, hash or sorted set into free memory once it is in heavy use (decision 0058).
#pragma once

#include <cstddef>

#include "server/replica/memtable/backfills.h"
#include "server/replica/memtable/object_table.h"

namespace starling::replica {

class MemTable;

// A part of the memtable. It keeps `ObjectEntry::warmup`. Runs on: main thread.
class Warmups {
 public:
  explicit Warmups(MemTable& table) : table_(table) {}

  // Begins a warm-up if lookups cost too much: those `done` just now, and the `due` ones of a
  // count.
  void begin_if_cheaper(ObjectEntry& entry, std::size_t done, std::size_t due = 0);
  // Merges the next rows into the cells in memory. Returns true if the warm-up has ended. It gives
  // up after an error, and before it would cause evictions.
  [[nodiscard]] bool advance(ObjectEntry& entry, BackfillStep& step);
  // Follows the change of a cell that the warm-up has passed.
  static void note_change(ObjectEntry& entry, const CellName& name, Presence before, Presence now);

 private:
  static void end(ObjectEntry& entry);
  void warm_cell(ObjectEntry& entry, CellName name, CellValue base);

  MemTable& table_;
};

}  // namespace starling::replica
