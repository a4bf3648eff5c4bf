// Sends large JSON documents to a node in parts (docs/internals/client-protocol.md).
#pragma once

#include <cstdint>
#include <future>
#include <string>
#include <string_view>
#include <vector>

#include <starling/client.h>

#include "wire/json/parts.h"

namespace starling::cli {

// `flags`: see wire/restore.h. `expires_ms` is 0 for no TTL.
[[nodiscard]] Command part_command(std::uint8_t db, std::string_view key, const json::Part& part,
                                   std::int64_t flags, std::int64_t expires_ms = 0);

// Like Client::start, but the request has only the first part of each large document that it sets.
// The other parts follow before this function returns. A node before 0.4.0, and a user without the
// permission for RESTORE, get the request as it is.
[[nodiscard]] std::future<Result<Reply>> start_in_parts(Client& client,
                                                        std::vector<Command> commands,
                                                        const CallOptions& options = {});

// True if the key has only the first parts of a document. False at a node or for a user that gets
// documents whole.
[[nodiscard]] Result<bool> is_unfinished_document(Client& client, std::uint8_t db,
                                                  const std::string& key);

// Lets the node compare its document with this compact text, which --command-memory does not limit.
[[nodiscard]] Result<bool> holds_document(Client& client, std::uint8_t db, const std::string& key,
                                          std::string_view text, const CallOptions& options);

}  // namespace starling::cli
