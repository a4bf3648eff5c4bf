// The keys that a volatile policy may evict (R12.2).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace starling::replica {

// Samples come from this list, so that eviction need not read the keys without a TTL. It has only
// hashes and deadlines, and the caller checks a key before it evicts it. If the keys do not fit,
// the list turns itself off. Runs on: main thread.
class VolatileKeys {
 public:
  struct Key {
    std::uint64_t hash = 0;
    std::int64_t deadline_ms = 0;
  };

  // `max_bytes`: of memory. 0: the list is off.
  explicit VolatileKeys(std::size_t max_bytes = 0);

  [[nodiscard]] bool is_on() const { return !runs_.empty(); }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  void put(const Key& key);
  void erase(std::uint64_t hash);
  // The next keys in the order of their hashes, which is a random order.
  [[nodiscard]] std::vector<Key> sample(std::size_t count);

 private:
  [[nodiscard]] std::vector<Key>& run_of(std::uint64_t hash);

  std::vector<std::vector<Key>> runs_;  // each is sorted, and has one range of hashes
  std::size_t size_ = 0;
  std::size_t max_size_;
  std::uint64_t hand_ = 0;  // the hash at which the next sample begins
};

}  // namespace starling::replica
