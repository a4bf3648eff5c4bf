// Passes the changes of each entry to the parts of key eviction (R12).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/replica/base/eviction_policy.h"
#include "server/replica/objects/eviction_marks.h"
#include "server/replica/objects/key_uses.h"
#include "server/replica/objects/removed_ttls.h"
#include "server/replica/state_machine/applied_state.h"
#include "server/replica/state_machine/eviction/data_size.h"
#include "server/replica/state_machine/eviction/volatile_keys.h"

namespace starling::replica {

// Invariant: sizes are measured only while the data has a bound. The marks of evictions are kept
// in any case, because another member may have a bound.
// Runs on: main thread.
class EvictionTracker {
 public:
  // `memory_bytes`: the limit of the memtable. The list of keys with a TTL may use a part of it.
  EvictionTracker(AppliedState& state, std::size_t memory_bytes)
      : state_(state), memory_bytes_(memory_bytes) {}

  // Measures the data from the beginning, unless `bound` is none.
  void set_bound(const DataBound& bound);
  void restart_measuring();
  void before_apply(const Entry& entry) {
    if (entry.evicted_bytes > 0) [[unlikely]] {
      note_evictions(entry);
    } else if (data_size_.is_on()) [[unlikely]] {
      note_sizes_and_uses(entry);
    }
  }
  void drop_sealed() { marks_.drop_sealed(state_.applied); }

  // True if the policy may evict a key with this deadline (R12.2).
  [[nodiscard]] bool is_evictable(EvictionPolicy policy, const ObjectKey& key,
                                  const std::optional<std::int64_t>& deadline) const;
  // The keys that an entry of evictions removes at this node.
  [[nodiscard]] std::vector<const ObjectKey*> evicted_by(const Entry& entry);
  // True if the key is stored, and no eviction hides it.
  [[nodiscard]] bool is_stored_and_not_evicted(const ObjectKey& key);

  // The keys whose PERSIST against an eviction (R12.2) a concurrent delete or pop has removed. A
  // part of their value may be left. KeyEvictor takes them out.
  [[nodiscard]] std::vector<ObjectKey>& lost_persists() { return lost_persists_; }

  [[nodiscard]] EvictionPolicy policy() const { return policy_; }
  [[nodiscard]] DataSize& data_size() { return data_size_; }
  [[nodiscard]] KeyUses& key_uses() { return key_uses_; }
  [[nodiscard]] VolatileKeys& volatile_keys() { return volatile_keys_; }
  [[nodiscard]] RemovedTtls& removed_ttls() { return removed_ttls_; }
  [[nodiscard]] const EvictionMarks& marks() const { return marks_; }
  // The number of keys that any member has evicted since the start.
  [[nodiscard]] std::uint64_t evicted_keys() const { return evicted_keys_; }
  // The number of entries of evictions from other members since the start.
  [[nodiscard]] std::uint64_t peer_evictions() const { return peer_evictions_; }

 private:
  void note_evictions(const Entry& entry);
  void note_sizes_and_uses(const Entry& entry);
  void note_removed_deadline(const Entry& entry, const Op& op, std::uint64_t key_hash);
  void note_deadline(const Entry& entry, const Op& op, std::uint64_t key_hash);

  AppliedState& state_;
  std::size_t memory_bytes_;
  EvictionPolicy policy_ = EvictionPolicy::noeviction;
  DataSize data_size_;
  KeyUses key_uses_;
  VolatileKeys volatile_keys_;
  EvictionMarks marks_;
  RemovedTtls removed_ttls_;
  std::vector<ObjectKey> lost_persists_;
  std::uint64_t evicted_keys_ = 0;
  std::uint64_t peer_evictions_ = 0;
};

}  // namespace starling::replica
