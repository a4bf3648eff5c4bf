// Applies ops to the cells in memory, without a read of the disk (R2.3, R4.2).
#pragma once

#include <cstddef>

#include "server/replica/memtable/cells/cell_op.h"
#include "server/replica/memtable/object_entry.h"

namespace starling::replica {

class MemTable;

// A part of the memtable. Runs on: main thread.
class Writer {
 public:
  Writer(MemTable& table, const OriginTable& origins) : table_(table), encoder_(origins) {}

  // Every op on a cell goes through here, be it local, of a peer or replayed.
  void apply(const CellKey& key, const CellOp& op);
  // Makes the object a part of the next checkpoint.
  ObjectEntry& touch(const ObjectKey& object);
  // True if a new text should be written without a `MemTable::look` (decision 0037).
  [[nodiscard]] bool prefers_blind_write(const ObjectKey& object, std::size_t text_bytes) const;
  void free_buffer() { encoder_.free_buffer(); }

 private:
  [[nodiscard]] bool allows_blind_write(const ObjectKey& object) const;
  [[nodiscard]] bool has_no_row(const Cells& cells, const CellKey& key, const CellOp& op) const;
  [[nodiscard]] bool hides_row(const CellKey& key, const CellOp& op) const;
  void add_to_filter(const Cells& cells, const CellKey& key);
  void follow_deadline(const Cells& cells, const CellKey& key,
                       std::optional<std::int64_t> before_ms, const CellView& cell);
  void follow_element(const Cells& cells, const CellKey& key, Presence before, Presence now);

  MemTable& table_;
  CellEncoder encoder_;
};

}  // namespace starling::replica
