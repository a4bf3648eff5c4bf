// Writes the derived rows (counts and deadlines), so that no reader has to walk over the cells.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "server/replica/checkpoint/object_writer.h"
#include "server/replica/checkpoint/own_rows.h"
#include "server/replica/checkpoint/stored_base.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/generation.h"

namespace starling::replica {

// One object of the frozen memtable, as a checkpoint writes it.
struct FrozenObject {
  const std::string& prefix;  // of its rows
  const ObjectChanges& changes;
  DirtyCells cells{changes.cells};

  [[nodiscard]] ObjectKey key() const { return changes.entry->object(); }
};

// Derived rows have the number of items of an object, the number of keys of a database, and the
// keys with a deadline. They follow from the cells at W, and a checkpoint updates them with its
// changes (R4.1). If the stored rows have another version, the checkpoint derives all of them
// again, from every object.
// Runs on: checkpoint thread. Objects come in the order of their rows.
class DerivedRows {
 public:
  DerivedRows(const StoredBase& base, OwnRows& rows, ObjectWriter& objects, DamageNotes& damage)
      : base_(base), rows_(rows), objects_(objects), damage_(damage) {}
  // Reads the version of the derived rows on disk.
  [[nodiscard]] StoreResult<void> begin();
  [[nodiscard]] bool anew() const { return anew_; }
  // True if every object of the database is swept, so that its keys are counted from zero.
  [[nodiscard]] bool counts_keys_anew(std::uint8_t db) const {
    return anew_ || base_.tombstones().any_wide_over(db);
  }

  // These two are for an object of which only the frozen cells were read. The second requires that
  // the writer has begun it, and returns its counts if they may have changed.
  [[nodiscard]] StoreResult<void> count_key(const FrozenObject& frozen);
  [[nodiscard]] StoreResult<std::optional<Counts>> count_items(const FrozenObject& frozen);
  // The counts to store for an object with changed items whose counts the main thread knows. It may
  // have counted the rows that it has read, and would then hide the loss of one. So the stored
  // counts and the changes decide, and a difference is noted as damage.
  [[nodiscard]] StoreResult<Counts> checked(const FrozenObject& frozen, const Counts& in_memory);
  // Updates the number of keys for one key.
  void follow_key(std::uint8_t db, bool existed, bool exists) {
    key_change_[db] += (exists ? 1 : 0) - (existed ? 1 : 0);
  }
  // The counts of an object that was read as a whole, if they have changed. `stored_totals`: its
  // fields and members with totals on disk. A delete misses those that are lost, so that is damage.
  [[nodiscard]] StoreResult<std::optional<Counts>> if_changed(const std::string& prefix,
                                                              const Counts& counts,
                                                              std::int64_t stored_totals);

  // Call this after the last object.
  [[nodiscard]] StoreResult<void> finish();

 private:
  [[nodiscard]] StoreResult<std::int64_t> keys_at_w(std::uint8_t db);
  [[nodiscard]] StoreResult<Counts> after_changes(const FrozenObject& frozen,
                                                  const Counts& at_w) const;
  [[nodiscard]] StoreResult<Presence> was(const FrozenObject& frozen, const CellName& name,
                                          const std::optional<CellView>& change,
                                          const Counts& at_w) const;
  [[nodiscard]] StoreResult<Presence> now(const FrozenObject& frozen, const CellName& name,
                                          const std::optional<CellView>& change,
                                          const Counts& at_w) const;
  [[nodiscard]] StoreResult<Counts> counts_at_w(const std::string& prefix);
  [[nodiscard]] StoreResult<void> erase_old_rows();

  const StoredBase& base_;
  OwnRows& rows_;
  ObjectWriter& objects_;
  DamageNotes& damage_;
  bool anew_ = false;
  std::unique_ptr<RowIterator> all_counts_;  // in a flush, which passes all objects
  std::unique_ptr<RowIterator> looking_;
  std::map<std::uint8_t, std::int64_t> keys_at_w_;   // as far as they were read
  std::map<std::uint8_t, std::int64_t> key_change_;  // from W, or from nothing
};

}  // namespace starling::replica
