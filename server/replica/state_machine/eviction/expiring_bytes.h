// The times at which the bytes of one segment of `DataSize` expire (R12.1).
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "crdt/deadline.h"

namespace starling::replica {

// A histogram of the time that keys have left, by powers of two. Bytes are due at the start of
// their bucket, so never later than their key expires. Example: a key that expires 5,000 ms after
// `since_ms` is due after 4,096 ms.
class ExpiringBytes {
 public:
  explicit ExpiringBytes(std::int64_t since_ms = 0) : since_ms_(since_ms) {}

  void add(std::int64_t deadline_ms, std::int64_t bytes) {
    const auto left_ms =
        static_cast<std::uint64_t>(std::max(deadline_ms, since_ms_ + 1) - since_ms_);
    const std::size_t bucket = std::min<std::size_t>(std::bit_width(left_ms), buckets) - 1;
    bytes_[bucket] += bytes;
    first_ = std::min(first_, bucket);
  }

  // No bytes are due before this time.
  [[nodiscard]] std::int64_t due_ms() const {
    return first_ == buckets ? never_expires : since_ms_ + (std::int64_t{1} << first_);
  }
  [[nodiscard]] std::int64_t take_due(std::int64_t now_ms) {
    std::int64_t due = 0;
    for (; first_ < buckets && (due_ms() <= now_ms || bytes_[first_] == 0); ++first_) {
      due += std::exchange(bytes_[first_], 0);
    }
    return due;
  }

 private:
  static constexpr std::size_t buckets = 32;  // the last one begins after 25 days

  std::int64_t since_ms_;
  std::size_t first_ = buckets;  // the buckets before it are empty
  std::array<std::int64_t, buckets> bytes_{};
};

}  // namespace starling::replica
