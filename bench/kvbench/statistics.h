// Means, medians and quartiles of a handful of repetitions.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <numeric>
#include <utility>
#include <vector>

namespace starling::bench {

struct Spread {
  double median = 0;
  double q1 = 0;
  double q3 = 0;
};

// Interpolates linearly between neighbours, like the default of R. Returns zeros for no values.
inline Spread spread_of(std::vector<double> values) {
  if (values.empty()) {
    return {};
  }
  std::ranges::sort(values);
  const auto at = [&](double part) {
    const double place = part * static_cast<double>(values.size() - 1);
    const auto below = static_cast<std::size_t>(std::floor(place));
    const std::size_t above = std::min(below + 1, values.size() - 1);
    return values[below] + (values[above] - values[below]) * (place - std::floor(place));
  };
  return {at(0.5), at(0.25), at(0.75)};
}

inline double median_of(std::vector<double> values) { return spread_of(std::move(values)).median; }

// Requires a value.
inline double mean_of(const std::vector<double>& values) {
  return std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size());
}

inline double geometric_mean_of(std::vector<double> values) {
  std::ranges::transform(values, values.begin(), [](double value) { return std::log(value); });
  return std::exp(mean_of(values));
}

}  // namespace starling::bench
