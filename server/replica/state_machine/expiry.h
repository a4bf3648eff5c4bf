// Deletes expired keys (R4.4).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/deadline.h"
#include "server/replica/base/clock.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Reads hide an expired key at once. This class frees its space with an ordinary delete.
// One node should write the delete: the connected node that ranks first for the key. Each other
// node waits longer the lower it ranks, and normally finds the key already deleted.
// Each step does a bounded amount of work. Runs on: main thread.
class Expiry {
 public:
  // The number of connected nodes that rank before this one for a key.
  using Rank = std::function<std::uint64_t(const ObjectKey&)>;

  struct Time {
    Now now;
    std::int64_t now_ms = 0;  // on the clock for deadlines
    std::int64_t due_ms = 0;  // keys and fields with deadlines up to here are deleted
    bool leads = false;       // this node is the leader of strong keys
    // True if every connected member that takes writes has reported this op. Empty: always true.
    std::function<bool(const Dot&)> members_have{};
    // An absent member may have renewed expired keys, so only evicted ones are deleted.
    bool is_only_for_evicted = false;
  };

  // Writes at most two entries, unless commands have met many fields that have ended.
  [[nodiscard]] StoreResult<void> step(Group& group, const Rank& rank, const Time& time);
  // The monotonic time at which the next step may find work.
  [[nodiscard]] std::uint64_t due_us() const { return due_us_; }
  // True from the moment that a lock stops the delete of a key until that delete is written.
  [[nodiscard]] bool is_blocked() const;
  [[nodiscard]] std::uint64_t expired() const { return expired_; }

  // Only the leader deletes a strong key, in a batch. Every node looks at it again until it is
  // gone.
  [[nodiscard]] bool has_strong_due() const { return !strong_due_.empty(); }
  void expire_strong(Transaction& batch);  // one key, or one part of a large one

 private:
  using Turn = ExpiryQueue::DueKey;
  // A collection with more counters than one entry should reset.
  struct Large {
    ObjectKey key;
    std::optional<std::int64_t> row_ms;  // as in its turn
    std::optional<CellName> from{};      // counters before this one are reset
    bool is_locked = false;
  };
  struct Findings;

  void retry_locked();
  [[nodiscard]] StoreResult<void> expire_due(Group& group, const Rank& rank, const Time& time);
  [[nodiscard]] StoreResult<void> find_due(Group& group, const Rank& rank, const Time& time);
  [[nodiscard]] std::vector<Turn> take_turns(Group& group, const Time& time);
  void check_strong(Group& group, Turn turn, const Time& time);
  [[nodiscard]] StoreResult<void> expire_keys(Group& group, const Time& time);
  [[nodiscard]] static bool awaits_members(Transaction& transaction, const ObjectKey& key,
                                           const Time& time);
  static void expire_key(Transaction& transaction, const MemTable& memtable, const Turn& turn,
                         std::int64_t due_ms, Findings& findings);
  void follow_up(Group& group, Findings findings, const Time& time);
  [[nodiscard]] StoreResult<void> expire_part(Group& group, const Time& time);
  void schedule(const MemTable& memtable, const Time& time);
  [[nodiscard]] std::uint64_t wait_us(std::int64_t due_ms) const;

  std::multimap<std::uint64_t, Turn> turns_;  // by the monotonic time of this node's turn, in us
  std::vector<Turn> locked_;    // they return to `turns_`, with the time 0, when a lock is released
  std::uint64_t releases_ = 0;  // KeyLocks::releases at the last step
  std::deque<Large> large_;     // the first one is being deleted
  std::set<ObjectKey> strong_due_;
  std::map<ObjectKey, CellName> strong_parts_;  // of large strong keys: as `Large::from`
  BackfillWaits backfills_;                     // of the keys in `turns_`
  std::size_t one_by_one_ = 0;  // the number of keys that are still to be tried one by one
  std::int64_t next_ms_ = never_expires;  // the earliest deadline that `due_us_` takes into account
  std::uint64_t due_us_ = 0;
  std::size_t steps_behind_ = 0;  // that may follow each other without a pause
  std::uint64_t expired_ = 0;
};

}  // namespace starling::replica
