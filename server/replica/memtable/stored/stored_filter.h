// Filters of the objects on disk, so that a write to a new key needs no read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "server/replica/memtable/stored/bloom_filter.h"

namespace starling::replica {

// Knows which objects may have rows in the state database, and which of them may have others than
// the text of a string. A text is a single row, whose key is known.
// After a start with data the filter answers yes for everything, until a job has read the keys of
// the state (FilterWalk). Objects that are written meanwhile have to be added in any case.
// A Bloom filter cannot forget, so keys that come and go would fill it. The same walk renews it.
// Runs on: main thread, or the job.
class StoredFilter {
 public:
  // `max_bytes`: with more objects than fit, the filter answers yes for everything.
  explicit StoredFilter(std::size_t max_bytes)
      : max_bytes_(max_bytes), objects_(max_bytes), beyond_text_(max_bytes) {}

  // The state has no objects yet.
  void begin_empty() { complete_ = true; }
  // `stored`: the objects that the state has had at some time since the start, or since the
  // checkpoint of `begin_renewal`.
  void complete(StoredFilter stored);
  // False while the filter waits for `complete`.
  [[nodiscard]] bool is_complete() const { return complete_ && next_ == nullptr; }

  // About so many objects came by writes, and not by the last walk.
  [[nodiscard]] std::uint64_t additions() const { return additions_; }
  // True if a new filter for so many objects would have at least eight bits for each.
  [[nodiscard]] bool has_room_for(std::uint64_t objects) const { return objects <= max_bytes_; }
  // Call this right after a freeze. The present filter answers until `complete`.
  void begin_renewal() { next_ = std::make_unique<StoredFilter>(max_bytes_); }
  [[nodiscard]] bool is_in_renewal() const { return next_ != nullptr; }

  [[nodiscard]] bool may_hold(std::uint64_t key_hash) const {
    return !complete_ || objects_.has(key_hash);
  }
  [[nodiscard]] bool may_hold_beyond_text(std::uint64_t key_hash) const {
    return !complete_ || beyond_text_.has(key_hash);
  }
  void add(std::uint64_t key_hash) {
    additions_ += objects_.add(key_hash) ? 1 : 0;
    if (next_ != nullptr) {
      next_->additions_ += next_->objects_.add(key_hash) ? 1 : 0;
    }
  }
  void add_beyond_text(std::uint64_t key_hash) {
    beyond_text_.add(key_hash);
    if (next_ != nullptr) {
      next_->beyond_text_.add(key_hash);
    }
  }

  // Prefetches the memory that the write of a new object will read.
  void prefetch(std::uint64_t key_hash) const {
    objects_.prefetch(key_hash);
    beyond_text_.prefetch(key_hash);
  }
  [[nodiscard]] std::size_t bytes() const {
    return own_bytes() + (next_ != nullptr ? next_->own_bytes() : 0);
  }

 private:
  [[nodiscard]] std::size_t own_bytes() const { return objects_.bytes() + beyond_text_.bytes(); }

  std::size_t max_bytes_;
  std::uint64_t additions_ = 0;
  bool complete_ = false;
  BloomFilter objects_;
  BloomFilter beyond_text_;
  std::unique_ptr<StoredFilter> next_;  // the objects that are written during a renewal
};

}  // namespace starling::replica
