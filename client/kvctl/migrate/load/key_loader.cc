#include "client/kvctl/migrate/load/key_loader.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/document_parts.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/replication/change.h"

namespace starling::cli {
namespace {

using migration::RedisPart;
using migration::RedisType;

constexpr std::size_t batches_under_way = 32;
// A node runs a small batch fastest: it keeps an index of the changes only for a large one.
constexpr std::size_t batch_words = 256;  // keys and items
constexpr std::size_t batch_bytes = 256u << 10;
// The usual limits of a node, for a dry run.
constexpr std::size_t longest_key = 64u << 10;
constexpr std::size_t longest_value = 8u << 20;

constexpr std::string_view empty_array = "*0\r\n";  // in the protocol of Redis

bool is_empty_array(const Value& value) {
  const auto* const text = std::get_if<std::string>(&value);
  return text != nullptr && *text == empty_array;
}

CommandCode code_for(RedisType type) {
  switch (type) {
    case RedisType::string:
      return CommandCode::set;
    case RedisType::list:
      return CommandCode::list_push;
    case RedisType::set:
      return CommandCode::set_add;
    case RedisType::hash:
      return CommandCode::hash_set;
    case RedisType::stream:
      return CommandCode::stream_put;
    case RedisType::json:
      return CommandCode::json_set;
    case RedisType::sorted_set:
      break;
  }
  return CommandCode::zset_add;
}

// A command of Redis has its key among its words. All commands of a batch that have no key of their
// own belong to the command before them.
const std::string& key_of(const Command& command) {
  return command.code == CommandCode::redis
             ? command.args[command.args.front().starts_with("XGROUP") ? 2 : 1]
             : command.key;
}

// HPEXPIREAT key ms FIELDS n field …, one for all fields that expire at the same time
void add_field_deadlines(const RedisPart& part, std::uint8_t db, std::vector<Command>& commands) {
  std::map<std::int64_t, std::vector<std::string>> fields;
  for (std::size_t i = 0; i < part.field_deadlines.size(); ++i) {
    if (part.field_deadlines[i] > 0) {
      fields[part.field_deadlines[i]].push_back(part.items[2 * i]);
    }
  }
  for (auto& [at, names] : fields) {
    std::vector<std::string> words{"HPEXPIREAT", part.key, std::to_string(at), "FIELDS",
                                   std::to_string(names.size())};
    std::ranges::move(names, std::back_inserter(words));
    commands.push_back({.code = CommandCode::redis, .db = db, .key = {}, .args = std::move(words)});
  }
}

bool has_items_of_value(const Command& command) {
  return command.code != CommandCode::del && command.code != CommandCode::expire &&
         (command.code != CommandCode::redis || command.args.front() == "SET");
}

// The number of arguments that belong together.
std::size_t arguments_of_item(CommandCode code) {
  return code == CommandCode::hash_set || code == CommandCode::zset_add ? 2 : 1;
}

}  // namespace

Options retrying_client(const Session& session, std::chrono::milliseconds retry_for) {
  Options options = session.client_options();
  options.retry_for = retry_for;
  options.home_patience = retry_for;
  options.deadline += retry_for;
  options.connect_timeout = std::chrono::seconds(2);
  options.queue_bytes = std::size_t{1} << 30;  // a single value can make a batch this large
  return options;
}

Result<Reply> await_reply(std::future<Result<Reply>> reply,
                          const std::function<bool()>& is_stopped) {
  using namespace std::chrono_literals;
  constexpr int max_waits = 50;
  int waits = 0;
  while (is_stopped && reply.wait_for(100ms) != std::future_status::ready) {
    waits += is_stopped() ? 1 : 0;
    if (waits == max_waits) {
      return std::unexpected(
          Error{ErrorCode::timeout, "stopped while the node did not answer", true});
    }
  }
  return reply.get();
}

void add_advice(Failure& failure, const Error& error, std::string_view next_run) {
  failure.advice = error.maybe_applied || failure.advice.empty() ? "" : failure.advice + "; ";
  failure.advice += next_run;
}

bool is_about_data(const Error& error) {
  switch (error.code) {
    case ErrorCode::bad_request:
    case ErrorCode::wrong_type:
    case ErrorCode::not_a_number:
    case ErrorCode::overflow:
    case ErrorCode::too_large:
      return true;
    default:
      return false;
  }
}

bool has_answer(const Command& command, const Value& value, std::string_view name,
                std::string_view answer) {
  const auto* const text = std::get_if<std::string>(&value);
  return command.code == CommandCode::redis && command.args.front() == name && text != nullptr &&
         *text == answer;
}

void note_usual_limits(const std::string& key, std::span<const std::string> items,
                       migration::LeftOut& left_out) {
  if (key.size() > longest_key) {
    left_out.note("key of more than 64 KiB", key.substr(0, 40) + "…");
  }
  if (std::ranges::any_of(items, [](const auto& item) { return item.size() > longest_value; })) {
    left_out.note("value of more than 8 MiB, unless the node has a larger --max-value", key);
  }
}

void note_usual_limits(const std::string& key, const Command& command,
                       migration::LeftOut& left_out) {
  if (!command.args.empty()) {  // the DEL before a value would count its key twice
    note_usual_limits(key, command.args, left_out);
  }
}

KeyLoader::KeyLoader(Session& session, const Options& options, std::function<void()> pace)
    : session_(session),
      options_(options),
      client_(retrying_client(session, options.retry_for)),
      pace_(std::move(pace)) {}

bool KeyLoader::add(RedisPart part) {
  if (options_.is_dry) {
    note_usual_limits(part.key, part.items, left_out_);
    return true;
  }
  const auto db = static_cast<std::uint8_t>(part.db);
  for (const std::string& item : part.items) {
    batch_.bytes += item.size() + 16;
  }
  batch_.bytes += part.key.size() + 32 + 100 * part.commands.size();
  batch_.words += 1 + part.items.size() + part.commands.size();
  batch_.names.push_back(migration::hash_of(db, part.key));
  add_commands(std::move(part), db);
  if (batch_.words >= batch_words || batch_.bytes >= batch_bytes) {
    send();
  }
  return !failure_;
}

// Each part of a large key sets the TTL again, because the key may expire between two parts.
void KeyLoader::add_commands(RedisPart part, std::uint8_t db) {
  const auto command = [&](CommandCode code) {
    return Command{.code = code, .db = db, .key = part.key};
  };
  if (part.type == RedisType::string && part.items.size() == 1 && part.expires_at_ms &&
      !options_.ignore_ttl) {
    // One command, because a second one would have to read the changes of the batch.
    std::vector<std::string> words{"SET", "", "", "PXAT", std::to_string(*part.expires_at_ms)};
    words[1] = std::move(part.key);  // an initializer list would copy them
    words[2] = std::move(part.items.front());
    batch_.commands.push_back(
        {.code = CommandCode::redis, .db = db, .key = {}, .args = std::move(words)});
    return;
  }
  if (part.first && part.type != RedisType::string) {  // SET replaces by itself
    batch_.commands.push_back(command(CommandCode::del));
  }
  std::vector<Command> after;
  if (!options_.ignore_ttl) {
    add_field_deadlines(part, db, after);
  }
  if (part.type == RedisType::stream) {
    auto next = part.items.begin();
    while (next != part.items.end()) {  // ID, number of words, words
      Command put = command(CommandCode::stream_put);
      put.args.push_back(std::move(*next++));
      const auto words = std::stoll(*next++);
      put.args.insert(put.args.end(), std::move_iterator(next), std::move_iterator(next + words));
      next += words;
      batch_.commands.push_back(std::move(put));
    }
  } else if (!part.items.empty()) {
    Command fill = command(code_for(part.type));
    fill.args = std::move(part.items);
    batch_.commands.push_back(std::move(fill));
  }
  for (std::vector<std::string>& words : part.commands) {
    if (!options_.ignore_ttl || words.front() != "HPEXPIREAT") {
      after.push_back({.code = CommandCode::redis, .db = db, .key = {}, .args = std::move(words)});
    }
  }
  std::ranges::move(after, std::back_inserter(batch_.commands));
  if (part.expires_at_ms && !options_.ignore_ttl) {  // a moment, since the batch may have to wait
    batch_.commands.push_back(
        {.code = CommandCode::redis,
         .db = db,
         .key = {},
         .args = {"PEXPIREAT", part.key, std::to_string(*part.expires_at_ms)}});
  }
}

void KeyLoader::note_replies(const std::vector<Command>& commands, const Reply& reply) {
  for (std::size_t i = 0; i < commands.size() && i < reply.values.size(); ++i) {
    if (has_answer(commands[i], reply.values[i], "XCLAIM", empty_array)) {
      left_out_.note(migration::pending_without_entry, key_of(commands[i]));
    }
  }
}

void KeyLoader::when_loaded(std::function<void()> then) { batch_.then.push_back(std::move(then)); }

// Never has two unanswered batches with the same key: if the node is busy, the client retries a
// batch later, perhaps after a newer one.
void KeyLoader::send() {
  if (batch_.commands.empty()) {
    return;
  }
  Batch batch = std::exchange(batch_, {});
  const auto is_under_way = [&](std::uint64_t name) { return names_.contains(name); };
  while (
      !failure_ && !under_way_.empty() &&
      (under_way_.size() >= batches_under_way || std::ranges::any_of(batch.names, is_under_way))) {
    settle();
  }
  if (failure_) {
    return;
  }
  pace_();
  names_.insert(batch.names.begin(), batch.names.end());
  PackedCommands copy(batch.commands, batch.bytes);
  batch_.commands.reserve(batch.commands.size());
  auto reply = start_in_parts(client_, std::move(batch.commands));
  under_way_.push_back({std::move(batch), std::move(copy), std::move(reply)});
}

void KeyLoader::settle() {
  UnderWay oldest = std::move(under_way_.front());
  under_way_.pop_front();
  const auto reply = await_reply(std::move(oldest.reply), options_.is_stopped);
  for (const std::uint64_t name : oldest.batch.names) {
    names_.erase(name);
  }
  if (!reply && (options_.is_strict || !is_about_data(reply.error()))) {
    fail(oldest.commands.unpack(), reply.error());
  } else if (!reply) {
    load_apart(oldest.commands.unpack());
  } else if (std::ranges::any_of(reply->values, is_empty_array)) {
    note_replies(oldest.commands.unpack(), *reply);
  }
  if (!failure_) {
    std::ranges::for_each(oldest.batch.then, [](const auto& then) { then(); });
  }
}

void KeyLoader::fail(const std::vector<Command>& commands, const Error& error) {
  if (failure_) {
    return;
  }
  failure_ = describe(error, "import", session_.where());
  failure_->what = fmt::format("import: in the batch of keys from \"{}\" to \"{}\": {}",
                               escaped_key(key_of(commands.front())),
                               escaped_key(key_of(commands.back())), error.message);
  add_advice(*failure_, error,
             options_.is_strict && is_about_data(error)
                 ? "without --strict such a key is left out and reported"
                 : "run the same command again: what is loaded already does no harm");
}

// ---------------------------------------------------------------- refused batches

bool KeyLoader::load(const std::vector<Command>& commands) {
  const auto reply = start_in_parts(client_, commands).get();
  if (reply) {
    note_replies(commands, *reply);
    return true;
  }
  reason_ = reply.error().message;
  if (!is_about_data(reply.error())) {
    fail(commands, reply.error());
  }
  return false;
}

void KeyLoader::load_apart(std::vector<Command> commands) {
  auto next = commands.begin();
  while (next != commands.end() && !failure_) {
    const std::string key = key_of(*next);
    const auto end = std::find_if(next, commands.end(), [&](const Command& command) {
      return command.db != next->db || key_of(command) != key;
    });
    const std::uint64_t name = migration::hash_of(next->db, key);
    if (!load_key({std::move_iterator(next), std::move_iterator(end)}) && !failure_ &&
        refused_.insert(name).second) {  // a large key comes in several batches
      left_out_.note_unwritten("refused by the node: " + reason_, key.substr(0, 200));
    }
    next = end;
  }
}

// Loads the commands of one key one by one. Without its value, a key gets no deadline either: it
// would apply to an older value.
bool KeyLoader::load_key(std::vector<Command> commands) {
  if (load(commands)) {
    return true;
  }
  const std::string key = key_of(commands.front());
  const bool has_items = std::ranges::any_of(commands, has_items_of_value);
  bool has_value = !has_items;
  refused_items_ = 0;
  for (Command& command : commands) {
    if (failure_) {
      return false;
    }
    if (has_items_of_value(command)) {
      has_value = load_items(std::move(command)) || has_value;
    } else if ((has_value || command.code == CommandCode::del) && !load({command})) {
      ++refused_items_;
    }
  }
  if (has_value && refused_items_ > 0) {
    left_out_.note_unwritten("part of a value, refused by the node: " + reason_, key,
                             refused_items_);
  }
  return has_value;
}

// Halves the items until only those are left that the node refuses. Returns true if it took any.
bool KeyLoader::load_items(Command command) {
  if (load({command})) {
    return true;
  }
  const std::size_t each = arguments_of_item(command.code);
  const std::size_t items = command.args.size() / each;
  const bool is_one_value =
      command.code == CommandCode::stream_put || command.code == CommandCode::redis;
  if (items < 2 || is_one_value || failure_) {
    ++refused_items_;
    return false;
  }
  Command rest = command;
  const auto half = static_cast<std::ptrdiff_t>(items / 2 * each);
  command.args.erase(command.args.begin() + half, command.args.end());
  rest.args.erase(rest.args.begin(), rest.args.begin() + half);
  const bool first = load_items(std::move(command));
  return load_items(std::move(rest)) || first;
}

std::optional<Failure> KeyLoader::finish() {
  auto then = batch_.commands.empty() ? std::exchange(batch_.then, {})
                                      : std::vector<std::function<void()>>();
  send();
  while (!under_way_.empty()) {
    settle();
  }
  if (!failure_) {
    std::ranges::for_each(then, [](const auto& one) { one(); });
  }
  return failure_;
}

}  // namespace starling::cli
