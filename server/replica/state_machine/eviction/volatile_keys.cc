#include "server/replica/state_machine/eviction/volatile_keys.h"

#include <algorithm>

#include "crdt/cell_key.h"

namespace starling::replica {
namespace {

constexpr unsigned volatile_run_bits = 12;
constexpr std::uint64_t hashes_per_run = std::uint64_t{1} << (key_hash_bits - volatile_run_bits);

}  // namespace

VolatileKeys::VolatileKeys(std::size_t max_bytes)
    : runs_(max_bytes == 0 ? 0 : std::size_t{1} << volatile_run_bits),
      max_size_(max_bytes / sizeof(Key)) {}

std::vector<VolatileKeys::Key>& VolatileKeys::run_of(std::uint64_t hash) {
  return runs_[hash / hashes_per_run % runs_.size()];
}

void VolatileKeys::put(const Key& key) {
  if (!is_on()) {
    return;
  }
  std::vector<Key>& run = run_of(key.hash);
  const auto at = std::ranges::lower_bound(run, key.hash, {}, &Key::hash);
  if (at != run.end() && at->hash == key.hash) {
    *at = key;
  } else if (size_ < max_size_) {
    run.insert(at, key);
    ++size_;
  } else {
    *this = VolatileKeys();
  }
}

void VolatileKeys::erase(std::uint64_t hash) {
  if (empty()) {
    return;
  }
  std::vector<Key>& run = run_of(hash);
  if (const auto at = std::ranges::lower_bound(run, hash, {}, &Key::hash);
      at != run.end() && at->hash == hash) {
    run.erase(at);
    --size_;
  }
}

std::vector<VolatileKeys::Key> VolatileKeys::sample(std::size_t count) {
  std::vector<Key> keys;
  while (keys.size() < std::min(count, size_)) {
    const std::vector<Key>& run = run_of(hand_);
    if (const auto at = std::ranges::lower_bound(run, hand_, {}, &Key::hash); at != run.end()) {
      keys.push_back(*at);
      hand_ = at->hash + 1;
    } else {
      hand_ = (hand_ / hashes_per_run + 1) * hashes_per_run;
    }
    hand_ %= std::uint64_t{1} << key_hash_bits;
  }
  return keys;
}

}  // namespace starling::replica
