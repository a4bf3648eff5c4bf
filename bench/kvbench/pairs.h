// Compares two setups by runs in turn, so that a drift in the speed of the machine hits both.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "bench/kvbench/statistics.h"

namespace starling::bench {

// The means of a figure in two setups. A median would drop a compaction that falls into one run.
struct Contrast {
  double base = 0;
  double other = 0;
  Spread ratio;  // of `other` to `base`, pair by pair

  [[nodiscard]] double ratio_of_means() const { return other / base; }
};

class Pairs {
 public:
  void add(double base, double other) {
    base_.push_back(base);
    other_.push_back(other);
    ratio_.push_back(other / base);
  }
  [[nodiscard]] Contrast contrast() const {
    return {mean_of(base_), mean_of(other_), spread_of(ratio_)};
  }

 private:
  std::vector<double> base_;
  std::vector<double> other_;
  std::vector<double> ratio_;
};

// Runs a load with this seed, and returns its figure.
using Trial = std::function<double(std::uint64_t seed)>;

// Runs one more pair than `count`. The first is a warm-up, in which tables grow and keys are
// created.
inline Contrast contrast_of(const Trial& base, const Trial& other, unsigned count) {
  base(0);
  other(0);
  Pairs pairs;
  for (unsigned seed = 1; seed <= count; ++seed) {
    const double figure = base(seed);
    pairs.add(figure, other(seed));
  }
  return pairs.contrast();
}

}  // namespace starling::bench
