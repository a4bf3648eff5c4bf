// Computes the effect of a change that a node has no command for, from the values at the node.
#pragma once

#include <functional>
#include <vector>

#include <starling/redis_reply.h>

#include "client/kvctl/redis/words.h"

namespace starling::cli {

// True for XDELEX, XACKDEL, XNACK, a trim with DELREF or ACKED, BITOP DIFF, DIFF1, ANDOR and ONE,
// and AGGREGATE COUNT. The arguments come from `plain_changes`.
[[nodiscard]] bool needs_values(const migration::Args& args);

// Runs a command that only reads. The node must have all earlier changes.
using ReadValue = std::function<Result<starling::RedisReply>(migration::Args args)>;
// The commands of Redis 7.0 that have the same effect.
[[nodiscard]] Result<std::vector<migration::Args>> effects_of_change(const migration::Args& args,
                                                                     const ReadValue& read);

}  // namespace starling::cli
