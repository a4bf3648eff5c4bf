// EscrowHandle::take, with the functions of client/kvctl/commands/escrow.lua.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <asio/awaitable.hpp>

#include "client/src/dispatcher.h"

namespace starling {

// Strand: that of the dispatcher.
asio::awaitable<Result<bool>> sell_from_escrow(std::shared_ptr<Dispatcher> dispatcher,
                                               std::string key, std::uint8_t db,
                                               std::int64_t amount);

}  // namespace starling
