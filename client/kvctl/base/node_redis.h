// The port for Redis clients of the node that kvctl talks to.
#pragma once

#include <chrono>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

// Asks the node for the address, and logs in there as kvctl does at the native port. The database
// is that of --db. `timeout` is for one reply: zero waits for ever, nullopt takes --timeout.
[[nodiscard]] std::expected<migration::RedisConnection, Failure> open_node_redis(
    Session& session, std::optional<std::chrono::milliseconds> timeout = std::nullopt);

// The same at an address that a node has named.
[[nodiscard]] std::expected<migration::RedisConnection, Failure> open_redis_at(
    const Session& session, const std::string& address,
    std::optional<std::chrono::milliseconds> timeout = std::nullopt);

// The first word in capitals, whatever the locale is.
[[nodiscard]] std::string redis_name(const std::vector<std::string>& words);

// The circumstances of a command in `kvctl shell`.
struct ShellState {
  bool in_transaction = false;  // a MULTI has begun, and has named the trace of --trace
  bool catches_ctrl_c = false;  // Ctrl-C closes the connection instead of ending kvctl
  int redirections = 0;         // MOVED replies that the command has followed
};

// True for a command such as SUBSCRIBE or MONITOR, whose messages have no end.
[[nodiscard]] bool has_endless_reply(const std::vector<std::string>& words);
// Sends such a command over a connection of its own and prints messages until Ctrl-C, or until the
// connection or the reader of the output goes away. Returns the exit code.
int print_messages(Session& session, const std::vector<std::string>& words, ShellState shell = {});

struct RedisOutcome {
  int exit = exit_ok;
  migration::RedisReply reply{};  // nil if none has come
};
// Sends one command and prints its reply. With --trace the command belongs to the trace.
RedisOutcome ask_redis(const Session& session, migration::RedisConnection& redis,
                       const std::vector<std::string>& words, ShellState shell = {});

}  // namespace starling::cli
