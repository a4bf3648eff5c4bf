// Runs commands of Redis for clients of the native protocol, within the transactions of their
// requests.
#pragma once

#include "server/replica/objects/commands.h"
#include "server/resp/server.h"

namespace starling::resp {

// Runs on: main thread.
class NativeCommands final : public replica::RedisCommands {
 public:
  explicit NativeCommands(Server& server) : server_(server) {}
  // Only commands that name keys. The answer has the bytes of a reply in RESP2; an error reply
  // becomes a wire::Error, which refuses the whole request.
  [[nodiscard]] wire::Result run(replica::Transaction& transaction,
                                 const wire::Command& command) override;
  [[nodiscard]] bool frees_room(const wire::Command& command) const override;
  [[nodiscard]] bool keys_are_unlocked(const wire::Command& command) const override;

 private:
  Server& server_;
};

}  // namespace starling::resp
