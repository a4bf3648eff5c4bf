// Writes the derived rows (counts and deadlines), so that no reader has to walk over the cells.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "server/replica/checkpoint/deadline_index_writer.h"
#include "server/replica/checkpoint/stored_base.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/generation.h"

namespace starling::replica {

// One object of the frozen memtable, as a checkpoint writes it.
struct FrozenObject {
  std::string prefix;  // of its rows
  const ObjectKey* key;
  const ObjectChanges* object;
  SortedCells cells;
};

// Derived rows have the number of items of an object, the number of keys of a database, and the
// keys with a deadline. They follow from the cells at W, and a checkpoint updates them with its
// changes (R4.1). If the stored rows have another version, the checkpoint derives all of them
// again, from every object.
// Runs on: checkpoint thread. Objects come in the order of their rows.
class DerivedRows {
 public:
  explicit DerivedRows(const StoredBase& base) : base_(base) {}
  // Reads the version of the derived rows on disk.
  [[nodiscard]] StoreResult<void> begin();
  [[nodiscard]] bool anew() const { return anew_; }
  // Every object will be swept, so keys are counted from zero.
  void count_keys_anew() { keys_anew_ = true; }
  [[nodiscard]] bool counts_keys_anew() const { return keys_anew_; }

  // Updates the rows for an object of which only the frozen cells were read.
  [[nodiscard]] StoreResult<void> follow(const FrozenObject& frozen);
  // Updates the number of keys for one key.
  void follow_key(std::uint8_t db, bool existed, bool exists) {
    key_change_[db] += (exists ? 1 : 0) - (existed ? 1 : 0);
  }
  // For the deadline of a key, or of one of its fields. The times are those of `index_time`.
  void follow_deadline(std::string_view object_prefix, std::string_view field,
                       std::int64_t before_ms, std::int64_t now_ms);
  // Records the counts of an object that was read as a whole.
  [[nodiscard]] StoreResult<void> note_counts(const std::string& prefix, const Counts& counts);

  // Adds the changed rows that belong to the replica's own rows, by key. nullopt deletes the row.
  using Rows = std::map<std::string, std::optional<std::string>>;
  [[nodiscard]] StoreResult<void> add_to(Rows& rows);
  // Writes the rows with item counts, one for each changed object.
  [[nodiscard]] StoreResult<void> write_counts(CheckpointWriter& writer) const;
  // Writes the rows of the deadline index, which are the last ones of the state.
  [[nodiscard]] StoreResult<void> write_deadlines(CheckpointWriter& writer);

 private:
  [[nodiscard]] StoreResult<void> count_key(const FrozenObject& frozen);
  [[nodiscard]] StoreResult<std::int64_t> keys_at_w(std::uint8_t db);
  [[nodiscard]] StoreResult<void> count_items(const FrozenObject& frozen);
  [[nodiscard]] StoreResult<Counts> counts_at_w(const std::string& row) const;
  [[nodiscard]] StoreResult<void> drop_all(const std::string& from, const std::string& to,
                                           Rows& rows) const;

  const StoredBase& base_;
  bool has_version_ = false;  // the state has the row with the present version
  bool anew_ = false;
  bool keys_anew_ = false;
  DeadlineIndexWriter deadlines_;
  std::unique_ptr<RowIterator> looking_;
  std::map<std::uint8_t, std::int64_t> keys_at_w_;      // as far as they were read
  std::map<std::uint8_t, std::int64_t> key_change_;     // from W, or from nothing
  std::vector<std::pair<std::string, Counts>> counts_;  // rows that change, ascending
};

}  // namespace starling::replica
