#include "server/resp/latency_histogram.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <numeric>

namespace starling::resp {

std::size_t LatencyHistogram::bucket(std::uint64_t us) {
  const std::uint64_t before = std::max<std::uint64_t>(us, 1) - 1;
  if (before < 4) {
    return before;
  }
  const auto shift = static_cast<unsigned>(std::bit_width(before)) - 3;  // leaves 4 to 7
  return std::min<std::size_t>((std::size_t{shift} * 4) + (before >> shift), buckets - 1);
}

std::uint64_t LatencyHistogram::largest(std::size_t bucket) {
  const std::size_t shift = bucket < 4 ? 0 : (bucket / 4) - 1;
  return (bucket - (shift * 4) + 1) << shift;
}

void LatencyHistogram::add(const LatencyHistogram& other) {
  std::ranges::transform(counts_, other.counts_, counts_.begin(), std::plus());
}

LatencyHistogram LatencyHistogram::since(const LatencyHistogram& earlier) const {
  LatencyHistogram later = *this;
  if (std::ranges::equal(counts_, earlier.counts_, std::greater_equal())) {
    std::ranges::transform(counts_, earlier.counts_, later.counts_.begin(), std::minus());
  }
  return later;
}

std::uint64_t LatencyHistogram::total() const {
  return std::accumulate(counts_.begin(), counts_.end(), std::uint64_t{0});
}

std::uint64_t LatencyHistogram::within(unsigned power) const {
  std::uint64_t calls = 0;
  for (std::size_t i = 0; i < buckets && largest(i) <= std::uint64_t{1} << power; ++i) {
    calls += counts_[i];
  }
  return calls;
}

std::uint64_t LatencyHistogram::percentile(double percent) const {
  const auto wanted =
      static_cast<std::uint64_t>(std::ceil(static_cast<double>(total()) * percent / 100));
  std::uint64_t calls = 0;
  for (std::size_t i = 0; i < buckets; ++i) {
    calls += counts_[i];
    if (calls >= std::max<std::uint64_t>(wanted, 1)) {
      return largest(i);
    }
  }
  return 0;
}

}  // namespace starling::resp
