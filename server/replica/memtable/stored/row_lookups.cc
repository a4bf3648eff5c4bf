#include "server/replica/memtable/stored/row_lookups.h"

#include <utility>

#include "server/replica/base/forward_reads.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {

StoreResult<std::optional<std::string>> RowLookups::get(const CellName& name) {
  constexpr int long_streak = 8;
  std::string key = encode_cell_key(only_group, {object_, name});
  if (streak_ == 0 || key <= last_key_) {
    streak_ = 0;
    rows_.reset();
  }
  auto row = streak_ < long_streak ? state_.get(key) : get_next(key);
  // Rows in hash order are rarely neighbours.
  streak_ = row && *row && !has_place(name.kind()) ? streak_ + 1 : 0;
  last_key_ = std::move(key);
  return row;
}

StoreResult<std::optional<std::string>> RowLookups::get_next(const std::string& key) {
  if (rows_ == nullptr) {
    rows_ = state_.scan(key, prefix_end(encode_object_prefix(only_group, object_)));
  }
  step_to(*rows_, key);
  if (rows_->valid() && rows_->key() == key) {
    return std::string(rows_->value());
  }
  return state_.get(key);  // the streak ends at a missing row or at an error
}

}  // namespace starling::replica
