#include "server/replica/memtable/expiry_queue.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "common/try.h"
#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {

void ExpiryQueue::set(const ObjectKey& object, std::optional<std::int64_t> unix_ms) {
  if (!unix_ms || *unix_ms <= hint_limit_ms_) {
    live_.set(object, unix_ms);
    return;
  }
  live_.set(object, std::nullopt);
  note_unhinted(*unix_ms);
  constexpr std::size_t max_latest = 16;
  if (latest_unhinted_.size() == max_latest) {
    latest_unhinted_.pop_front();
  }
  latest_unhinted_.push_back(object);
}

void ExpiryQueue::note_unhinted(std::int64_t unix_ms) {
  first_unhinted_ms_ = std::min(first_unhinted_ms_, unix_ms);
  if (walk_) {
    walk_->first_unhinted_ms = std::min(walk_->first_unhinted_ms, unix_ms);
  }
}

// A walk begins when the first deadline without a hint is half as far as the hint limit. That
// distance grows with the dirty objects, so a walk ends in time, and walks take a small share of
// the CPU. A clock that was set back leaves cursors ahead of it, and these would miss new rows.
void ExpiryQueue::move_hint_limit(std::int64_t now_ms) {
  constexpr std::int64_t min_distance_ms = 5000;
  constexpr std::size_t objects_per_ms = 50;
  const FrozenMemTable* const frozen = generations_.frozen();
  const std::size_t objects =
      generations_.live().objects.size() + (frozen ? frozen->changes.objects.size() : 0);
  const auto distance_ms = min_distance_ms + static_cast<std::int64_t>(objects / objects_per_ms);
  hint_limit_ms_ = std::max(moved(now_ms, distance_ms), rows_taken_through());
  if (!walk_ && first_unhinted_ms_ <= moved(now_ms, distance_ms / 2) &&
      !mutant("expiry_awaits_checkpoint")) {
    walk_ = HintWalk();
  }
}

// A generation that is gone was either written, or has joined the next one.
void ExpiryQueue::continue_walk() {
  constexpr std::size_t objects_per_step = 4096;
  const FrozenMemTable* const frozen = generations_.frozen();
  if (frozen != nullptr && walk_->generation <= frozen->changes.number() &&
      !mutant("frozen_deadlines_skipped") && !walk_over(frozen->changes, objects_per_step)) {
    return;
  }
  if (walk_over(generations_.live(), objects_per_step)) {
    first_unhinted_ms_ = walk_->first_unhinted_ms;
    walk_.reset();
  }
}

// Returns true at the end of the generation.
bool ExpiryQueue::walk_over(const Generation& generation, std::size_t max_count) {
  if (std::exchange(walk_->generation, generation.number()) != generation.number()) {
    walk_->object = 0;
  }
  const std::size_t end = std::min(walk_->object + max_count, generation.objects.size());
  for (; walk_->object < end; ++walk_->object) {
    if (const ObjectEntry* const entry = generation.objects[walk_->object].entry) {
      add_hint(*entry);
    }
  }
  return end == generation.objects.size();
}

// The hint is a live one, because the object may have changed since the freeze.
void ExpiryQueue::add_hint(const ObjectEntry& entry) {
  const CellName name(CellKind::deadline, {});
  const auto [at, is_here] = entry.cells.seek(name);
  const auto unix_ms = is_here && entry.cells.state(at).marks != 0
                           ? deadline_in(entry.cells.cell(at), origins_, offsets())
                           : std::nullopt;
  if (unix_ms && *unix_ms <= hint_limit_ms_) {
    live_.set_earlier(entry.object(), *unix_ms);
  } else if (unix_ms) {
    note_unhinted(*unix_ms);
  }
}

// One cursor for each clock. A clock that was there before keeps its cursor, even if it was
// measured anew. All cursors start again if a clock has jumped ahead: its deadlines are earlier
// now, and the cursor that it joins may have passed them (scenario clock_joins_another).
void ExpiryQueue::follow_clocks() {
  if (clocks_ == nullptr || clocks_->revision() == followed_revision_) {
    return;
  }
  followed_revision_ = clocks_->revision();
  constexpr std::int64_t same_ms = 1000;
  std::vector<RowCursor> before = std::exchange(cursors_, {});
  DeadlineOffsets present = offsets() == nullptr ? DeadlineOffsets(0, {}) : *offsets();
  if (present.has_advanced(followed_offsets_, same_ms) && !mutant("cursors_not_rewound")) {
    before.clear();
  }
  followed_offsets_ = std::move(present);
  bool found_new = false;
  const auto add = [&](std::int64_t ahead_ms) {
    const auto is_near = [&](const RowCursor& cursor) {
      return std::abs(cursor.ahead_ms - ahead_ms) < same_ms;
    };
    if (std::ranges::any_of(cursors_, is_near)) {
      return;
    }
    const auto known = std::ranges::find_if(before, is_near);
    found_new = found_new || known == before.end();
    cursors_.push_back(known == before.end() ? RowCursor{} : *known);
    cursors_.back().ahead_ms = ahead_ms;
  };
  add(0);
  followed_offsets_.for_each(add);
  if (found_new || before.size() != cursors_.size()) {
    old_hints_.push_back(std::exchange(live_, {}));
    old_hints_.push_back(std::exchange(frozen_, {}));
    walk_.reset();
    first_unhinted_ms_ = first_unhinted_ms_ == never_expires ? never_expires : 0;
  }
}

StoreResult<std::vector<ExpiryQueue::DueKey>> ExpiryQueue::take_due(std::int64_t now_ms,
                                                                    std::size_t count) {
  follow_clocks();
  move_hint_limit(now_ms);
  if (walk_) {
    continue_walk();
  }
  std::vector<ObjectKey> hinted;
  while (!old_hints_.empty() && hinted.size() < count) {
    old_hints_.front().take_due(never_expires, count, hinted);
    if (old_hints_.front().size() == 0) {
      old_hints_.pop_front();
    }
  }
  live_.take_due(now_ms, count, hinted);
  frozen_.take_due(now_ms, count, hinted);
  std::vector<DueKey> due;
  due.reserve(hinted.size());
  for (ObjectKey& key : hinted) {
    due.push_back({std::move(key)});
  }
  const auto has_rows = [&](const RowCursor& cursor) {
    return !cursor.next || moved(*cursor.next, -cursor.ahead_ms) <= now_ms;
  };
  if (due.size() == count || std::ranges::none_of(cursors_, has_rows)) {
    return due;
  }
  const auto snapshot = store_.snapshot();
  const auto version = TRY(snapshot->get(derived_version_key()));
  for (RowCursor& cursor : cursors_) {
    if (version != derived_version) {
      cursor.next.reset();  // the next checkpoint derives the index anew
    } else if (has_rows(cursor)) {
      TRY(take_rows(*snapshot, cursor, now_ms, count, due));
    }
  }
  return due;
}

StoreResult<void> ExpiryQueue::take_rows(const Snapshot& snapshot, RowCursor& cursor,
                                         std::int64_t now_ms, std::size_t count,
                                         std::vector<DueKey>& due) {
  cursor.next = never_expires;
  const auto rows =
      snapshot.scan(cursor.row.empty() ? deadline_rows_from(0) : cursor.row, deadline_rows_end());
  for (; rows->valid(); rows->next()) {
    auto row = decode_deadline_row(rows->key());
    if (!row) {
      continue;  // derived: nothing is lost but a little space
    }
    if (moved(row->unix_ms, -cursor.ahead_ms) > now_ms || due.size() == count) {
      cursor.next = row->unix_ms;
      break;
    }
    cursor.through = row->unix_ms;
    cursor.row = std::string(rows->key()) + '\0';
    if (due.empty() || due.back().key != row->object) {  // else it names another field
      due.push_back({std::move(row->object), row->unix_ms});
    }
  }
  return rows->status();
}

std::int64_t ExpiryQueue::passed_ms() const {
  return std::ranges::max_element(cursors_, {}, &RowCursor::through)->through;
}

void ExpiryQueue::checkpoint_begins() { frozen_ = std::exchange(live_, {}); }

void ExpiryQueue::checkpoint_done(bool ingested, LazyFree& garbage) {
  if (ingested) {
    // Deadlines that are rows now need no hint, unless rows of that time were given out before.
    const std::int64_t through_ms = rows_taken_through();
    frozen_.drop_after(through_ms, garbage);
    for (RowCursor& cursor : cursors_) {
      cursor.next.reset();
      if (first_unhinted_ms_ <= through_ms) {
        cursor.row.clear();  // a clock has jumped, and the checkpoint was faster than the walk
      }
    }
  }
  live_.add_older(std::exchange(frozen_, {}));
}

// On the clock of this process: rows of later deadlines are still to be read.
std::int64_t ExpiryQueue::rows_taken_through() const {
  std::int64_t through = -1;
  for (const RowCursor& cursor : cursors_) {
    through = std::max(through, moved(cursor.through, -cursor.ahead_ms));
  }
  return offsets() == nullptr ? through : through + 2 * DeadlineClocks::agree_ms;
}

StoreResult<std::vector<ObjectKey>> ExpiryQueue::sample(std::uint8_t db,
                                                        const Snapshot& snapshot) const {
  constexpr std::size_t few = 8;  // of each source
  std::vector<ObjectKey> keys;
  live_.list(db, few, keys);
  frozen_.list(db, few, keys);
  std::ranges::copy_if(latest_unhinted_, std::back_inserter(keys),
                       [db](const ObjectKey& key) { return key.db == db; });
  const std::string& after = cursors_.front().row;
  const auto rows =
      snapshot.scan(after.empty() ? deadline_rows_from(0) : after, deadline_rows_end());
  const std::size_t max_count = keys.size() + few;
  for (std::size_t looks = 1000; rows->valid() && looks > 0 && keys.size() < max_count; --looks) {
    if (auto row = decode_deadline_row(rows->key()); row && row->object.db == db) {
      keys.push_back(std::move(row->object));
    }
    rows->next();
  }
  TRY(rows->status());
  return keys;
}

std::optional<std::int64_t> ExpiryQueue::next_deadline() const {
  std::optional<std::int64_t> next;
  const auto consider = [&](std::int64_t at) { next = std::min(next.value_or(at), at); };
  for (const RowCursor& cursor : cursors_) {
    if (cursor.next && *cursor.next != never_expires) {
      consider(moved(*cursor.next, -cursor.ahead_ms));
    }
  }
  if (!old_hints_.empty() || walk_) {
    consider(0);
  }
  if (first_unhinted_ms_ != never_expires) {
    consider(first_unhinted_ms_);
  }
  for (const auto& first : {live_.first(), frozen_.first()}) {
    if (first) {
      consider(*first);
    }
  }
  return next;
}

}  // namespace starling::replica
