// The last hour of a node's figures, for the charts of the web page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <vector>

namespace starling {

// A copy is cheap and never changes, so another thread may read it.
class History {
 public:
  static constexpr unsigned step_seconds = 5;
  static constexpr std::size_t max_samples = 3600 / step_seconds;
  static constexpr double unknown = std::numeric_limits<double>::quiet_NaN();

  // Rates and percentiles are those of the step that ends at `monotonic_us`.
  struct Sample {
    std::uint64_t monotonic_us = 0;
    double requests_per_second = 0;
    double p50_seconds = unknown;
    double p99_seconds = unknown;
    double hit_rate = unknown;
    double keys = unknown;
    double lag_seconds = unknown;  // the greatest of this node and the connected members
    double clients = 0;
    double cpu_cores = 0;
    double resident_bytes = 0;
  };

  // Drops the oldest sample if there is no room.
  void add(const Sample& sample);
  // The page /history (docs/reference/kvd.md). It has ages instead of times, because the clock of
  // the browser may differ.
  [[nodiscard]] std::string to_json(std::uint64_t now_us) const;

 private:
  using Samples = std::vector<Sample>;
  std::shared_ptr<const Samples> samples_ = std::make_shared<const Samples>();
};

}  // namespace starling
