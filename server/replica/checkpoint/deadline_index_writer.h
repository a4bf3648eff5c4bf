// The changes of the deadline index in one checkpoint.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/store.h"

namespace starling::replica {

// A checkpoint meets deadlines in the order of their cells, and the index is in the order of time.
// So this class collects the changes and sorts them once. A change takes 16 bytes and its name.
// Runs on: checkpoint thread.
class DeadlineIndexWriter {
 public:
  // Moves the row of a key, or of one of its fields. `never_expires` stands for no row.
  void move(std::string_view object_prefix, std::string_view field, std::int64_t from_ms,
            std::int64_t to_ms);
  // Writes the changes. Also deletes each row of `stale` that is not put again; it may be null.
  [[nodiscard]] StoreResult<void> write(CheckpointWriter& writer, RowIterator* stale);

 private:
  struct Change {
    std::int64_t unix_ms;
    std::uint64_t name_at : 63;  // in `names_`
    bool is_put : 1;
  };
  [[nodiscard]] std::string_view name_of(const Change& change) const;

  std::vector<Change> changes_;
  std::string names_;  // bytes(object prefix + field) for each call of `move`
  // Then `name_at` orders the rows of one time. Only odd cells of a peer break this order.
  bool names_ascend_ = true;
};

// Deletes the rows of `stale` before `row`, and passes over `row` itself. `stale` may be null.
[[nodiscard]] StoreResult<void> erase_stale_before(std::string_view row, RowIterator* stale,
                                                   CheckpointWriter& writer);

}  // namespace starling::replica
