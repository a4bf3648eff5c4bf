// The native commands. Each one reads and writes through a transaction.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "server/replica/objects/transaction.h"
#include "wire/messages.h"

namespace starling::replica {

// Runs the commands of Redis in native requests. The listener of Redis clients implements it.
class RedisCommands {
 public:
  RedisCommands() = default;
  RedisCommands(const RedisCommands&) = delete;
  RedisCommands& operator=(const RedisCommands&) = delete;
  virtual ~RedisCommands() = default;
  [[nodiscard]] virtual wire::Result run(Transaction& transaction,
                                         const wire::Command& command) = 0;
  // True for a write that adds hardly anything, such as DEL.
  [[nodiscard]] virtual bool frees_room(const wire::Command& command) const = 0;
  // True if the command need not wait for a long command.
  [[nodiscard]] virtual bool keys_are_unlocked(const wire::Command& command) const = 0;
};

struct CommandLimits {
  std::uint64_t max_value_bytes = 8u << 20;
  std::size_t max_subkey_bytes = 1u << 20;
  RedisCommands* redis = nullptr;  // without it such commands are refused
};
[[nodiscard]] wire::Error value_too_large(std::size_t bytes, const CommandLimits& limits);

// The answer to a client whose command has met this error.
[[nodiscard]] wire::Error client_error(const StoreError& error);

// Runs one command on a key. If the result is an Error, the caller must discard the transaction.
[[nodiscard]] wire::Result run_command(Transaction& transaction, const wire::Command& command,
                                       const CommandLimits& limits);

// The approximate size of a result in an answer.
[[nodiscard]] std::size_t result_bytes(const wire::Result& result);

}  // namespace starling::replica
