// Tells `kvctl wait converged` when all connected members have the writes from before its start
// (docs/internals/client-protocol.md, "Verification").
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/version_vector.h"
#include "server/replica/base/clock.h"
#include "server/replica/replication/link.h"

namespace starling::replica {

// The first argument of a `status` command that asks for this. The second one is the token.
inline constexpr std::string_view barrier_argument = "barrier";

// Returns {"token":"…","passed":false}. The node keeps no state: the client sends the latest token
// again. An empty or foreign token begins a new barrier.
[[nodiscard]] std::string check_barrier(std::string_view token, std::uint64_t node,
                                        const VersionVector& applied,
                                        const std::vector<const Link*>& links, Now now);

}  // namespace starling::replica
