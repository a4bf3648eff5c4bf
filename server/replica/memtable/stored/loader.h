// Reads cells from the state on disk into pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/replica/memtable/generations.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

// The error for a row whose key does not decode.
[[nodiscard]] StoreError damaged_row();

// All stored cells of a small object, which another thread has read.
struct PreloadedObject {
  ObjectKey key;
  StoredShape shape;
  std::vector<std::pair<CellName, std::string>> cells;
};

// Closes gaps and makes partial cells whole. It never overwrites a cell, because memory is never
// behind the disk, and it evicts nothing. A part of the memtable. Runs on: main thread.
class Loader {
 public:
  Loader(MemTable& table, const Store& store) : table_(table), store_(store) {}

  // With false, a read that would wait for the disk fails with `would_block`. It must be true while
  // changes are applied.
  void set_waits_for_disk(bool wait) { waits_for_disk_ = wait; }
  // A snapshot of the state, or only of its cache if reads must not wait for the disk.
  [[nodiscard]] std::unique_ptr<Snapshot> rows() const {
    return waits_for_disk_ ? store_.snapshot() : store_.cached_snapshot();
  }
  // The rows that `load` reads from the disk: the key of one, or a prefix of several. Nullopt if it
  // reads none.
  [[nodiscard]] std::optional<std::string> missing_rows(const ObjectKey& object) const;

  // Reads all of a small object. Of a large one it reads the first cells of each kind.
  [[nodiscard]] StoreResult<void> load(ObjectEntry& entry);
  // Returns false if memory does not need the object. `keys`: those of the whole state.
  bool preload(const PreloadedObject& object, std::uint64_t keys);
  // Closes the gaps in [from, to]; nullopt: to the end. It stops after so many cells or 256 KiB,
  // and before an error unless that comes first. Returns the last name; nullopt if it has reached
  // `to`.
  [[nodiscard]] StoreResult<std::optional<CellName>> fill(ObjectEntry& entry, const CellName& from,
                                                          const std::optional<CellName>& to,
                                                          std::size_t cells);
  // Returns the whole cell of a name that is partial or lies in a gap.
  [[nodiscard]] StoreResult<CellView> look_up(ObjectEntry& entry, const CellName& name);
  // Tells memory the row of a cell, which the caller has looked up; nullopt if there is none.
  // Returns whether the row has a value.
  [[nodiscard]] StoreResult<Presence> take_row(ObjectEntry& entry, const CellName& name,
                                               const std::optional<std::string>& row);

  // Decodes the row of a cell. A row that does not decode is noted as damage.
  [[nodiscard]] StoreResult<CellValue> decode(const ObjectKey& object, CellKind kind,
                                              std::string_view stored) const;

 private:
  [[nodiscard]] StoreResult<std::optional<std::string>> row(const ObjectKey& object,
                                                            const CellName& name) const;
  [[nodiscard]] StoreResult<void> load_text(ObjectEntry& entry);
  [[nodiscard]] StoreResult<void> load_unless_large(ObjectEntry& entry);
  void load_start_of_each_kind(ObjectEntry& entry);
  void read_around(ObjectEntry& entry, const CellName& name);

  MemTable& table_;
  const Store& store_;
  bool waits_for_disk_ = true;
};

}  // namespace starling::replica
