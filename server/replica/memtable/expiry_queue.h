// The keys that have a deadline, in the order in which expiry looks at them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/deadline.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/memtable/deadlines.h"
#include "server/replica/memtable/generations.h"
#include "storage/store.h"

namespace starling::replica {

// A deadline that a checkpoint has written is a row of the deadline index, which cursors read.
// Until then it is a hint in memory. Both may be earlier than the deadline (decision 0064). A key's
// deadline beyond the *hint limit*, some seconds ahead, gets no hint, because a checkpoint usually
// comes first. Shortly before the earliest of them, a walk over the dirty objects adds the hints
// that are still needed. So expiry never waits for a checkpoint. All times are on the clock of this
// process. Runs on: main thread.
class ExpiryQueue {
 public:
  // Without `clocks`, all rows are on the clock of this process, too.
  ExpiryQueue(const Store& store, const Generations& generations, const OriginTable& origins,
              const DeadlineClocks* clocks)
      : store_(store), generations_(generations), origins_(origins), clocks_(clocks) {}

  // Call this when a write has changed the deadline cell of a key. nullopt: it does not expire.
  void set(const ObjectKey& object, std::optional<std::int64_t> unix_ms);
  // Adds a hint, also beyond the hint limit, unless the key has an earlier one.
  void set_earlier(const ObjectKey& object, std::int64_t unix_ms) {
    live_.set_earlier(object, unix_ms);
  }
  // True if a deadline that moves like this needs no `set`: expiry meets the key at the old time,
  // and then finds the new one. The times are those of `index_time`.
  [[nodiscard]] bool covers(std::int64_t before_ms, std::int64_t now_ms) const {
    return before_ms <= now_ms && now_ms != never_expires && offsets() == nullptr;
  }

  struct DueKey {
    ObjectKey key;
    std::optional<std::int64_t> row_ms{};  // the time of the index row that has named it
  };
  // Returns keys whose deadline has come by `now_ms`. Each key is returned once, and then is the
  // caller's job. A key may have a new deadline by now, so the caller checks it.
  [[nodiscard]] StoreResult<std::vector<DueKey>> take_due(std::int64_t now_ms, std::size_t count);
  // The earliest time at which `take_due` may find a key, as far as its last call has seen.
  [[nodiscard]] std::optional<std::int64_t> next_deadline() const;
  // Some keys of a database that have a deadline, or had one recently. Empty if few or none have
  // one.
  [[nodiscard]] StoreResult<std::vector<ObjectKey>> sample(std::uint8_t db,
                                                           const Snapshot& snapshot) const;

  // No cursor has read an index row with a later time, on whichever clock.
  [[nodiscard]] std::int64_t passed_ms() const;
  void checkpoint_begins();
  void checkpoint_done(bool ingested, LazyFree& garbage);

  [[nodiscard]] std::size_t bytes() const {
    constexpr std::size_t hint_bytes = 160;
    return (live_.size() + frozen_.size()) * hint_bytes;
  }

 private:
  // The index on the disk is in the order of the clocks that wrote the deadlines. Each clock that
  // differs from the others needs a cursor of its own.
  struct RowCursor {
    std::int64_t ahead_ms = 0;         // how far this clock is ahead of ours
    std::int64_t through = -1;         // rows up to here and …
    std::string row;                   // … up to this one were given out
    std::optional<std::int64_t> next;  // the deadline of the row after it, if it was looked at
  };
  // The place of a walk over the dirty objects, from the frozen generation to the live one.
  struct HintWalk {
    std::uint32_t generation = 0;
    std::size_t object = 0;
    std::int64_t first_unhinted_ms = never_expires;  // of the objects that it has passed
  };
  [[nodiscard]] const DeadlineOffsets* offsets() const {
    return clocks_ == nullptr ? nullptr : clocks_->offsets();
  }
  void follow_clocks();
  void move_hint_limit(std::int64_t now_ms);
  void continue_walk();
  [[nodiscard]] bool walk_over(const Generation& generation, std::size_t max_count);
  void add_hint(const ObjectEntry& entry);
  void note_unhinted(std::int64_t unix_ms);
  static StoreResult<void> take_rows(const Snapshot& snapshot, RowCursor& cursor,
                                     std::int64_t now_ms, std::size_t count,
                                     std::vector<DueKey>& due);
  [[nodiscard]] std::int64_t rows_taken_through() const;

  const Store& store_;
  const Generations& generations_;
  const OriginTable& origins_;
  const DeadlineClocks* clocks_;
  Deadlines live_;    // the hints of the live generation
  Deadlines frozen_;  // those of the frozen one; its checkpoint writes them
  // Hints from before a clock was known: some of them may be due earlier than they say.
  std::deque<Deadlines> old_hints_;
  std::int64_t hint_limit_ms_ = 0;
  std::int64_t first_unhinted_ms_ = never_expires;  // no dirty deadline without a hint is earlier
  std::optional<HintWalk> walk_;
  std::deque<ObjectKey> latest_unhinted_;  // a few, for `sample`
  std::vector<RowCursor> cursors_{1};
  std::uint64_t followed_revision_ = 0;  // of the clocks that the cursors follow
  DeadlineOffsets followed_offsets_{0, {}};
};

}  // namespace starling::replica
