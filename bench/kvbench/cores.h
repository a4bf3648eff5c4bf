// The processors on which servers and the load generator run.
#pragma once

#include <optional>
#include <vector>

namespace starling::bench {

// Separate cores for the server and the load generator, so that they do not compete. They are the
// first two that this process may use. Both are empty on a machine with one core.
struct Cores {
  std::optional<int> server;
  std::optional<int> load;
  std::vector<int> all;  // that this process may use
};
[[nodiscard]] Cores two_cores();
void pin_this_process(std::optional<int> core);
// Lets this process, and the servers that have no core of their own, use all cores again.
void unpin_this_process(const Cores& cores);

}  // namespace starling::bench
