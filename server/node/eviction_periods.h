// Counts how often the node was set to evict keys, in the file `evictions` of the data directory.
// A mirror learns from the count that the node may lack keys, even after a restart.
#pragma once

#include <cstdint>
#include <string>

#include "server/replica/base/eviction_policy.h"
#include "server/telemetry/log.h"

namespace starling {

// Runs on: main thread.
class EvictionPeriods {
 public:
  EvictionPeriods(std::string path, Log& log);

  // Call it before the node evicts by this bound. A new period waits for the disk.
  void follow(const replica::DataBound& bound);
  [[nodiscard]] std::uint64_t count() const { return count_; }

 private:
  std::string path_;
  Log& log_;
  std::uint64_t count_ = 0;
  bool evicts_ = false;
};

}  // namespace starling
