#include "server/replica/memtable/indexes/backfills.h"

#include <algorithm>
#include <utility>

#include "server/replica/memtable/memtable.h"

namespace starling::replica {

namespace {

constexpr std::size_t max_backfills = 1024;

}  // namespace

// The counts of an object may fall behind again while a request waits for its index.
bool Backfills::may_defer(const ObjectKey& object, Backfill::Kind kind) const {
  constexpr std::size_t max_waits = 32;  // each one repeats the request up to there
  constexpr std::ptrdiff_t max_for_one = 3;
  if (waits_ == nullptr || tasks_.size() >= max_backfills) {
    return false;
  }
  const auto is_same = [&](const Backfill& one) {
    return one.kind == kind && one.object == object;
  };
  const std::vector<Backfill>& earlier = waits_->backfills;
  return earlier.empty() || (earlier.size() < max_waits && !is_same(earlier.back()) &&
                             std::ranges::count_if(earlier, is_same) < max_for_one);
}

void Backfills::note_change(const ObjectKey& object) {
  for (auto task = tasks_.lower_bound({object, Backfill::Kind::counts});
       task != tasks_.end() && task->first.object == object; ++task) {
    ++task->second.changes;
  }
}

bool Backfills::cancel() { return !std::exchange(tasks_, {}).empty(); }

StoreError Backfills::defer(Backfill backfill, Function work) {
  const auto task = tasks_.try_emplace(backfill, Task{std::move(work), ++tickets_}).first;
  waits_->backfills.push_back(std::move(backfill));
  waits_->ticket = task->second.ticket;
  return {StoreError::Code::would_block, ""};
}

StoreResult<void> Backfills::pause(Yielder* turns) {
  if (turns != nullptr && turns->should_yield() && !turns->yield()) {
    return std::unexpected(stopped());
  }
  return {};
}

bool Backfills::any_of(const ObjectKey& object) const {
  const auto first =
      tasks_.empty() ? tasks_.end() : tasks_.lower_bound({object, Backfill::Kind::counts});
  return first != tasks_.end() && first->first.object == object;
}

bool Backfills::hold_up(const BackfillWaits& waits) const {
  const auto task = waits.backfills.empty() ? tasks_.end() : tasks_.find(waits.backfills.back());
  return task != tasks_.end() && task->second.ticket == waits.ticket;
}

void Backfills::tick() {
  constexpr std::size_t tasks_per_tick = 4;
  for (std::size_t left = std::min(tasks_.size(), tasks_per_tick); left > 0; --left) {
    auto next = tasks_.upper_bound(last_);
    next = next == tasks_.end() ? tasks_.begin() : next;
    last_ = next->first;
    if (advance(last_.object, next->second)) {
      tasks_.erase(next);
    }
  }
}

// Steps also grow slowly with their number, so that every backfill ends. An error ends it, too; the
// command then meets the error itself.
bool Backfills::advance(const ObjectKey& object, Task& task) {
  constexpr std::int64_t steps_per_growth = 128;
  constexpr std::int64_t cells_per_change = 16;  // more than two lookups
  constexpr std::int64_t max_for_changes = 16;   // steps
  const std::int64_t for_changes =
      std::min(std::exchange(task.changes, 0) * cells_per_change, max_for_changes * step_cells_);
  const std::int64_t cells = step_cells_ * (1 + task.steps++ / steps_per_growth) + for_changes;
  return take({object, cells}, task.work).value_or(true);
}

}  // namespace starling::replica
