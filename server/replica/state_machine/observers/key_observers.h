// Notifies the clients and caches that watch keys, or wait for them, of each write.
#pragma once

#include <vector>

#include "server/replica/objects/group_starts.h"
#include "server/replica/state_machine/applied_state.h"
#include "server/replica/state_machine/eviction/eviction_tracker.h"
#include "server/replica/state_machine/observers/blocked_keys.h"
#include "server/replica/state_machine/observers/feed_waits.h"
#include "server/replica/state_machine/observers/keyspace_events.h"
#include "server/replica/state_machine/observers/stream_arrivals.h"
#include "server/replica/state_machine/observers/tracked_keys.h"
#include "server/replica/state_machine/observers/watched_keys.h"

namespace starling::replica {

// Invariant: the observers see an op before it is applied, so they can compare it with the old
// value. Runs on: main thread.
class KeyObservers {
 public:
  KeyObservers(AppliedState& state, EvictionTracker& evictions)
      : state_(state), evictions_(evictions) {}

  // Notifies all observers except KeyspaceEvents.
  void before_apply(const Entry& entry, const Op& op);
  // Reports the changes of an entry to KeyspaceEvents (decision 0025). Returns the keys that the
  // entry expires. Pass them to `emit_expired` after the entry is applied.
  [[nodiscard]] std::vector<ObjectKey> emit_keyspace_events(const Entry& entry, bool is_own);
  // Emits nothing for a key that still exists, because another node has renewed it.
  void emit_expired(const std::vector<ObjectKey>& keys);
  // Any key may have changed: fails every WATCH, invalidates client caches and wakes blocked
  // clients.
  void invalidate_all() {
    watched_keys_.wrote_everything();
    tracked_keys_.wrote_everything();
    blocked_keys_.wrote_everything();
  }
  // The same after a state transfer, which also outdates the positions in streams.
  void reloaded() {
    invalidate_all();
    group_starts_.clear();
    stream_arrivals_.clear();
  }

  [[nodiscard]] WatchedKeys& watched_keys() { return watched_keys_; }
  [[nodiscard]] TrackedKeys& tracked_keys() { return tracked_keys_; }
  [[nodiscard]] BlockedKeys& blocked_keys() { return blocked_keys_; }
  [[nodiscard]] FeedWaits& feed_waits() { return feed_waits_; }
  [[nodiscard]] StreamArrivals& stream_arrivals() { return stream_arrivals_; }
  [[nodiscard]] GroupStarts& group_starts() { return group_starts_; }
  [[nodiscard]] KeyspaceEvents& keyspace_events() { return keyspace_events_; }
  [[nodiscard]] const FeedWaits& feed_waits() const { return feed_waits_; }

 private:
  // True if the op adds an element that exists already, or sets the score that a member has. Such
  // an op is an entry for other nodes, but no change for WATCH.
  [[nodiscard]] bool changes_nothing(const Entry& entry, const Op& op);
  void track(const Entry& entry, const Op& op);  // reports a change to TrackedKeys

  AppliedState& state_;
  EvictionTracker& evictions_;
  WatchedKeys watched_keys_;
  TrackedKeys tracked_keys_;
  BlockedKeys blocked_keys_;
  FeedWaits feed_waits_;
  StreamArrivals stream_arrivals_;
  GroupStarts group_starts_;
  KeyspaceEvents keyspace_events_{state_.shard};
};

// Inline, because a call would add 1 % to the instructions of a SET.
[[gnu::always_inline]] inline void KeyObservers::before_apply(const Entry& entry, const Op& op) {
  const auto* kill = std::get_if<Kill>(&op.change);
  if (kill != nullptr && kill->level != ScopeLevel::key) {
    watched_keys_.emptied(
        op, [&](const ObjectKey& key) { return state_.memtable.exists(key).value_or(true); });
    blocked_keys_.wrote_everything();  // readers of a consumer group learn that it is gone
  } else if (!watched_keys_.is_watched(op.key.object) || !changes_nothing(entry, op)) {
    watched_keys_.wrote(op);
  }
  if (tracked_keys_.any()) {
    track(entry, op);
  }
  blocked_keys_.wrote(entry, op);
  if (feed_waits_.any()) [[unlikely]] {
    feed_waits_.wrote(op, state_.applied);
  }
  if (kill != nullptr) {
    stream_arrivals_.killed(op.key.object, kill->level);
  } else if (entry.origin != state_.self && !is_strong(entry.origin)) {
    stream_arrivals_.wrote(op, entry.origin.node);
  }
  group_starts_.wrote(op);
}

}  // namespace starling::replica
