#include "client/kvctl/migrate/export/redis_target.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <span>
#include <thread>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/load/function_libraries.h"
#include "client/kvctl/redis/redis_source.h"
#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"
#include "crdt/internal_db.h"

namespace starling::cli {
namespace {

using migration::RedisReply;
using namespace std::chrono_literals;

constexpr std::string_view expire_field = "HPEXPIREAT";
constexpr std::string_view set_document = "JSON.SET";

std::string_view redis_command(CommandCode code) {
  switch (code) {
    case CommandCode::set:
      return "SET";
    case CommandCode::set_add:
    case CommandCode::rw_set_add:  // one Redis has no concurrent writes
      return "SADD";
    case CommandCode::hash_set:
      return "HSET";
    case CommandCode::zset_add:
      return "ZADD";
    case CommandCode::list_push:
      return "RPUSH";
    case CommandCode::stream_put:
      return "XADD";
    case CommandCode::json_set:
      return set_document;
    default:
      return {};
  }
}

bool counts_stream_entries(std::string_view info) {
  constexpr std::string_view name = "\nredis_version:";
  const std::size_t at = info.find(name);
  constexpr std::uint64_t first_version = 7;
  return at != std::string_view::npos &&
         migration::leading_number(info.substr(at + name.size())) >= first_version;
}

// Without the numbers of entries: XSETID key id, and XGROUP CREATE key group id MKSTREAM
std::size_t words_of_old_form(std::string_view command) {
  return command == "XSETID"   ? 3
         : command == "XGROUP" ? 6
                               : std::numeric_limits<std::size_t>::max();
}

}  // namespace

migration::RedisResult<RedisTarget> RedisTarget::open(const migration::RedisServer& server,
                                                      std::chrono::milliseconds timeout) {
  auto redis = TRY(migration::RedisConnection::open(server, timeout));
  auto cluster = TRY(migration::RedisCluster::find(redis, server, timeout));
  const auto info = redis.call({"INFO", "server"});
  RedisTarget target(std::move(redis));
  target.counts_stream_entries_ = info && counts_stream_entries(info->text);
  target.cluster_ = std::move(cluster);
  if (target.cluster_) {
    auto map = TRY(target.cluster_->map());
    target.map_ = std::move(map);
  } else if (server.url.db.value_or(0) != 0) {
    return std::unexpected("each key goes to the database that it has here; leave /" +
                           std::to_string(*server.url.db) + " out of the address");
  }
  return target;
}

migration::RedisResult<migration::RedisConnection*> RedisTarget::node(const std::string& at) {
  return cluster_ ? cluster_->node(at) : &redis_;
}

migration::RedisResult<std::uint64_t> RedisTarget::count_present_keys() {
  std::uint64_t keys = 0;
  for (const std::string& master : cluster_ ? map_.masters() : std::vector<std::string>(1)) {
    const auto redis = TRY(node(master));
    const auto facts = TRY(migration::ask_facts(*redis));
    keys += facts.keys;
  }
  return keys;
}

RedisTarget::Done RedisTarget::ask(const std::vector<std::string_view>& words,
                                   const std::string& key) {
  Open command{.key = key, .node = {}, .words = {}, .db = db_, .claims = words.front() == "XCLAIM"};
  if (cluster_) {
    command.node = map_.owners[resp::key_slot(key)];
    command.words.assign(words.begin(), words.end());
    if (command.node.empty()) {
      return std::unexpected(
          fmt::format("no master has the slot of the key \"{}\"", escaped_key(key)));
    }
    if (auto selected = select_at(command.node, db_); !selected) {  // `select` has settled
      return selected;
    }
  }
  const auto redis = TRY(node(command.node));
  redis->ask(words);
  command.sets_field_deadline = words.front() == expire_field;
  command.sets_document = words.front() == set_document;
  open_.push_back(std::move(command));
  return {};
}

RedisTarget::Done RedisTarget::select_at(const std::string& master, std::uint8_t db) {
  if (std::exchange(dbs_of_masters_[master], db) == db) {
    return {};
  }
  const auto redis = TRY(node(master));
  const auto reply = redis->call({"SELECT", std::to_string(db)});
  return reply ? Done() : std::unexpected(reply.error().after(master + ": "));
}

RedisTarget::Done RedisTarget::load_library(const std::string& code) {
  for (const std::string& master : cluster_ ? map_.masters() : std::vector<std::string>(1)) {
    const auto redis = TRY(node(master));
    const auto reply = redis->call({"FUNCTION", "LOAD", "REPLACE", code});
    if (!reply && redis->is_broken()) {
      return std::unexpected(reply.error());
    }
    if (!reply) {
      const bool is_unknown =
          reply.error().message.contains("unknown command");  // it repeats the code
      left_out_.note("function library, which that Redis " +
                         (is_unknown ? "does not know" : "refuses: " + reply.error().message),
                     name_of_library(code));
      break;
    }
  }
  return {};
}

migration::RedisResult<bool> RedisTarget::select(std::uint8_t db) {
  if (db == db_ || missing_dbs_.contains(db)) {
    return db == db_;
  }
  if (auto settled = settle(); !settled) {  // the next reply is that to SELECT
    return std::unexpected(settled.error());
  }
  redis_.ask({"SELECT", std::to_string(db)});
  const auto reply = TRY(redis_.read());
  if (reply.is_error("ERR")) {  // it is out of range, or a cluster of Redis has only database 0
    missing_dbs_.insert(db);
    return false;
  }
  if (reply.is_error()) {
    return std::unexpected("SELECT: " + reply.text);
  }
  db_ = db;
  return true;
}

RedisTarget::Done RedisTarget::write(const ImportLine& line, std::int64_t asked_at_ms) {
  if (line.commands.empty() && !line.stream_end) {
    return {};
  }
  const Command& fill = line.stream_end ? *line.stream_end : line.commands.front();
  if (is_follow_note(fill.db, fill.key) || is_upload_count(fill.db, fill.key)) {
    return {};
  }
  const bool is_new = last_ != std::pair(fill.db, fill.key);
  TRY(is_new ? end_stream() : Done());
  const std::string_view verb = redis_command(fill.code);
  if (verb.empty()) {
    left_out_.note(fill.code == CommandCode::mv_set ? "register with several values" : "flag",
                   fill.key);
    return {};
  }
  const auto selected = TRY(select(fill.db));
  if (!selected) {
    left_out_.note_unwritten(fmt::format("in database {}, which {} does not have", fill.db,
                                         cluster_ ? "a cluster" : "that Redis"),
                             fill.key, is_new ? 1 : 0);
    last_ = {fill.db, fill.key};
    return {};
  }
  Done asked;
  const auto send = [&](const std::vector<std::string_view>& words) {
    asked = asked ? ask(words, fill.key) : asked;
  };
  if (is_new) {
    last_ = {fill.db, fill.key};
    is_stream_ = fill.code == CommandCode::stream_put;
    ++keys_;
    if (fill.code != CommandCode::set) {
      send({"DEL", fill.key});
    }
    if (line.stream_end) {  // its last ID follows with its groups
      send({"XADD", fill.key, "MAXLEN", "0", "0-1", "none", "none"});
    }
  }
  for (const Command& command : line.stream_end ? std::span<const Command>() : line.commands) {
    if (command.code == CommandCode::redis) {  // HPEXPIRE key ms FIELDS 1 field
      const std::string at = std::to_string(asked_at_ms + std::stoll(command.args[2]));
      std::vector<std::string_view> words(command.args.begin(), command.args.end());
      words[0] = expire_field;
      words[2] = at;
      send(words);
      continue;
    }
    std::vector<std::string_view> words{verb, command.key};
    if (command.code == CommandCode::json_set) {
      words.emplace_back("$");
    }
    if (command.code == CommandCode::zset_add) {  // ZADD takes the score before the member
      for (std::size_t i = 0; i + 1 < command.args.size(); i += 2) {
        words.insert(words.end(), {command.args[i + 1], command.args[i]});
      }
    } else {
      words.insert(words.end(), command.args.begin(), command.args.end());
    }
    send(words);
  }
  if (line.ttl_ms && is_stream_) {
    stream_ends_ms_ = asked_at_ms + *line.ttl_ms;
  } else if (line.ttl_ms) {
    send({"PEXPIREAT", fill.key, std::to_string(asked_at_ms + *line.ttl_ms)});
  }
  return asked;
}

// The stream of the last lines is complete now. Its deadline comes last: if the stream expired
// before its groups, they would create it again, and without a deadline.
RedisTarget::Done RedisTarget::end_stream() {
  if (!std::exchange(is_stream_, false)) {
    return {};
  }
  const auto ends_ms = std::exchange(stream_ends_ms_, std::nullopt);
  const Done added = stream_state_ ? add_stream_state() : Done();
  const std::string& key = last_->second;
  return added && ends_ms ? ask({"PEXPIREAT", key, std::to_string(*ends_ms)}, key) : added;
}

RedisTarget::Done RedisTarget::add_stream_state() {
  const auto& [db, key] = *last_;
  auto commands = stream_state_(db, key);
  if (!commands) {
    left_out_.note(
        "consumer groups of a stream (its entries are there): " + commands.error().message, key);
    return {};
  }
  Done asked;
  for (std::vector<std::string>& words : *commands) {
    if (const std::size_t old = words_of_old_form(words.front());
        !counts_stream_entries_ && words.size() > old) {
      words.resize(old);
    }
    asked = asked ? ask({words.begin(), words.end()}, key) : asked;
    if (asked) {
      open_.back().is_of_group = true;
    }
  }
  return asked;
}

RedisTarget::Done RedisTarget::finish() {
  TRY(end_stream());
  return settle();
}

RedisTarget::Done RedisTarget::check(const Open& command, const RedisReply& reply) {
  if (!reply.is_error()) {
    if (command.claims && reply.parts.empty()) {
      left_out_.note(migration::pending_without_entry, command.key);
    }
    return {};
  }
  if (command.is_of_group) {
    left_out_.note("part of the consumer groups of a stream: " + reply.text, command.key);
    return {};
  }
  if (command.sets_document && reply.is_error("ERR unknown command")) {
    left_out_.note("JSON document, which that Redis does not know", command.key);
    --keys_;
    return {};
  }
  if (command.sets_field_deadline && reply.is_error("ERR unknown command")) {
    left_out_.note("deadline of a field, which that Redis does not know (the field stays)",
                   command.key);
    return {};
  }
  return std::unexpected(
      fmt::format("at the key \"{}\": {}", escaped_key(command.key), reply.text));
}

RedisTarget::Done RedisTarget::settle() {
  std::vector<std::pair<Open, RedisReply>> moved;
  for (Open& command : std::exchange(open_, {})) {
    const auto redis = node(command.node);
    auto reply =
        redis ? (*redis)->read() : migration::RedisResult<RedisReply>(std::unexpect, redis.error());
    if (!reply) {
      return std::unexpected(
          reply.error().after(fmt::format("at the key \"{}\": ", escaped_key(command.key))));
    }
    if (cluster_ && (migration::redirect_of(*reply, command.node) || reply->is_error("TRYAGAIN") ||
                     reply->is_error("CLUSTERDOWN"))) {
      moved.emplace_back(std::move(command), std::move(*reply));
    } else if (auto checked = check(command, *reply); !checked) {
      return checked;
    }
  }
  for (auto& [command, reply] : moved) {  // in their order, which matters for each key
    TRY(send_again(command, std::move(reply)));
  }
  return {};
}

// Follows the slot of the key to its new master.
RedisTarget::Done RedisTarget::send_again(const Open& command, RedisReply reply) {
  const std::uint16_t slot = resp::key_slot(command.key);
  std::string from = command.node;
  constexpr int max_attempts = 100;
  for (int attempt = 0; attempt < max_attempts; ++attempt) {
    const auto redirect = migration::redirect_of(reply, from);
    if (!redirect && !reply.is_error("TRYAGAIN") && !reply.is_error("CLUSTERDOWN")) {
      break;
    }
    if (redirect) {
      from = redirect->address;
      map_.owners[slot] = redirect->asks ? map_.owners[slot] : from;
    } else {
      std::this_thread::sleep_for(100ms);  // the cluster is between two states
    }
    const auto redis = TRY(node(from));
    TRY(select_at(from, command.db));
    if (redirect && redirect->asks) {
      TRY(redis->call({"ASKING"}));
    }
    redis->ask({command.words.begin(), command.words.end()});
    auto again = redis->read();
    if (!again) {
      return std::unexpected(
          again.error().after(fmt::format("at the key \"{}\": ", escaped_key(command.key))));
    }
    reply = std::move(*again);
    if (redirect && redirect->asks) {
      from = map_.owners[slot];  // the next attempt starts at the owner
    }
  }
  return check(command, reply);
}

}  // namespace starling::cli
