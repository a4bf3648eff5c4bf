#include "server/replica/snapshots/filter_walk.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/stored/stored_filter.h"

namespace starling::replica {

// So a walk reads at most one key for every two that were written.
void FilterWalk::renew_if_stale() {
  StoredFilter& filter = group_.memtable().filter();
  const std::uint64_t few = std::min(config_.stale_filter_keys, config_.memory_bytes / 64);
  if (!filter.is_complete() || filter.additions() <= few) {
    return;
  }
  const auto keys = KeyTally::stored(*store_.snapshot()).value_or(std::nullopt);
  if (keys && filter.has_room_for(*keys) && (few == 0 || filter.additions() > 2 * *keys + few)) {
    filter.begin_renewal();
    checkpoint_before_renewal_ = checkpoints_.ingested();
  }
}

void FilterWalk::run() {
  const StoredFilter& filter = group_.memtable().filter();
  if (has_job_ || has_failed_ || filter.is_complete()) {
    return;
  }
  if (filter.is_in_renewal() && checkpoints_.ingested() == checkpoint_before_renewal_ &&
      !mutant("renewal_before_checkpoint")) {
    return;  // the state lacks the frozen objects
  }
  if (page_.snapshot == nullptr) {
    page_.kind = SnapshotJobKind::keys;
    page_.saves_cold_reads = !filter.is_in_renewal();
    page_.snapshot = store_.snapshot();
    page_.limit = config_.filter_rows;
    page_.filter = std::make_shared<StoredFilter>(group_.memtable().new_filter());
  }
  has_job_ = true;
  jobs_.add(page_, [this, walk = walk_](SnapshotJobDone done, Now) {
    if (walk == walk_) {
      take(std::move(done));
    }
  });
}

void FilterWalk::begin_anew() {
  ++walk_;
  has_job_ = has_failed_ = false;
  page_ = {};
}

void FilterWalk::take(SnapshotJobDone done) {
  has_job_ = false;
  has_failed_ = done.error.has_value();
  page_.cursor = std::move(done.next_cursor);
  page_.keys = std::move(done.keys);
  if (!has_failed_ && !page_.cursor.empty() && !mutant("filter_walk_stops")) {
    return;  // the next `run` reads on
  }
  if (!has_failed_) {
    group_.memtable().filter().complete(std::move(*page_.filter));
  }
  page_ = {};
}

}  // namespace starling::replica
