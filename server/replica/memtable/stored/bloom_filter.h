// A set of key hashes that may also contain others.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace starling::replica {

// A blocked Bloom filter (Putze, Sanders, Singler 2007) with sixteen bits for each key hash. It
// grows by adding filters. False positives are rarer than one in a hundred, until it cannot grow
// any more. Then its last part takes five times as many hashes, and nearly half of the answers
// become wrong. Runs on: one thread at a time.
class BloomFilter {
 public:
  // `max_bytes`: a filter that outgrows them even so gives up and has everything.
  explicit BloomFilter(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  [[nodiscard]] bool has(std::uint64_t key_hash) const {
    return has_all_ || (key_hash != last_miss_ && finds(key_hash));
  }
  // Returns true if the hash is new, or if the filter has given up.
  bool add(std::uint64_t key_hash);
  // Adds all that the other one has. Both together may exceed the bound by half.
  void join(BloomFilter other);
  // Prefetches the memory that `has` will read.
  void prefetch(std::uint64_t key_hash) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_ + next_.size() * sizeof(Block); }

 private:
  struct alignas(64) Block : std::array<std::uint64_t, 8> {};  // one cache line
  struct Part {
    [[nodiscard]] std::size_t index_of(std::uint64_t hash) const {
      return (hash & UINT32_MAX) * blocks.size() >> 32;
    }

    std::vector<Block> blocks;
    std::size_t room = 0;  // for so many more
    bool is_overfull = false;
  };
  [[nodiscard]] std::size_t next_blocks() const;  // of the next part; 0 if it would be too large
  void prepare_next();
  [[nodiscard]] bool make_room();
  [[nodiscard]] bool finds(std::uint64_t key_hash) const;
  void give_up();

  std::size_t max_bytes_;
  bool has_all_ = false;
  // The write of a new key asks for it several times, and each miss looks into every part.
  mutable std::optional<std::uint64_t> last_miss_;
  std::vector<Part> parts_;
  std::size_t bytes_ = 0;  // of `parts_`
  // The next part, which grows by a block with each of the last keys. Megabytes of new memory at
  // once would make clients wait for page faults, and for the eviction of as many bytes.
  std::vector<Block> next_;
};

}  // namespace starling::replica
