#include "client/kvctl/feed/key_copier.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/echoes.h"

namespace starling::cli {
namespace {

using EntryId = std::pair<std::uint64_t, std::uint64_t>;
using EntryPage = std::map<EntryId, std::vector<std::string>>;
constexpr std::size_t entries_per_page = 100;

std::string entry_id_text(const EntryId& id) {
  return std::to_string(id.first) + "-" + std::to_string(id.second);
}

// Fails at the first error, and names its key.
Result<std::vector<starling::RedisReply>> all_replies(Result<RedisReplies> replies,
                                                      const std::vector<RedisCommand>& commands) {
  if (!replies) {
    return std::unexpected(std::move(replies.error()));
  }
  std::vector<starling::RedisReply> values;
  for (auto& reply : *replies) {
    if (!reply) {
      const RedisCommand& command = commands[values.size()];
      reply.error().message.insert(0, command[0] + " " + escaped_key(command[1]) + ": ");
      return std::unexpected(std::move(reply.error()));
    }
    values.push_back(std::move(*reply));
  }
  return values;
}

Result<std::vector<starling::RedisReply>> read_all(Watch& side,
                                                   const std::vector<RedisCommand>& commands) {
  return all_replies(side.run(commands), commands);
}

std::vector<std::string> reply_texts(const starling::RedisReply& reply) {
  return convert_reply<std::vector<std::string>>(reply).value_or(RedisCommand());
}

// Of several entries with one ID, a copy has the first.
Result<EntryPage> read_entries(Watch& side, const std::string& key, const std::string& from) {
  const auto replies =
      read_all(side, {{"XRANGE", key, from, "+", "COUNT", std::to_string(entries_per_page)}});
  if (!replies) {
    return std::unexpected(replies.error());
  }
  EntryPage page;
  for (const starling::RedisReply& entry : replies->front().list()) {
    std::vector<starling::RedisReply> parts = entry.list();
    parts.resize(2);
    const std::string text = parts[0].text().value_or("");
    const char* const end = text.data() + text.size();
    EntryId id;
    const char* const dash = std::from_chars(text.data(), end, id.first).ptr;
    std::from_chars(dash == end ? end : dash + 1, end, id.second);
    page.emplace(id, reply_texts(parts[1]));
  }
  return page;
}

// None for `read`.
std::vector<RedisCommand> commands_for(const KeyChange& change) {
  using enum KeyChange::Kind;
  const auto& [kind, key, type, element, value, fields, expires_at_ms] = change;
  const std::string expiry = std::to_string(expires_at_ms.value_or(0));
  if (kind == set) {
    return {expires_at_ms ? RedisCommand{"SET", key, value, "PXAT", expiry}
                          : RedisCommand{"SET", key, value}};
  }
  if (kind == del) {
    return {{"DEL", key}};
  }
  const bool adds = kind == put;
  if (kind == read) {
    return {};
  }
  if (type == "hash" && expires_at_ms) {
    return {{"HSET", key, element, value}, {"HPEXPIREAT", key, expiry, "FIELDS", "1", element}};
  }
  if (type == "hash") {
    return {adds ? RedisCommand{"HSET", key, element, value} : RedisCommand{"HDEL", key, element}};
  }
  if (type == "set") {
    return {{adds ? "SADD" : "SREM", key, element}};
  }
  if (type == "zset") {
    return {adds ? RedisCommand{"ZADD", key, value, element} : RedisCommand{"ZREM", key, element}};
  }
  RedisCommand command{adds ? "XADD" : "XDEL", key, element};
  command.insert(command.end(), fields.begin(), fields.end());
  return type == "stream" ? std::vector<RedisCommand>(1, command) : std::vector<RedisCommand>();
}

}  // namespace

Result<RedisReplies> KeyCopier::try_write(std::vector<RedisCommand> commands) {
  const auto allowed = commands.empty() ? Result<void>() : sides_.before_write();
  return allowed ? sides_.target.run(std::move(commands)) : std::unexpected(allowed.error());
}

Result<void> KeyCopier::write(const std::vector<RedisCommand>& commands) {
  const auto replies = all_replies(try_write(commands), commands);
  return replies ? Result<void>() : std::unexpected(replies.error());
}

Result<void> KeyCopier::apply(std::span<const KeyChange> changes,
                              std::set<std::string>& unsettled) {
  std::vector<RedisCommand> commands;
  for (const KeyChange& change : changes) {
    std::vector<RedisCommand> writes = commands_for(change);
    if (writes.empty()) {
      unsettled.insert(change.key);
    }
    std::ranges::move(writes, std::back_inserter(commands));
  }
  const auto replies = try_write(commands);
  if (!replies) {
    return std::unexpected(replies.error());
  }
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (!(*replies)[i]) {  // another type, or an entry that is not the last one
      unsettled.insert(commands[i][1]);
    }
  }
  return {};
}

// ---------------------------------------------------------------- whole keys

Result<void> KeyCopier::equalize(const std::set<std::string>& keys) {
  return copy(keys, Mode::equalize);
}

Result<void> KeyCopier::complete(const std::set<std::string>& keys) {
  return copy(keys, Mode::complete);
}

Result<void> KeyCopier::copy(const std::set<std::string>& keys, Mode mode) {
  const std::vector<std::string> all(keys.begin(), keys.end());
  std::size_t step = 64;
  for (std::span<const std::string> rest = all; !rest.empty();) {
    const auto some = rest.first(std::min(step, rest.size()));
    auto copied = copy_some(some, mode);
    if (copied) {
      rest = rest.subspan(some.size());
    } else if (copied.error().code != ErrorCode::too_large || std::exchange(step, 1) == 1) {
      return copied;
    }
  }
  return {};
}

Result<std::vector<KeyCopier::KeyState>> KeyCopier::read_states(Watch& side,
                                                                std::span<const std::string> keys) {
  std::vector<RedisCommand> commands;
  for (const std::string& key : keys) {
    commands.push_back({"TYPE", key});
    commands.push_back({"PEXPIRETIME", key});
  }
  const auto facts = read_all(side, std::exchange(commands, {}));
  if (!facts) {
    return std::unexpected(facts.error());
  }
  std::vector<KeyState> states;
  std::vector<std::size_t> dumped;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::int64_t expiry = (*facts)[2 * i + 1].number().value_or(-1);
    states.push_back({(*facts)[2 * i].text().value_or("none"),
                      expiry < 0 ? std::nullopt : std::optional(expiry)});
    if (states[i].type != "stream" && states[i].type != "none") {
      commands.push_back({states[i].type == "string" ? "GET" : "DUMP", keys[i]});
      dumped.push_back(i);
    }
  }
  const auto dumps = read_all(side, commands);
  if (!dumps) {
    return std::unexpected(dumps.error());
  }
  for (std::size_t i = 0; i < dumped.size(); ++i) {
    states[dumped[i]].dump = (*dumps)[i].text();
  }
  return states;
}

Result<void> KeyCopier::copy_some(std::span<const std::string> keys, Mode mode) {
  auto sources = read_states(sides_.source, keys);
  const auto targets = sources ? read_states(sides_.target, keys) : sources;
  if (!targets) {
    return std::unexpected(targets.error());
  }
  std::vector<RedisCommand> writes;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    KeyState& source = (*sources)[i];
    KeyState target = (*targets)[i];
    const bool keeps_target = mode == Mode::complete && target.type != "none";
    if (keeps_target && source.type != target.type) {
      continue;
    }
    Result<void> done;
    if (source.type == "stream") {
      done = copy_stream(keys[i], target.type != "stream", mode);
      target = target.type == "stream" ? target : KeyState{"stream", {}};
    } else if (keeps_target) {
      done = add_elements(keys[i], source.type);
    }
    if (!done) {
      return done;
    }
    if (auto command = write_for(keys[i], std::move(source), target, mode)) {
      writes.push_back(std::move(*command));
    }
  }
  return write(writes);
}

// Requires that the entries of a stream are copied.
std::optional<RedisCommand> KeyCopier::write_for(const std::string& key, KeyState source,
                                                 const KeyState& target, Mode mode) {
  const std::string expiry = std::to_string(source.expires_at_ms.value_or(0));
  if (mode == Mode::complete && target.type != "none") {
    const bool lacks_expiry = source.expires_at_ms && source.type != "string";
    return lacks_expiry ? std::optional(RedisCommand{"PEXPIREAT", key, expiry, "NX"})
                        : std::nullopt;
  }
  if (source.type == target.type && source.dump == target.dump) {
    if (is_same_expiry(source.expires_at_ms, target.expires_at_ms)) {
      return std::nullopt;
    }
    return source.expires_at_ms ? RedisCommand{"PEXPIREAT", key, expiry}
                                : RedisCommand{"PERSIST", key};
  }
  if (!source.dump) {
    return RedisCommand{"DEL", key};
  }
  if (source.type == "string") {
    return commands_for({.key = key,
                         .value = std::move(*source.dump),
                         .expires_at_ms = source.expires_at_ms})
        .front();
  }
  return RedisCommand{"RESTORE", key, expiry, std::move(*source.dump), "ABSTTL", "REPLACE"};
}

Result<void> KeyCopier::add_elements(const std::string& key, const std::string& type) {
  if (type != "hash" && type != "set" && type != "zset") {
    return {};
  }
  const auto replies = read_all(
      sides_.source, {type == "zset" ? RedisCommand{"ZRANGE", key, "0", "-1", "WITHSCORES"}
                                     : RedisCommand{type == "set" ? "SMEMBERS" : "HGETALL", key}});
  if (!replies) {
    return std::unexpected(replies.error());
  }
  const std::vector<std::string> words = reply_texts(replies->front());
  const std::size_t step = type == "set" ? 1 : 2;
  std::vector<RedisCommand> adds;
  for (std::size_t i = 0; i + step <= words.size(); i += step) {
    adds.push_back(type == "set"    ? RedisCommand{"SADD", key, words[i]}
                   : type == "hash" ? RedisCommand{"HSETNX", key, words[i], words[i + 1]}
                                    : RedisCommand{"ZADD", key, "NX", words[i + 1], words[i]});
  }
  return write(adds);
}

// ---------------------------------------------------------------- streams

// By entries, because RESTORE would remove the consumer groups of the target.
Result<void> KeyCopier::copy_stream(const std::string& key, bool is_new, Mode mode) {
  const auto made = is_new ? write({{"DEL", key}, {"XADD", key, "MAXLEN", "0", "0-1", "-", "-"}})
                           : Result<void>();
  return made ? copy_entries(key, mode) : made;
}

Result<void> KeyCopier::copy_entries(const std::string& key, Mode mode) {
  constexpr EntryId last_id{UINT64_MAX, UINT64_MAX};
  const auto end_of = [&](const EntryPage& page) {
    return page.size() < entries_per_page ? last_id : page.rbegin()->first;
  };
  for (std::string from = "-";;) {
    auto source = read_entries(sides_.source, key, from);
    auto target = source ? read_entries(sides_.target, key, from) : source;
    if (!target) {
      return std::unexpected(target.error());
    }
    const EntryId end = std::min(end_of(*source), end_of(*target));
    source->erase(source->upper_bound(end), source->end());
    target->erase(target->upper_bound(end), target->end());
    std::vector<RedisCommand> removals;
    for (const auto& [id, fields] : *target) {
      const auto own = source->find(id);
      if (mode == Mode::equalize && (own == source->end() || own->second != fields)) {
        removals.push_back({"XDEL", key, entry_id_text(id)});
      } else {
        source->erase(id);
      }
    }
    std::vector<RedisCommand> adds;
    for (const auto& [id, fields] : *source) {
      RedisCommand& add = adds.emplace_back(RedisCommand{"XADD", key, entry_id_text(id)});
      add.insert(add.end(), fields.begin(), fields.end());
    }
    auto done = write(removals);
    done = done ? add_entries(std::move(adds)) : done;
    if (!done || end == last_id) {
      return done;
    }
    from = "(" + entry_id_text(end);
  }
}

// XADD takes no ID below the last one. The native command does, but no cursor covers its write
// until a read through the watch has found it.
Result<void> KeyCopier::add_entries(std::vector<RedisCommand> adds) {
  const auto replies = try_write(adds);
  if (!replies) {
    return std::unexpected(replies.error());
  }
  std::vector<Command> puts;
  std::vector<RedisCommand> reads;
  for (std::size_t i = 0; i < adds.size(); ++i) {
    if (const RedisCommand& add = adds[i]; !(*replies)[i]) {
      puts.push_back({CommandCode::stream_put, sides_.db, add[1], {add.begin() + 2, add.end()}});
      reads.push_back({"XRANGE", add[1], add[2], add[2]});
    }
  }
  const auto put = sides_.target_client.execute(std::move(puts), {.retry_elsewhere = true});
  const auto found = put ? read_all(sides_.target, reads) : std::unexpected(put.error());
  if (!found) {
    return std::unexpected(found.error());
  }
  if (std::ranges::any_of(*found, [](const auto& entries) { return entries.list().empty(); })) {
    return std::unexpected(Error{ErrorCode::behind, "an entry is gone after its write"});
  }
  return {};
}

}  // namespace starling::cli
