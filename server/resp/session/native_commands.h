// Runs commands of Redis for clients of the native protocol, within the transactions of their
// requests.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/replica/objects/commands.h"
#include "server/resp/server.h"

namespace starling::resp {

// Runs on: main thread.
class NativeCommands final : public replica::RedisCommands {
 public:
  // `max_reply_bytes` applies if it is below the limit of the server.
  explicit NativeCommands(Server& server, std::size_t max_reply_bytes = SIZE_MAX)
      : server_(server), max_reply_bytes_(max_reply_bytes) {}
  // Only commands that name keys. The answer has the bytes of a reply in RESP2; an error reply
  // becomes a wire::Error, which refuses the whole request.
  [[nodiscard]] wire::Result run(replica::Transaction& transaction,
                                 const wire::Command& command) override;
  [[nodiscard]] bool frees_room(const wire::Command& command) const override;
  [[nodiscard]] bool keys_are_unlocked(const wire::Command& command) const override;

 private:
  Server& server_;
  std::size_t max_reply_bytes_;
};

}  // namespace starling::resp
