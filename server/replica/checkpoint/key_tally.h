#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/cells/counts.h"
#include "storage/store.h"

namespace starling::replica {

// Counts the keys that a scan of the whole state finds, and compares the numbers with the stored
// key counts. So a scan that ends too early is detected, whatever the reason.
class KeyTally {
 public:
  void see(const CellKey& key, const CellValue& value) {
    if (!is_value(key.cell.kind()) || !is_present(value)) {
      return;
    }
    if (!last_ || *last_ != key.object) {
      last_ = key.object;
      ++keys_[last_->db];
    }
  }

  // For a key that has only one row.
  void see_single(std::uint8_t db) { ++keys_[db]; }

  // The object in which a page begins: the page before has counted it.
  void set_current_object(const ObjectKey& object) { last_ = object; }
  // All keys so far.
  [[nodiscard]] std::uint64_t total() const {
    std::int64_t total = 0;
    for (const auto& [db, seen] : keys_) {
      total += seen;
    }
    return static_cast<std::uint64_t>(total);
  }
  // The number of keys in the state, as checkpoints have counted them. nullopt if nobody has.
  [[nodiscard]] static StoreResult<std::optional<std::uint64_t>> stored(const Snapshot& snapshot) {
    const auto version = snapshot.get(derived_version_key());
    if (!version || *version != derived_version) {
      return version ? StoreResult<std::optional<std::uint64_t>>()
                     : std::unexpected(version.error());
    }
    std::int64_t total = 0;
    const auto rows = snapshot.scan(key_counts_begin(), key_counts_end());
    for (; rows->valid(); rows->next()) {
      total += decode_key_count(std::string(rows->value()));
    }
    if (const auto status = rows->status(); !status) {
      return std::unexpected(status.error());
    }
    return std::optional(static_cast<std::uint64_t>(total));
  }

  [[nodiscard]] StoreResult<void> compare(const Snapshot& snapshot) {
    const auto version = snapshot.get(derived_version_key());
    if (!version || *version != derived_version) {
      return version ? StoreResult<void>() : std::unexpected(version.error());
    }
    const auto rows = snapshot.scan(key_counts_begin(), key_counts_end());
    for (; rows->valid(); rows->next()) {
      const auto db = static_cast<std::uint8_t>(rows->key().back());
      const std::int64_t counted = decode_key_count(std::string(rows->value()));
      if (const std::int64_t seen = std::exchange(keys_[db], 0); seen != counted) {
        return missing(db, seen, counted);
      }
    }
    for (const auto& [db, seen] : keys_) {
      if (seen != 0 && rows->status()) {
        return missing(db, seen, 0);
      }
    }
    return rows->status();
  }

 private:
  static std::unexpected<StoreError> missing(std::uint8_t db, std::int64_t seen,
                                             std::int64_t counted) {
    return std::unexpected(StoreError{
        StoreError::Code::corruption,
        "the state shows " + std::to_string(seen) + " keys of database " + std::to_string(db) +
            " where " + std::to_string(counted) + " were counted: rows are missing"});
  }

  std::optional<ObjectKey> last_;
  std::map<std::uint8_t, std::int64_t> keys_;
};

}  // namespace starling::replica
