// Keeps a sweep over cold keys from evicting the hot ones.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace starling::replica {

// The objects that were read from the disk for the first time, oldest first. Eviction takes them
// before all others. An object that is read again soon after that is not put on probation (2Q;
// Johnson and Shasha, VLDB 1994). The queue has key hashes, so an object may leave memory without
// it. Runs on: main thread.
class Probation {
 public:
  // `objects`: the number of objects in memory. About so many first reads are remembered.
  void note_read(std::uint64_t key_hash, std::size_t object_bytes, std::size_t objects);
  // Removes the oldest object and returns its key hash, if all together have more than `max_bytes`.
  [[nodiscard]] std::optional<std::uint64_t> take_above(std::size_t max_bytes);

  // The memory of this class itself.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Object {
    std::uint64_t key_hash = 0;
    std::size_t bytes = 0;
  };

  std::deque<Object> queue_;
  std::size_t object_bytes_ = 0;
  // A tag has bits of the key hash of a first read, and its epoch; 0: none.
  using Bucket = std::array<std::uint16_t, 4>;
  std::vector<Bucket> history_;
  std::size_t first_reads_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace starling::replica
