// Keeps the late requests of an earlier run of `import --follow` from taking effect.
//
// A killed run may have left a request in a socket, and a suspended run may wake up. Its changes
// would count twice once a later run has read the resume point. So the later run first sets a
// fence:
//
//   follow fence 5f0c9a1e33d2847b  ->  ""      for the run with this id
//
// Each batch of changes contains a check that fails if the fence of its run exists. A batch is
// atomic, so the node then applies nothing of it. The batches of a full copy have no such check.
#pragma once

#include <string>
#include <string_view>

#include <starling/client.h>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// A random id for this process.
[[nodiscard]] const std::string& id_of_this_run();

[[nodiscard]] bool is_fence_key(std::string_view key);
[[nodiscard]] Command set_fence(const Session& session, const std::string& run);
// Fails with `wrong_type` if this run has a fence.
[[nodiscard]] Command check_own_fence(const Session& session);

}  // namespace starling::cli
