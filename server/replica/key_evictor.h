// Keeps the data within --max-data (R12).
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/pending_effects.h"
#include "server/replica/readiness.h"
#include "server/replica/replica.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state_machine/eviction/data_survey.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Connected members follow the smallest of their bounds. All of them measure the data, report the
// keys that their clients use, and delay or refuse writes. One of them, the evictor, hides keys
// by their deadlines, and expiry deletes them. Decision 0067 has the reasons.
// Runs on: main thread.
class KeyEvictor {
 public:
  KeyEvictor(const Config& config, Group& group, Replicator& replicator, const Readiness& readiness,
             PendingEffects& pending)
      : config_(config),
        group_(group),
        replicator_(replicator),
        readiness_(readiness),
        pending_(pending),
        size_(group.evictions().data_size()),
        volatile_keys_(group.evictions().volatile_keys()),
        survey_(group) {}

  // Call this in each tick, before the record is taken.
  void run(Now now) {
    if (config_.data_bound.max_bytes > 0 || size_.is_on() ||
        replicator_.usage().has_heard_bound()) {
      run_with_bound(now);
    }
  }

  // Call this after entries of peers were applied, and before a client's write can meet their keys.
  void renew_persists(Now now) {
    if (!group_.evictions().lost_persists().empty()) [[unlikely]] {
      write_persists(now);
    }
  }

  // True if the data exceeds the bound and no key can be evicted: writes that add are refused.
  [[nodiscard]] bool is_full() const {
    return size_.is_on() && exceeds_bound() && !has_evictable_keys();
  }
  // True if writes that add must wait for a later tick, because eviction is behind (R12.5).
  [[nodiscard]] bool delays_writes() const {
    return may_delay_ && exceeds_limit() && size_.added_here() >= allowed_bytes_ && !is_full();
  }
  // True if the evicted keys that wait for their delete outnumber the live ones (R12.2).
  [[nodiscard]] bool has_too_many_hidden_keys() const {
    constexpr std::int64_t few_keys = 1000;
    return bound_.policy != EvictionPolicy::noeviction &&
           size_.measured().hidden_keys > size_.measured().keys + few_keys && size_.is_complete();
  }

  [[nodiscard]] DataView view() const;
  [[nodiscard]] std::vector<Problem> problems() const;

 private:
  [[nodiscard]] std::int64_t bound() const { return static_cast<std::int64_t>(bound_.max_bytes); }
  // So much of the size may be guessed.
  [[nodiscard]] std::int64_t slack() const { return bound() / 20; }
  [[nodiscard]] bool exceeds_bound() const { return size_.confirmed() > bound(); }
  [[nodiscard]] bool exceeds_limit() const { return size_.estimate() > bound() + bound() / 13; }
  [[nodiscard]] bool has_evictable_keys() const {
    return bound_.policy != EvictionPolicy::noeviction &&
           (!size_.is_complete() || (volatile_keys_.is_on() ? !volatile_keys_.empty()
                                                            : size_.measured().evictable_keys > 0));
  }
  [[nodiscard]] bool is_size_uncertain() const {
    return !size_.is_complete() || size_.uncertainty() > slack();
  }

  void run_with_bound(Now now);
  void elect(Now now);
  void adopt(const DataBound& bound);
  void share_uses(Now now);
  void forget_removed_ttls(Now now);
  void watch_evictor(Now now);
  [[nodiscard]] bool can_evict(Now now);
  void work(bool evicts, Now now);
  [[nodiscard]] StoreResult<void> step(bool evicts, Now now);
  [[nodiscard]] StoreResult<void> choose_victims();
  void pause_after(const StoreError& error, Now now);
  [[nodiscard]] std::uint64_t rank_of(const MeasuredKey& key);
  [[nodiscard]] bool is_still_evictable(Transaction& transaction, const ObjectKey& key);
  [[nodiscard]] StoreResult<void> evict_victims(Now now);
  void write_persists(Now now);
  void allow_writes();

  const Config& config_;
  Group& group_;
  Replicator& replicator_;
  const Readiness& readiness_;
  PendingEffects& pending_;
  DataSize& size_;
  VolatileKeys& volatile_keys_;
  DataSurvey survey_;

  // -- the members --
  DataBound bound_;                    // in force
  std::uint64_t evictor_ = 0;          // a node id
  std::int64_t members_ = 1;           // connected ones, with this node
  std::uint64_t since_ms_ = 0;         // as in wire::Usage::Bound; 0: this node has no bound
  DataBound own_;                      // the settings of this node, as last seen
  std::uint64_t own_is_known_us_ = 0;  // by then the members have heard them
  bool has_met_members_ = false;
  std::uint64_t report_due_us_ = 0;
  std::uint64_t forget_due_us_ = 0;
  std::uint64_t peer_evictions_ = 0;   // as last seen
  std::uint64_t evictor_seen_us_ = 0;  // the last time that it evicted, or had no need to
  bool is_evictor_late_ = false;

  // -- the work --
  std::uint64_t stepped_us_ = 0;
  std::uint64_t retry_us_ = 0;  // after an error
  DataSurvey::Sample sample_;
  std::deque<MeasuredKey> victims_;
  std::uint64_t random_ = config_.random_seed;

  // -- writes --
  bool may_delay_ = false;
  std::int64_t allowed_bytes_ = 0;  // DataSize::added_here may grow to this beyond the limit
  std::int64_t evicted_bytes_ = 0;  // DataSize::evicted, as last seen
};

}  // namespace starling::replica
