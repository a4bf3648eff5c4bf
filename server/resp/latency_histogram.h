// Counts how long the calls of one command took, for LATENCY HISTOGRAM and INFO latencystats.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace starling::resp {

// Each power of two has four buckets, so a percentile is at most a quarter too high.
class LatencyHistogram {
 public:
  void note(std::uint64_t us) { ++counts_[bucket(us)]; }
  void add(const LatencyHistogram& other);
  // The calls that were noted after `earlier`, a copy of this histogram. All if it was reset since.
  [[nodiscard]] LatencyHistogram since(const LatencyHistogram& earlier) const;

  [[nodiscard]] std::uint64_t total() const;
  // How many calls took at most 2^power microseconds.
  [[nodiscard]] std::uint64_t within(unsigned power) const;
  // `percent` of all calls took at most this many microseconds.
  [[nodiscard]] std::uint64_t percentile(double percent) const;

  static constexpr unsigned powers = 37;  // the last bucket begins at a day

 private:
  static constexpr std::size_t buckets = std::size_t{4} * powers;
  // 1, 2, 3 and 4 us have a bucket each, then 5, 6, 7, 8, then 9-10, 11-12, 13-14, 15-16 …
  static std::size_t bucket(std::uint64_t us);
  static std::uint64_t largest(std::size_t bucket);

  std::array<std::uint64_t, buckets> counts_{};
};

}  // namespace starling::resp
