// Remembers the keys that have lost a TTL which another member may still see (R12.2).
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "crdt/version_vector.h"

namespace starling::replica {

// Under a volatile policy, a member that has not seen the delete of such a key may evict it, and
// so hide a new value that has no TTL. The writer of that value asks here whether it needs a
// PERSIST. The keys are bits in two generations of a Bloom filter with one hash function.
// Invariant: a key is contained until the removal of its TTL is stable (R9.2). Other keys may be.
// Runs on: main thread.
class RemovedTtls {
 public:
  void add(std::uint64_t key_hash) {
    newer_.bits.resize(bit_count);
    newer_.bits[key_hash % bit_count] = true;
  }
  // For a flush, and for removals that this node has not seen one by one.
  void add_all_keys() { newer_.has_all_keys = true; }

  [[nodiscard]] bool may_contain(std::uint64_t key_hash) const {
    return older_.has(key_hash) || newer_.has(key_hash);
  }
  [[nodiscard]] bool empty() const { return older_.empty() && newer_.empty(); }

  void forget_stable(const VersionVector& stable, const VersionVector& applied) {
    if (older_.empty() || older_ops_.leq(stable)) {
      older_ = std::exchange(newer_, {});
      older_ops_ = applied;
    }
  }

 private:
  static constexpr std::size_t bit_count = std::size_t{1} << 20;

  struct Generation {
    bool has_all_keys = false;
    std::vector<bool> bits;  // empty until the first key

    [[nodiscard]] bool empty() const { return !has_all_keys && bits.empty(); }
    [[nodiscard]] bool has(std::uint64_t key_hash) const {
      return has_all_keys || (!bits.empty() && bits[key_hash % bit_count]);
    }
  };

  Generation older_;
  Generation newer_;
  VersionVector older_ops_;  // covers the removals in `older_`
};

}  // namespace starling::replica
