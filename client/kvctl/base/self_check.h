// Has a node look for lost rows, before a copy of its data replaces a good one.
#pragma once

#include <functional>

#include <starling/client.h>

namespace starling::cli {

struct SelfCheckOptions {
  bool repeats = false;  // otherwise the node checks only once after each start
  CallOptions call{};
  std::function<void()> on_late{};  // runs once if the check takes several seconds
};

// Waits until the state of the node has passed. A node before 0.4.0 has no such check, and passes.
[[nodiscard]] Result<void> await_self_check(Client& node, SelfCheckOptions options = {});

}  // namespace starling::cli
