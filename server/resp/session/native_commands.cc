#include "server/resp/session/native_commands.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/session/long_request.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

using wire::ErrorCode;

// The `number` of a read that asks whether its keys are strong (docs/internals/client-protocol.md).
constexpr std::int64_t strong_query = -1;

// These are Redis's error texts, which are a part of its protocol.
wire::Error error_of(std::string_view reply) {
  reply.remove_prefix(1);                     // '-'
  reply = reply.substr(0, reply.find('\r'));  // an error has one line
  const ErrorCode code = reply.starts_with("WRONGTYPE") ? ErrorCode::wrong_type
                         : reply.contains("not an integer") || reply.contains("not a valid float")
                             ? ErrorCode::not_a_number
                             : ErrorCode::bad_request;
  return {code, std::string(reply)};
}

std::optional<wire::Error> problem_of(const CommandInfo* command,
                                      std::span<const std::string_view> args, bool only_reads) {
  const auto invalid = [](std::string message, wire::ErrorReason reason = {}) {
    return wire::Error{ErrorCode::bad_request, std::move(message), reason};
  };
  if (command == nullptr) {
    return invalid("there is no such command of Redis", wire::ErrorReason::unknown_redis_command);
  }
  const CommandInfo& info = *command;
  const std::string name = upper_case(info.name);
  if (!info.takes(args.size()) || command->run == nullptr) {
    return invalid(name + " has a wrong number of arguments");
  }
  const bool always_waits = info.has(flag::blocking) && !info.has(flag::movablekeys);
  if (!command->has(flag::on_data) || !takes_keys(info) || info.has(flag::noscript) ||
      always_waits) {
    return invalid(name +
                   " runs only for Redis clients; here are those that read or write named keys");
  }
  if (info.keys.search == KeySearch::streams && timeout_position(info, args) > 0) {
    return invalid(name + " cannot wait here; leave out BLOCK, or use a Redis client");
  }
  if (only_reads && writes_or_publishes(info)) {
    return invalid(name + " writes; send it with the code for writes",
                   wire::ErrorReason::write_in_query);
  }
  const auto keys = key_positions(info, args);
  if (std::ranges::any_of(keys, [&](std::size_t i) { return args[i].size() > max_key_size; })) {
    return invalid("a key has more than " + std::to_string(max_key_size) + " bytes");
  }
  return std::nullopt;
}

}  // namespace

bool NativeCommands::frees_room(const wire::Command& command) const {
  const std::vector<std::string_view> args(command.args.begin(), command.args.end());
  const CommandInfo* const found = command_of(args);
  return found != nullptr && resp::frees_room(*found);
}

bool NativeCommands::keys_are_unlocked(const wire::Command& command) const {
  const std::vector<std::string_view> args(command.args.begin(), command.args.end());
  const CommandInfo* const found = command_of(args);
  const bool is_refused = problem_of(found, args, /*only_reads=*/false).has_value();
  return is_refused ||
         resp::keys_are_unlocked(server_.backend().replica().locks(), command.db, *found, args);
}

wire::Result NativeCommands::run(replica::Transaction& transaction, const wire::Command& command) {
  const std::vector<std::string_view> args(command.args.begin(), command.args.end());
  const CommandInfo* const found = command_of(args);
  if (auto problem = problem_of(found, args, command.code == wire::CommandCode::redis_read)) {
    return std::move(*problem);
  }
  Session session(server_, "native", "native");  // handlers read the state of their client
  --server_.statistics().connections_received;
  session.db = command.db;
  std::string out;
  ReplyWriter reply(out);
  const std::size_t max_bytes = std::min(max_reply_bytes_, server_.options().max_reply_bytes);
  reply.limit(max_bytes);
  reply.on_overflow(
      [&] { transaction.fail({StoreError::Code::too_large, reply_too_large(max_bytes)}); });
  Call call{server_, session, *found, args, reply, &transaction, command.db};
  found->run(call);
  if (const auto& error = transaction.error()) {
    return replica::client_error(*error);
  }
  if (command.code == wire::CommandCode::redis_read && command.number == strong_query) {
    return std::int64_t{transaction.is_batch() ? 1 : 0};
  }
  if (out.starts_with('-')) {
    return error_of(out);
  }
  return out;
}

}  // namespace starling::resp
