#include "server/replica/checkpoint/tombstone_gc.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "server/replica/checkpoint/counter_tombstones.h"

namespace starling::replica {

StoreResult<void> TombstoneGc::find(const std::string& from) {
  constexpr std::size_t max_cells = 200'000;
  constexpr std::size_t max_listed_bytes = 16u << 20;
  std::size_t listed_bytes = 0;
  const auto rows = base_.snapshot().scan(tombstone_row(from), tombstone_rows_end());
  for (std::size_t i = 0; rows->valid(); ++i, rows->next()) {
    const std::string key(cell_of_tombstone_row(rows->key()));
    const bool is_full = i == max_cells || listed_bytes > max_listed_bytes;
    if (is_full || stable_.empty()) {
      any_left_ = true;
      next_from_ = is_full ? key : "";
      break;
    }
    const auto cell = decode_cell_key(key);
    auto value =
        TRY(cell ? base_.cell(key, cell->cell.kind()) : StoreResult<CellValue>(OriginTotals()));
    if (!cell || !needs_tombstone_row(cell->cell.kind(), value)) {
      rows_.erase(rows->key());
      continue;
    }
    auto* totals = std::get_if<OriginTotals>(&value);
    if (totals == nullptr) {
      any_left_ = true;  // until an entry has deleted it
      if (std::ranges::all_of(std::get<DottedCell>(value).siblings(),
                              [&](const Sibling& remove) { return stable_.covers(remove.dot); })) {
        removals_.push_back(*cell);
        listed_bytes += sizeof(CellKey) + key.size();
      }
      continue;
    }
    const std::size_t before = totals->parts().size();
    totals->collect(stable_);
    if (totals->parts().size() < before) {
      found_.push_back({key, cell->cell.kind(), std::move(value)});
    } else {
      any_left_ = true;
    }
  }
  return rows->status();
}

const TombstoneGc::Cell* TombstoneGc::next_below(std::string_view end) {
  if (next_ == found_.size() || found_[next_].key >= end) {
    return nullptr;
  }
  const Cell& cell = found_[next_++];
  rows_.erase(tombstone_row(cell.key));
  return &cell;
}

void TombstoneGc::pass_over(std::string_view prefix) {
  for (; next_ < found_.size() && found_[next_].key.starts_with(prefix); ++next_) {
    any_left_ = true;
  }
}

OriginTotals TombstoneGc::collect(std::string_view key, const OriginTotals& totals) {
  OriginTotals left = totals;
  left.collect(stable_);
  if (left.has_tombstones()) {
    note(key);
  }
  return left;
}

void TombstoneGc::note(std::string_view key) {
  rows_.put(tombstone_row(key), {});
  any_left_ = true;
}

}  // namespace starling::replica
