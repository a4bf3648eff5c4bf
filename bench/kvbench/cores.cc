#include "bench/kvbench/cores.h"

#include <cerrno>
#include <cstring>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sched.h>

#include "bench/kvbench/failure.h"

namespace starling::bench {
namespace {

void run_on_cores(const std::vector<int>& cores) {
  cpu_set_t set;
  CPU_ZERO(&set);
  for (const int core : cores) {
    CPU_SET(static_cast<std::size_t>(core), &set);
  }
  if (sched_setaffinity(0, sizeof set, &set) != 0) {
    throw Failure(
        fmt::format("cannot run on core {}: {}", fmt::join(cores, ", "), std::strerror(errno)));
  }
}

}  // namespace

Cores two_cores() {
  cpu_set_t set;
  CPU_ZERO(&set);
  std::vector<int> usable;
  if (sched_getaffinity(0, sizeof set, &set) == 0) {
    for (int core = 0; core < CPU_SETSIZE; ++core) {
      if (CPU_ISSET(static_cast<std::size_t>(core), &set)) {
        usable.push_back(core);
      }
    }
  }
  if (usable.size() < 2) {
    return {std::nullopt, std::nullopt, usable};
  }
  return {usable[0], usable[1], usable};
}

void pin_this_process(std::optional<int> core) {
  if (core) {
    run_on_cores({*core});
  }
}

void unpin_this_process(const Cores& cores) {
  if (!cores.all.empty()) {
    run_on_cores(cores.all);
  }
}

}  // namespace starling::bench
