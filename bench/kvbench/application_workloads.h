// Workloads with the commands that applications send: caches, sessions, rate limiters.
#pragma once

#include <memory>
#include <vector>

#include "bench/kvbench/workloads.h"

namespace starling::bench {

[[nodiscard]] std::vector<Workload> application_workloads(
    const WorkloadSizes& sizes, const std::shared_ptr<const Values>& values);

}  // namespace starling::bench
