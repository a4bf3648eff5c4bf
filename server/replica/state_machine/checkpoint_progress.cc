#include "server/replica/state_machine/checkpoint_progress.h"

#include <expected>

#include "common/try.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/counter_tombstones.h"

namespace starling::replica {

StoreResult<void> CheckpointProgress::restore(const Store& store) {
  has_tombstones_ = store.snapshot()->scan(tombstone_rows_begin(), tombstone_rows_end())->valid();
  const auto derived = TRY(store.get(derived_version_key()));
  lacks_derived_data_ = derived != derived_version;
  return {};
}

std::uint64_t CheckpointProgress::begin(std::uint64_t position, const VersionVector& applied) {
  frozen_position_ = position;
  frozen_applied_ = applied;
  return ++number_;
}

void CheckpointProgress::succeeded(const CheckpointDone& done) {
  has_tombstones_ = done.has_tombstones;
  tombstone_resets_ = frozen_applied_;
  gc_from_ = done.gc_next;
  lacks_derived_data_ = false;
}

}  // namespace starling::replica
