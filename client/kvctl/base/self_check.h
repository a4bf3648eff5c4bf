// Has a node look for lost rows, which a copy from it or a load into it would not notice.
#pragma once

#include <functional>
#include <string_view>

#include <starling/client.h>

#include "client/kvctl/base/command.h"

namespace starling::cli {

struct SelfCheckOptions {
  bool repeats = false;  // otherwise the node checks only once after each start
  CallOptions call{};
  std::function<void()> on_late{};  // runs once if the check takes several seconds
};

// Waits until the state of the node has passed. A node before 0.4.0 has no such check, and passes.
[[nodiscard]] Result<void> await_self_check(Client& node, SelfCheckOptions options = {});

// These two are about the one check after a start. The second tells the user if it takes long.
void begin_first_check(Client& node);
[[nodiscard]] Result<void> await_first_check(Session& session, std::string_view command,
                                             const CallOptions& call = {});

}  // namespace starling::cli
