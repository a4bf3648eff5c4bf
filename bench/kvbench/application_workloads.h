// Workloads with the commands that applications send: caches, sessions, rate limiters.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "bench/kvbench/workloads.h"

namespace starling::bench {

[[nodiscard]] std::vector<Workload> application_workloads(
    const WorkloadSizes& sizes, const std::shared_ptr<const Values>& values);

// The workloads of `kvbench counts`. `kvbench patterns` has three more.
[[nodiscard]] std::vector<std::string> pattern_names();
// A bitmap has a million bits, whatever `keys` is.
[[nodiscard]] Workload pattern_named(std::string_view name, std::uint64_t keys);

}  // namespace starling::bench
