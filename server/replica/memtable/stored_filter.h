// Filters of the objects on disk, so that a write to a new key needs no read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/replica/memtable/bloom_filter.h"

namespace starling::replica {

// Knows which objects may have rows in the state database, and which of them may have others than
// the text of a string. A text is a single row, whose key is known.
// After a start with data the filter answers yes for everything, until a job has read the keys of
// the state (FilterWalk). Objects that are written meanwhile have to be added in any case.
// Runs on: core strand, or the job.
class StoredFilter {
 public:
  // `most_bytes`: with more objects than fit, the filter answers yes for everything.
  explicit StoredFilter(std::size_t most_bytes) : objects_(most_bytes), beyond_text_(most_bytes) {}

  // The state has no objects yet.
  void begin_empty() { complete_ = true; }
  // `stored`: the objects that the state has had at some time since the start.
  void complete(StoredFilter stored) {
    objects_.join(std::move(stored.objects_));
    beyond_text_.join(std::move(stored.beyond_text_));
    complete_ = true;
  }
  [[nodiscard]] bool is_complete() const { return complete_; }

  [[nodiscard]] bool may_hold(std::uint64_t key_hash) const {
    return !complete_ || objects_.has(key_hash);
  }
  [[nodiscard]] bool may_hold_beyond_text(std::uint64_t key_hash) const {
    return !complete_ || beyond_text_.has(key_hash);
  }
  void add(std::uint64_t key_hash) { objects_.add(key_hash); }
  void add_beyond_text(std::uint64_t key_hash) { beyond_text_.add(key_hash); }

  // Prefetches the memory that the write of a new object will read.
  void prefetch(std::uint64_t key_hash) const {
    objects_.prefetch(key_hash);
    beyond_text_.prefetch(key_hash);
  }
  [[nodiscard]] std::size_t bytes() const { return objects_.bytes() + beyond_text_.bytes(); }

 private:
  bool complete_ = false;
  BloomFilter objects_;
  BloomFilter beyond_text_;
};

}  // namespace starling::replica
