// The changes of one entry, as its own later reads have to see them.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "crdt/cell.h"
#include "crdt/entry.h"
#include "server/replica/base/object_key_hash.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/objects/empty_ranges.h"
#include "server/replica/objects/list_changes.h"
#include "server/replica/objects/types/score_order.h"

namespace starling::replica {

// Changed cells and kills, over the memtable. Most entries never read what they have written, so
// the tables are made with the first change.
// Runs on: main thread.
class Overlay {
 public:
  struct Object {
    std::map<CellName, CellValue> cells;
    bool killed = false;  // by a kill of this key
    Counts change;        // of the counts in the memtable or, after a kill of the object, of zero
    std::optional<std::string> last_stored;  // the last entry of a stream before this transaction
    std::unique_ptr<ListChanges> list;       // null if no element was added or removed
    std::unique_ptr<ScoreChanges> scores;    // null if `by_score` was not called
    EmptyRanges empty_ranges;
  };

  [[nodiscard]] bool empty() const { return tables_ == nullptr; }
  // Null if the entry has neither changed a cell of the object nor killed it by its key.
  [[nodiscard]] Object* find(const ObjectKey& key) const { return empty() ? nullptr : search(key); }
  // Adds the object if it is not there.
  [[nodiscard]] Object& operator[](const ObjectKey& key) { return tables().objects[key]; }
  [[nodiscard]] std::vector<ObjectKey> keys(std::uint8_t db) const;

  // True if the entry has killed the object. The kill covers everything that is stored, because the
  // writer has seen it (R1.3). So only cells of the overlay are left, and counter cells, which a
  // kill does not change.
  [[nodiscard]] bool killed(const ObjectKey& key) const {
    const Object* const object = find(key);
    return emptied(key.db) || (object != nullptr && object->killed);
  }
  // True if the entry has killed the whole database.
  [[nodiscard]] bool emptied(std::uint8_t db) const { return !empty() && tables_->emptied[db]; }

  // These kills cover everything that the entry has written before.
  void kill(const ObjectKey& key);
  void kill_all(ScopeLevel level, std::uint8_t db);
  void clear() { tables_.reset(); }

 private:
  struct Tables {
    std::unordered_map<ObjectKey, Object, ObjectKeyHash> objects;
    std::bitset<256> emptied;  // by database
  };

  [[nodiscard]] Tables& tables();
  [[nodiscard]] Object* search(const ObjectKey& key) const;

  std::unique_ptr<Tables> tables_;
};

}  // namespace starling::replica
