#include "server/replica/state_machine/expiry.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/objects/flush.h"
#include "server/replica/objects/object.h"

namespace starling::replica {
namespace {

// Limits of one step, which takes about 0.6 ms. Steps in a row delete nearly 100,000 keys a second
// and leave two thirds of the time of the main thread for other work.
constexpr std::size_t keys_per_step = 200;
constexpr std::size_t cells_per_step = 4096;
constexpr std::size_t max_turns = 30'000;  // further due keys wait in the index
constexpr std::uint64_t rank_us = 300'000;
constexpr std::uint64_t step_us = 2'000;
constexpr std::uint64_t backfill_us = 10'000;
constexpr std::uint64_t idle_us = 1'000'000;
constexpr std::int64_t report_wait_ms = 500;
constexpr std::int64_t absent_wait_ms = 5000;
constexpr std::int64_t shared_cursor_ms = 2000;  // clocks that differ by less may share a cursor

}  // namespace

StoreResult<void> Expiry::step(Group& group, const Rank& rank, const Time& time) {
  if (std::exchange(releases_, group.locks().releases()) != group.locks().releases()) {
    retry_locked();
  }
  if (const auto next = group.memtable().expiry_queue().next_deadline(); next && *next < next_ms_) {
    next_ms_ = *next;  // a command has set an earlier deadline than those before
    due_us_ = std::min(due_us_, time.now.monotonic_us + std::max(wait_us(time.due_ms), step_us));
  }
  // Each command on a hash pays for all of its fields that have ended. Such commands would leave
  // expiry few steps, so it catches up at once, which takes about as long as one of them.
  const std::size_t hidden = group.memtable().indexes().field_deadlines.take_peak_hidden();
  steps_behind_ = std::max(steps_behind_, hidden / Object::fields_per_expiry);
  if (time.now.monotonic_us < due_us_ && hidden < Object::fields_per_expiry) {
    return {};
  }
  due_us_ = time.now.monotonic_us + step_us;
  StoreResult<void> done = expire_due(group, rank, time);
  if (done && !large_.empty()) {
    done = expire_part(group, time);
  }
  schedule(group.memtable(), time);
  return done;
}

void Expiry::retry_locked() {
  for (Turn& turn : std::exchange(locked_, {})) {
    turns_.emplace(0, std::move(turn));
    due_us_ = 0;
  }
}

bool Expiry::is_blocked() const {
  return !locked_.empty() || turns_.contains(0) || (!large_.empty() && large_.front().is_locked);
}

// Does the work of one step, and of those that expiry is behind.
StoreResult<void> Expiry::expire_due(Group& group, const Rank& rank, const Time& time) {
  for (;; --steps_behind_) {
    TRY(find_due(group, rank, time));
    if (turns_.empty() && locked_.empty()) {
      steps_behind_ = 0;
      backfills_ = {};
      return {};
    }
    if (turns_.empty() || turns_.begin()->first > time.now.monotonic_us) {
      return {};  // the steps are kept, because the hash may be locked now
    }
    auto done = expire_keys(group, time);
    if (!done || steps_behind_ == 0 || group.full()) {
      return done;
    }
  }
}

StoreResult<void> Expiry::find_due(Group& group, const Rank& rank, const Time& time) {
  if (turns_.size() + locked_.size() + large_.size() >= max_turns) {
    return {};
  }
  auto due = TRY(group.memtable().expiry_queue().take_due(time.due_ms, keys_per_step));
  for (Turn& turn : due) {
    const std::uint64_t turn_us = time.now.monotonic_us + rank(turn.key) * rank_us;
    turns_.emplace(turn_us, std::move(turn));
  }
  return {};
}

std::vector<Expiry::Turn> Expiry::take_turns(Group& group, const Time& time) {
  const Now now = time.now;
  const strong::Settings* const rules = group.strong().rules();
  std::vector<Turn> strong;
  const std::size_t max_count = one_by_one_ > 0 ? 1 : keys_per_step;
  one_by_one_ -= one_by_one_ > 0 ? 1 : 0;
  std::vector<Turn> mine;
  while (mine.size() < max_count && strong.size() < keys_per_step && !turns_.empty() &&
         turns_.begin()->first <= now.monotonic_us) {
    Turn turn = std::move(turns_.begin()->second);
    turns_.erase(turns_.begin());
    if (!group.locks().allows(turn.key.db, turn.key.key, KeyLocks::Use::write)) {
      locked_.push_back(std::move(turn));
    } else if (group.memtable().backfills().any_of(turn.key)) {
      turns_.emplace(now.monotonic_us + backfill_us, std::move(turn));
    } else {
      (rules != nullptr && rules->rule_of(turn.key) != nullptr ? strong : mine)
          .push_back(std::move(turn));
    }
  }
  for (Turn& turn : strong) {
    check_strong(group, std::move(turn), time);
  }
  return mine;
}

// The keys of one step, by what was found under them.
struct Expiry::Findings {
  std::vector<ObjectKey> gone;                            // without evicted keys
  std::vector<ObjectKey> changed;                         // hashes of which fields have ended
  std::vector<ObjectKey> hashes;                          // with fields that may end later
  std::vector<std::pair<ObjectKey, std::int64_t>> later;  // with their deadlines
  std::vector<ObjectKey> renewed;  // their index rows are earlier than their deadlines
  // Keys that a row of the deadline index named too early, and that no row will name again, with
  // the milliseconds that they have left.
  // Each clock has a cursor over these rows. Normally the cursor of the clock that wrote the
  // deadline names the key again at the right time. It does not if the two clocks share a cursor,
  // or if the key has several concurrent deadlines, because only one of them has a row.
  // Evicted keys wait here for the members, too.
  std::vector<std::pair<Turn, std::int64_t>> waiting;
};

// Deletes all keys of a step with one entry. If that entry would be too large, the keys are tried
// one by one. A key that is too large by itself is deleted in parts.
StoreResult<void> Expiry::expire_keys(Group& group, const Time& time) {
  std::vector<Turn> mine = take_turns(group, time);
  if (mine.empty()) {
    return {};
  }
  Findings findings;
  bool too_long = false;
  bool awaits_backfill = false;
  const auto ran = group.run(
      [&](Transaction& transaction) {
        transaction.set_max_steps(cells_per_step);
        transaction.set_expires_through(time.due_ms);
        group.memtable().backfills().set_waits(&backfills_);
        for (std::size_t i = 0; i < mine.size(); ++i) {
          group.memtable().prefetch_at(i, std::span<const Turn>(mine),
                                       [](const Turn& turn) { return hash_key(turn.key); });
          if (time.is_only_for_evicted && !transaction.is_evicted(mine[i].key)) {
            findings.waiting.emplace_back(mine[i], absent_wait_ms);
          } else if (awaits_members(transaction, mine[i].key, time)) {
            findings.waiting.emplace_back(mine[i], report_wait_ms);
          } else {
            expire_key(transaction, group.memtable(), mine[i], time.due_ms, findings);
          }
        }
        group.memtable().backfills().set_waits(nullptr);
        too_long = transaction.too_long();
        awaits_backfill = transaction.must_retry() && !too_long;
      },
      group.stamp_ms(time.now), time.now_ms);
  if (ran) {
    follow_up(group, std::move(findings), time);
    return {};
  }
  if (awaits_backfill) {  // the next step leaves out that key
    for (Turn& turn : mine) {
      turns_.emplace(time.now.monotonic_us, std::move(turn));
    }
    return {};
  }
  if (mine.size() == 1 && too_long) {
    large_.push_back({std::move(mine.front().key), mine.front().row_ms});
    return {};
  }
  // Nothing was written. Try the same keys again.
  const std::uint64_t again_us = time.now.monotonic_us + (mine.size() == 1 ? idle_us : 0);
  one_by_one_ = mine.size() == 1 ? one_by_one_ : mine.size();
  for (Turn& turn : mine) {
    turns_.emplace(again_us, std::move(turn));
  }
  if (mine.size() == 1) {
    return std::unexpected(StoreError{StoreError::Code::io, ran.error().message});
  }
  return {};
}

// A member that has not heard of an eviction still writes to the key, and these writes would
// survive the delete.
bool Expiry::awaits_members(Transaction& transaction, const ObjectKey& key, const Time& time) {
  if (!time.members_have || !transaction.is_evicted(key) || mutant("eviction_awaits_nobody")) {
    return false;
  }
  return std::ranges::none_of(transaction.dotted(key, {CellKind::deadline, {}}).siblings(),
                              [&](const Sibling& one) { return time.members_have(one.dot); });
}

void Expiry::expire_key(Transaction& transaction, const MemTable& memtable, const Turn& turn,
                        std::int64_t due_ms, Findings& findings) {
  const auto& [key, row_ms] = turn;
  const std::size_t before = transaction.op_count();
  Object object(transaction, key);  // deletes the fields that have ended
  if (transaction.op_count() > before) {
    findings.changed.push_back(key);
  }
  if (object.has_field_deadlines()) {
    findings.hashes.push_back(key);
  }
  const DottedCell& cell = transaction.dotted(object.cell(CellKind::deadline));
  const bool has_several = cell.siblings().size() > 1;
  const auto at = deadline_of(cell, memtable.offsets());
  if ((object.expired() && at <= due_ms) || (mutant("hint_believed") && object.exists())) {
    if (!transaction.is_evicted(key)) {
      findings.gone.push_back(key);
    }
    object.erase();
    return;
  }
  if (!at) {
    return;
  }
  if (!object.deadline() && !object.expired()) {
    // It belongs to no key, or the value is newer (R4.4).
    transaction.remove(object.cell(CellKind::deadline));
  } else if (row_ms && row_ms < starling::deadline_of(cell)) {
    findings.renewed.push_back(key);
    findings.later.emplace_back(key, *at);
  } else if (!row_ms || memtable.offsets() == nullptr) {
    findings.later.emplace_back(key, *at);
  } else if (has_several || *at - due_ms < shared_cursor_ms) {
    findings.waiting.emplace_back(turn, *at - due_ms);
  }
}

// Tries the delete, and discards it.
void Expiry::check_strong(Group& group, Turn turn, const Time& time) {
  if (!time.leads) {
    strong_parts_.erase(turn.key);
  } else if (strong_parts_.contains(turn.key)) {
    strong_due_.insert(turn.key);
    turns_.emplace(time.now.monotonic_us + step_us, std::move(turn));
    return;
  } else if (strong_due_.contains(turn.key) && !mutant("due_key_tried_again")) {
    turns_.emplace(time.now.monotonic_us + backfill_us, std::move(turn));  // it waits for a batch
    return;
  }
  Findings findings;
  const auto ran = group.run(
      [&](Transaction& transaction) {
        transaction.set_max_steps(cells_per_step);
        transaction.set_expires_through(time.due_ms);
        expire_key(transaction, group.memtable(), turn, time.due_ms, findings);
        if (!transaction.writes_nothing()) {
          transaction.fail(stopped());
        }
      },
      group.stamp_ms(time.now), time.now_ms);
  if (ran) {
    follow_up(group, std::move(findings), time);
    return;
  }
  if (time.leads) {
    strong_due_.insert(turn.key);
  }
  // Soon at the leader, because a hash may have more fields than one batch deletes.
  turns_.emplace(time.now.monotonic_us + (time.leads ? backfill_us : idle_us), std::move(turn));
}

void Expiry::expire_strong(Transaction& batch) {
  const Turn turn{std::move(strong_due_.extract(strong_due_.begin()).value())};
  Findings findings;
  const auto begun = strong_parts_.extract(turn.key);
  if (const Object object(batch, turn.key, Object::Fields::named_reads);
      !object.expired() || (!begun && !object.has_many_counters())) {
    batch.set_expires_through(batch.now_ms());
    expire_key(batch, batch.memtable(), turn, batch.now_ms(), findings);
  } else if (auto next =
                 delete_part(batch, turn.key, begun ? std::optional(begun.mapped()) : std::nullopt,
                             /*expired=*/true)) {
    strong_parts_.emplace(turn.key, std::move(*next));
  } else {
    findings.gone.push_back(turn.key);
  }
  expired_ += batch.error() ? 0 : findings.gone.size();
}

// Reports the deletes of a step, and arranges the next look at the keys that are left.
void Expiry::follow_up(Group& group, Findings findings, const Time& time) {
  MemTable& memtable = group.memtable();
  expired_ += findings.gone.size();
  for (const ObjectKey& key : findings.gone) {
    group.observers().keyspace_events().expired(key);
  }
  for (const ObjectKey& key : findings.changed) {
    group.observers().keyspace_events().field_expired(key);
  }
  for (const auto& [key, at] : findings.later) {
    memtable.expiry_queue().set_earlier(key, at);
  }
  // The checkpoint that drops the hint must also move the index row.
  if (has_key_rows(group.disk_format().key_rows()) && !mutant("renewed_key_untouched")) {
    for (const ObjectKey& key : findings.renewed) {
      memtable.writer().touch(key);
    }
  }
  for (const ObjectKey& key : findings.hashes) {
    if (const auto next = memtable.indexes().field_deadlines.first_end(key); next && *next) {
      // Nothing has ended although the time has come: a concurrent deadline is later. Do not spin.
      const bool too_early = std::ranges::find(findings.changed, key) == findings.changed.end();
      constexpr std::int64_t pause_ms = 1000;
      memtable.expiry_queue().set_earlier(
          key, too_early ? std::max(**next, time.due_ms + pause_ms) : **next);
    }
  }
  for (auto& [turn, wait_ms] : findings.waiting) {
    const auto wait_us = static_cast<std::uint64_t>(std::max<std::int64_t>(wait_ms, 1)) * 1000;
    turns_.emplace(time.now.monotonic_us + wait_us, std::move(turn));
  }
}

// Clients never see a part of a large collection: the key stays expired until the last entry, which
// also deletes the deadline.
StoreResult<void> Expiry::expire_part(Group& group, const Time& time) {
  auto& [key, row_ms, from, is_locked] = large_.front();
  if (const auto* rules = group.strong().rules();
      rules != nullptr && rules->rule_of(key) != nullptr) {
    turns_.emplace(time.now.monotonic_us, Turn{std::move(key), row_ms});
    large_.pop_front();
    return {};
  }
  is_locked = !group.locks().allows(key.db, key.key, KeyLocks::Use::write);
  if (is_locked) {
    return {};
  }
  std::optional<CellName> next;
  bool erased = false;
  bool is_evicted = false;
  const auto ran = group.run(
      [&](Transaction& transaction) {
        if (!Object(transaction, key, Object::Fields::named_reads).expired()) {
          return;  // a client has written the key again
        }
        is_evicted = transaction.is_evicted(key);
        next = delete_part(transaction, key, from, /*expired=*/true);
        erased = !next;
      },
      group.stamp_ms(time.now), time.now_ms);
  if (!ran) {
    due_us_ = time.now.monotonic_us + idle_us;
    return std::unexpected(StoreError{StoreError::Code::io, ran.error().message});
  }
  if (next) {
    from = next;
    return {};
  }
  if (!erased) {  // it may have a later deadline
    turns_.emplace(time.now.monotonic_us, Turn{std::move(key), row_ms});
  } else if (!is_evicted) {
    ++expired_;
    group.observers().keyspace_events().expired(key);
  }
  large_.pop_front();
  return {};
}

// Until the next deadline, or until the next look at the keys.
std::uint64_t Expiry::wait_us(std::int64_t due_ms) const {
  const auto wait_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(next_ms_ - due_ms, 0));
  return next_ms_ == never_expires ? idle_us : std::min(wait_ms, idle_us / 1000) * 1000;
}

void Expiry::schedule(const MemTable& memtable, const Time& time) {
  next_ms_ = memtable.expiry_queue().next_deadline().value_or(never_expires);
  std::uint64_t due = time.now.monotonic_us + wait_us(time.due_ms);
  if (!large_.empty()) {
    due = time.now.monotonic_us;
  }
  if (!turns_.empty()) {
    due = std::min(due, turns_.begin()->first);
  }
  due_us_ = std::max({due, time.now.monotonic_us + step_us, due_us_});
}

}  // namespace starling::replica
