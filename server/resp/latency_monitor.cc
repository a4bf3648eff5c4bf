#include "server/resp/latency_monitor.h"

#include <algorithm>
#include <utility>

namespace starling::resp {

void LatencyMonitor::add(std::string_view name, const Sample& sample) {
  auto& [samples, longest_ms] = events_[name];
  longest_ms = std::max(longest_ms, sample.ms);
  if (!samples.empty() && samples.back().unix_s == sample.unix_s) {
    samples.back().ms = std::max(samples.back().ms, sample.ms);
    return;
  }
  samples.push_back(sample);
  if (samples.size() > max_samples) {
    samples.pop_front();
  }
}

std::size_t LatencyMonitor::reset_all() { return std::exchange(events_, {}).size(); }

}  // namespace starling::resp
