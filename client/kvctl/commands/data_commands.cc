// Data commands such as get, set and incr, each of which sends one request; also scan and batch.
#include <cstdio>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>

#include <fmt/format.h>
#include <starling/redis_reply.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/key_page.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "common/error.h"
#include "common/text/editor_text.h"

namespace starling::cli {
namespace {

// Adds up the answers of a `del` of several keys, so that the user sees one number.
Value sum_of(const std::vector<Value>& values) {
  if (values.size() == 1) {
    return values.front();
  }
  std::int64_t sum = 0;
  for (const Value& value : values) {
    const auto* number = std::get_if<std::int64_t>(&value);
    sum += number == nullptr ? 0 : *number;
  }
  return sum;
}

// The keys of a `del` may have several slots, and are then deleted one by one.
Result<Reply> execute_across_slots(Client& client, const std::vector<Command>& commands) {
  auto reply = client.execute(commands);
  if (reply || reply.error().reason != ErrorReason::cross_slot) {
    return reply;
  }
  Reply all;
  for (const Command& command : commands) {
    auto one = client.execute({command});
    if (!one) {
      one.error().message +=
          all.values.empty() ? "" : fmt::format("; the keys before \"{}\" are done", command.key);
      return one;
    }
    all.values.push_back(std::move(one->values.front()));
  }
  return all;
}

struct BatchLine {
  const CommandSpec* command = nullptr;
  std::string key;
  std::size_t commands = 0;
};
struct ParsedBatch {
  std::vector<BatchLine> lines;
  std::vector<Command> commands;
};

Expected<ParsedBatch> parse_batch(std::string_view text, std::uint8_t db) {
  if (is_utf16(text)) {
    return errors::invalid(fmt::format("the file {}", utf16_problem));
  }
  ParsedBatch batch;
  std::size_t number = 0;
  while (!text.empty()) {
    ++number;
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = bare_line(text);
    text.remove_prefix(std::min(end + 1, text.size()));
    const auto wrong = [number](std::string_view why) {
      return errors::invalid(fmt::format("line {}: {}", number, why));
    };
    auto words = split_words(line);
    if (!words) {
      return wrong(words.error().message);
    }
    if (words->empty()) {
      continue;
    }
    const CommandSpec* command = find_command(words->front());
    if (command == nullptr || command->build == nullptr) {
      return wrong(fmt::format("'{}' is not allowed in a batch", words->front()));
    }
    words->erase(words->begin());
    if (const auto why = check_arguments(*command, *words)) {
      return wrong(fmt::format("{}: {}", command->name, *why));
    }
    if (command->needs_value() && words->size() != 2) {
      return wrong(fmt::format("{}: VALUE is missing", command->name));
    }
    auto commands = command->build(*words, db);
    if (!commands) {
      return wrong(commands.error().message);
    }
    batch.lines.push_back({command, words->front(), commands->size()});
    batch.commands.insert(batch.commands.end(), std::make_move_iterator(commands->begin()),
                          std::make_move_iterator(commands->end()));
  }
  return batch;
}

// Prints an entry a line: its ID, then fields and values. Reads page by page.
int get_stream(Session& session, const std::string& key) {
  std::size_t entries_a_page = 1'000;
  std::string from = "-";
  while (true) {
    auto page = session.client().call<FromRedis<RedisReply>>(
        {.code = CommandCode::redis_read,
         .db = session.globals().db,
         .key = key,
         .args = {"XRANGE", key, from, "+", "COUNT", std::to_string(entries_a_page)},
         .number = 0});
    if (!page && page.error().code == ErrorCode::too_large && entries_a_page > 1) {
      entries_a_page = (entries_a_page + 9) / 10;
      continue;
    }
    if (!page) {
      return fail(session.globals(), session, "get", page.error());
    }
    const std::vector<RedisReply> entries = page->list();
    for (const RedisReply& entry : entries) {
      const std::vector<RedisReply> parts = entry.list();
      if (parts.size() != 2) {
        return fail(session.globals(), {.exit = exit_failed,
                                        .code = "protocol",
                                        .what = "get: the node's reply is malformed",
                                        .where = session.where(),
                                        .cause = {},
                                        .advice = {}});
      }
      std::string line = parts[0].text().value_or("");
      from = "(" + line;
      for (const RedisReply& word : parts[1].list()) {
        line += " " + word.text().value_or("");
      }
      if (!print_bytes(session.globals(), line)) {
        return exit_ok;
      }
    }
    if (entries.size() < entries_a_page) {
      return exit_ok;
    }
  }
}

// `get` of a key that holds no string prints the whole value, as the command for its type does.
// nullopt for types that have no such command.
std::optional<int> get_other_type(Session& session, const std::string& key) {
  const Globals& globals = session.globals();
  const auto type = session.client().call<std::string>(
      {.code = CommandCode::type, .db = globals.db, .key = key, .args = {}, .number = 0});
  if (!type) {
    return fail(globals, session, "get", type.error());
  }
  for (const auto& [name, command] :
       {std::pair{"set", "set-members"}, std::pair{"hash", "hgetall"}, std::pair{"flag", "flag"},
        std::pair{"mvreg", "mv"}, std::pair{"rwset", "rwset-members"},
        std::pair{"dwflag", "dwflag"}, std::pair{"json", "json-get"}}) {
    if (*type == name) {
      return run_data_command(session, {find_command(command), {key}, {}});
    }
  }
  if (*type == "stream") {
    return get_stream(session, key);
  }
  if (*type == "hyperloglog") {  // PFCOUNT is no command that only reads: it may store its result
    const auto count = session.client().call<FromRedis<std::int64_t>>({.code = CommandCode::redis,
                                                                       .db = globals.db,
                                                                       .key = key,
                                                                       .args = {"PFCOUNT", key},
                                                                       .number = 0});
    return count ? show_value(globals, *find_command("incr"), key, *count)
                 : fail(globals, session, "get", count.error());
  }
  const bool scored = *type == "zset";
  if (!scored && *type != "list") {
    return std::nullopt;
  }
  std::vector<std::string> words{scored ? "ZRANGE" : "LRANGE", key, "0", "-1"};
  if (scored) {
    words.emplace_back("WITHSCORES");
  }
  auto items =
      session.client().call<FromRedis<std::vector<std::string>>>({.code = CommandCode::redis_read,
                                                                  .db = globals.db,
                                                                  .key = key,
                                                                  .args = std::move(words),
                                                                  .number = 0});
  if (!items) {
    Failure failure = describe(items.error(), "get", session.where());
    if (items.error().code == ErrorCode::too_large) {
      failure.advice =
          fmt::format("read it in parts: kvctl redis {} KEY 0 9", scored ? "ZRANGE" : "LRANGE");
    }
    return fail(globals, failure);
  }
  return show_value(globals, *find_command(scored ? "hgetall" : "set-members"), key,
                    std::move(*items));
}

}  // namespace

int run_data_command(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const CommandSpec& command = *call.command;
  std::vector<std::string> args = call.args;
  if (call.has("--file")) {
    auto value = read_whole(call.option("--file"));
    if (!value) {
      return fail(globals, {.exit = exit_failed,
                            .code = "file",
                            .what = value.error().message,
                            .where = {},
                            .cause = {},
                            .advice = {}});
    }
    args.push_back(std::move(*value));
  }
  auto commands = command.build(args, globals.db);
  if (!commands) {
    return fail(globals,
                usage_failure(fmt::format("{}: {}", command.name, commands.error().message),
                              fmt::format("kvctl help {}", command.name)));
  }
  const auto reply = execute_across_slots(session.client(), *commands);
  if (!reply) {
    // Programs that read JSON know the error for another type.
    const bool other_type =
        reply.error().code == ErrorCode::wrong_type && command.name == "get" && !globals.json;
    const auto shown = other_type ? get_other_type(session, args.front()) : std::nullopt;
    return shown ? *shown : fail(globals, session, command.name, reply.error());
  }
  return show_value(globals, command, args.front(), sum_of(reply->values));
}

int run_scan(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  std::int64_t limit = std::numeric_limits<std::int64_t>::max();
  if (call.has("--limit")) {
    const auto number = parse_count(call.option("--limit"));
    if (!number) {
      return fail(globals, usage_failure("scan: --limit requires a number", "kvctl help scan"));
    }
    limit = *number;
  }
  const std::string prefix = call.args.empty() ? "" : call.args.front();
  std::string cursor;
  while (limit > 0) {
    const auto page =
        key_page(session, globals.db, prefix, cursor, std::min<std::int64_t>(limit, 1'000));
    if (!page) {
      return fail(globals, session, "scan", page.error());
    }
    for (const std::string& key : page->items) {
      const bool printed = globals.json ? print_line(json_bytes(key)) : print_bytes(globals, key);
      if (!printed || --limit == 0) {
        return exit_ok;
      }
    }
    cursor = page->cursor;
    if (cursor.empty()) {
      break;
    }
  }
  return exit_ok;
}

int run_batch(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto text = read_whole(call.args.front());
  if (!text) {
    return fail(globals, {.exit = exit_failed,
                          .code = "file",
                          .what = text.error().message,
                          .where = {},
                          .cause = {},
                          .advice = {}});
  }
  auto batch = parse_batch(*text, globals.db);
  if (!batch) {
    return fail(globals, {.exit = exit_usage,
                          .code = "usage",
                          .what = "batch: " + batch.error().message,
                          .where = call.args.front(),
                          .cause = {},
                          .advice = "nothing was sent; `kvctl help batch` shows the form"});
  }
  // A client that has heard of shards refuses several slots even if this node owns them all.
  const auto routes = batch->commands.size() > 1 ? ask_routes(session.client()) : shard::Routes();
  const auto reply = routes ? session.client().execute(std::move(batch->commands))
                            : std::unexpected(routes.error());
  if (!reply) {
    Failure failure = describe(reply.error(), "batch", session.where(), session.greeted());
    if (!reply.error().maybe_applied) {
      failure.what += "; no command of it had an effect";
    }
    return fail(globals, failure);
  }
  std::size_t at = 0;
  for (const BatchLine& line : batch->lines) {
    const auto from = reply->values.begin() + static_cast<std::ptrdiff_t>(at);
    at += line.commands;
    const Value value = sum_of({from, from + static_cast<std::ptrdiff_t>(line.commands)});
    if (!globals.json && std::holds_alternative<std::monostate>(value)) {
      print_line("");  // print one line for each command, even without an answer
    } else {
      (void)show_value(globals, *line.command, line.key, value);
    }
  }
  return exit_ok;
}

}  // namespace starling::cli
