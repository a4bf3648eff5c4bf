// Keeps the memtable within its bound (R5.3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/replica/memtable/object_table.h"
#include "server/replica/memtable/stored/probation.h"

namespace starling::replica {

class MemTable;

// Evicts clean cells only, and objects on probation first. Then a hand goes round the object table,
// and through the pages of each large object. Everything that was used since its last pass gets a
// second chance (CLOCK; Corbató 1968). A part of the memtable. Runs on: main thread.
class Eviction {
 public:
  Eviction(MemTable& table, std::size_t bound) : table_(table), bound_(bound) {}

  // Drops cells and indexes until the memtable is within its bound. Call this between commands.
  void evict();
  // A command may read any amount from the disk, so these evict within it once it has read much.
  // The first leaves the indexes alone. The second does nothing if `next` is loaded, so that the
  // index of the object that a command works on stays.
  void before_disk_read();
  void before_load(const ObjectKey& next) {
    if (has_loaded_much()) [[unlikely]] {
      evict_unless_loaded(next);
    }
  }
  void note_load(std::size_t bytes) { loaded_bytes_ += bytes; }
  // A command has read this object from the disk.
  void note_cold_read(const ObjectEntry& entry);
  // A checkpoint has ended.
  void note_clean_cells() { stuck_at_bytes_ = 0; }

  // The bytes that all evictions together have freed.
  [[nodiscard]] std::uint64_t evicted_bytes() const { return evicted_bytes_; }
  [[nodiscard]] std::size_t bytes() const { return probation_.bytes(); }

 private:
  enum class Outcome : std::uint8_t { evicted, spared, dirty };

  [[nodiscard]] bool has_loaded_much() const { return loaded_bytes_ > bound_ / 16; }
  void evict_unless_loaded(const ObjectKey& object);
  void evict_cells();
  [[nodiscard]] bool evict_from_probation();
  [[nodiscard]] bool is_large(const Cells& cells) const;
  [[nodiscard]] Outcome visit(ObjectEntry& entry, bool may_spare);
  [[nodiscard]] Outcome visit_page(ObjectEntry& entry, Cells::Position& at);
  void move_hand(const Cells& cells, Cells::Position to);

  MemTable& table_;
  std::size_t bound_;
  Probation probation_;
  ObjectTable::Hand hand_;
  // Within the object under the hand. A page number would fall back as reads insert pages.
  std::optional<CellName> next_cell_;
  std::size_t loaded_bytes_ = 0;    // since the last eviction
  std::size_t stuck_at_bytes_ = 0;  // the last eviction has left so many
  std::uint64_t evicted_bytes_ = 0;
};

}  // namespace starling::replica
