#include "server/resp/session/native_commands.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/session/session.h"
#include "server/resp/session/session_turns.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/registry.h"

namespace starling::resp {
namespace {

using wire::ErrorCode;

wire::Error error_of(std::string_view reply) {
  reply.remove_prefix(1);                     // '-'
  reply = reply.substr(0, reply.find('\r'));  // an error has one line
  const ErrorCode code = reply.starts_with("WRONGTYPE") ? ErrorCode::wrong_type
                         : reply.contains("not an integer") || reply.contains("not a valid float")
                             ? ErrorCode::not_a_number
                             : ErrorCode::bad_request;
  return {code, std::string(reply)};
}

const Command* find(const Registry& registry, std::span<const std::string_view> words) {
  const Command* command = words.empty() ? nullptr : registry.find(words[0]);
  return command == nullptr || command->facts->subcommands.empty() || words.size() < 2
             ? command
             : registry.find_subcommand(*command, words[1]);
}

bool is_read(const CommandFacts& facts) {
  return !facts.has(flag::write) && facts.name != "pfcount";  // it may store what it has counted
}

// The other commands that wait are refused by their flags.
bool asks_for_block(const CommandFacts& facts, std::span<const std::string_view> words) {
  if (!facts.name.starts_with("xread")) {
    return false;
  }
  const std::size_t first_option = facts.name == "xreadgroup" ? 4 : 1;
  const auto options = words.subspan(std::min(first_option, words.size()));
  const auto streams =
      std::ranges::find_if(options, [](std::string_view word) { return is_word(word, "STREAMS"); });
  return std::any_of(options.begin(), streams,
                     [](std::string_view word) { return is_word(word, "BLOCK"); });
}

std::optional<wire::Error> problem_of(const Command* command,
                                      std::span<const std::string_view> words, bool only_reads) {
  const auto invalid = [](std::string message, wire::ErrorReason reason = {}) {
    return wire::Error{ErrorCode::bad_request, std::move(message), reason};
  };
  if (command == nullptr) {
    return invalid("there is no such command of Redis", wire::ErrorReason::unknown_redis_command);
  }
  const CommandFacts& facts = *command->facts;
  const std::string name = upper_case(facts.name);
  if (!facts.takes(words.size()) || command->run == nullptr) {
    return invalid(name + " has a wrong number of arguments");
  }
  if (!command->on_data || !takes_keys(facts) || facts.has(flag::noscript)) {
    return invalid(name +
                   " runs only for Redis clients; here are those that read or write named keys");
  }
  if (asks_for_block(facts, words)) {
    return invalid(name + " cannot wait here; leave out BLOCK, or use a Redis client");
  }
  if (only_reads && !is_read(facts)) {
    return invalid(name + " writes; send it with the code for writes",
                   wire::ErrorReason::write_in_query);
  }
  const auto keys = places_of_keys(facts, words);
  if (std::ranges::any_of(keys, [&](std::size_t i) { return words[i].size() > max_key_size; })) {
    return invalid("a key has more than " + std::to_string(max_key_size) + " bytes");
  }
  return std::nullopt;
}

}  // namespace

bool NativeCommands::frees_room(const wire::Command& command) const {
  const std::vector<std::string_view> words(command.args.begin(), command.args.end());
  const Command* const found = find(server_.registry(), words);
  return found != nullptr && resp::frees_room(*found->facts);
}

bool NativeCommands::keys_are_unlocked(const wire::Command& command) const {
  const std::vector<std::string_view> words(command.args.begin(), command.args.end());
  const Command* const found = find(server_.registry(), words);
  const bool is_refused = problem_of(found, words, /*only_reads=*/false).has_value();
  return is_refused || resp::keys_are_unlocked(server_.backend().replica().locks(), command.db,
                                               *found->facts, words);
}

wire::Result NativeCommands::run(replica::Transaction& transaction, const wire::Command& command) {
  const std::vector<std::string_view> words(command.args.begin(), command.args.end());
  const Command* const found = find(server_.registry(), words);
  if (auto problem = problem_of(found, words, command.code == wire::CommandCode::redis_read)) {
    return std::move(*problem);
  }
  Session session(server_, "native", "native");  // handlers read the state of their client
  --server_.statistics().connections_received;
  session.db = command.db;
  std::string out;
  ReplyWriter reply(out);
  reply.limit(server_.options().max_reply_bytes);
  reply.on_overflow([&] {
    transaction.fail(
        {StoreError::Code::too_large, "the reply would have more than " +
                                          std::to_string(server_.options().max_reply_bytes) +
                                          " bytes; ask for less at a time"});
  });
  Call call{server_, session, *found->facts, words, reply, &transaction, command.db};
  found->run(call);
  if (const auto& error = transaction.error()) {
    return replica::client_error(*error);
  }
  if (out.starts_with('-')) {
    return error_of(out);
  }
  return out;
}

}  // namespace starling::resp
