// The changes that one checkpoint file makes to the replica's own rows.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/deadline.h"
#include "server/replica/checkpoint/row_sorter.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {

// A sorter that knows the derived rows (R4.1). A count of zero and `never_expires` have no row.
class OwnRows : public RowSorter {
 public:
  using RowSorter::RowSorter;

  // nullopt erases the row.
  void set(std::string_view key, const std::optional<std::string>& value) {
    value ? put(key, *value) : erase(key);
  }
  void set_key_count(std::uint8_t db, std::int64_t keys) {
    set(key_count_key(db), keys == 0 ? std::nullopt : std::optional(encode_key_count(keys)));
  }
  // For the deadline of a key, or of one of its fields. The times are those of `index_time`. Two
  // times before 1970 share a row, and then the put wins.
  void move_deadline(std::string_view object_prefix, std::string_view field, std::int64_t from_ms,
                     std::int64_t to_ms) {
    const auto row = [&](std::int64_t unix_ms) -> std::string_view {
      return key_.assign(deadline_rows_from(unix_ms)).append(object_prefix).append(field);
    };
    if (from_ms != to_ms && from_ms != never_expires) {
      erase(row(from_ms));
    }
    if (from_ms != to_ms && to_ms != never_expires) {
      put(row(to_ms), {});
    }
  }

 private:
  std::string key_;  // reused
};

}  // namespace starling::replica
