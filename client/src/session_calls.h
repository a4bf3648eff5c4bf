// Redis commands that a node runs only in a Redis session, so they travel in a pipeline: scripts,
// functions and blocking reads.
#pragma once

#include <memory>
#include <span>

#include <asio/awaitable.hpp>

#include "client/src/dispatcher.h"

namespace starling {

// True for a single Redis command about scripts or functions. Also true for LPOP, RPOP, LMOVE,
// XREAD or XREADGROUP with a positive `number`: the milliseconds to wait for a reply other than
// nil.
[[nodiscard]] bool needs_redis_session(std::span<const Command> commands);

// Strand: that of the dispatcher.
asio::awaitable<Result<Reply>> run_in_redis_session(std::shared_ptr<Dispatcher> dispatcher,
                                                    Command command, CallOptions options);

}  // namespace starling
