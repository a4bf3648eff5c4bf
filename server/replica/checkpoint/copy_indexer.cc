#include "server/replica/checkpoint/copy_indexer.h"

#include <algorithm>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/counter_tombstones.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {

void CopyIndexer::see(std::string_view row, CellKey key, const CellValue& value) {
  const CellKind kind = key.cell.kind();
  if (const auto* totals = std::get_if<OriginTotals>(&value);
      totals != nullptr && totals->has_tombstones()) {
    rows_[tombstone_row(row)] = "";
  }
  if (is_deadline(kind) && !mutant("copy_without_deadlines")) {
    if (const auto at = deadline_of(std::get<DottedCell>(value))) {
      rows_[deadline_row(*at, key.object, key.cell.subkey())] = "";
    }
  }
  if (!is_value(kind) || !is_present(value)) {
    return;
  }
  if (object_ != key.object) {
    end_object();
    ++keys_[key.object.db];
    object_ = std::move(key.object);
  }
  count(key.cell);
}

void CopyIndexer::count(const CellName& name) {
  const bool has_room = registers_.size() < most_registers;
  count_present(name, counts_, [&](const CellName& twin) {
    is_exact_ = is_exact_ && has_room;
    return std::ranges::binary_search(registers_, twin);
  });
  if (has_twin(name.kind()) && !is_totals(name.kind()) && has_room) {
    registers_.push_back(name);
  }
}

void CopyIndexer::end_object() {
  if (!counts_.zero()) {
    rows_[counts_key(encode_object_prefix(only_group, *object_))] = encode_counts(counts_);
  }
  counts_ = {};
  registers_.clear();
}

DerivedRows::Rows CopyIndexer::take_rows() {
  end_object();
  for (const auto& [db, keys] : keys_) {
    rows_[key_count_key(db)] = encode_key_count(keys);
  }
  rows_[derived_version_key()] =
      is_exact_ ? std::optional(std::string(derived_version)) : std::nullopt;
  return std::move(rows_);
}

}  // namespace starling::replica
