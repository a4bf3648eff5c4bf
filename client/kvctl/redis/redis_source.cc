#include "client/kvctl/redis/redis_source.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"

namespace starling::migration {
namespace {

constexpr std::size_t keys_at_once = 100;  // bounds the replies that the server buffers for us

// Returns the value of a "name:value" line in the reply to INFO. Empty if there is none.
std::string_view fact(std::string_view info, std::string_view name) {
  const std::size_t found = info.find("\n" + std::string(name) + ":");
  if (found == std::string_view::npos) {
    return {};
  }
  info.remove_prefix(found + name.size() + 2);
  return info.substr(0, info.find('\r'));
}

// Returns database and number of keys for each line such as "db0:keys=12,expires=3,…".
std::map<std::uint32_t, std::uint64_t> databases(std::string_view info) {
  std::map<std::uint32_t, std::uint64_t> found;
  constexpr std::string_view begin = "\ndb";
  for (std::size_t at = info.find(begin); at != std::string_view::npos;
       at = info.find(begin, at + 1)) {
    const std::string_view line = info.substr(at + begin.size());
    const std::size_t keys = line.find(":keys=");
    if (keys != std::string_view::npos && keys < 12) {
      found[static_cast<std::uint32_t>(leading_number(line))] =
          leading_number(line.substr(keys + 6));
    }
  }
  return found;
}

struct KnownType {
  std::string_view name;
  RedisType type;
  std::string_view command;  // reads a page of the value
};
constexpr std::array<KnownType, 7> known_types{
    {{"string", RedisType::string, "GET"},
     {"list", RedisType::list, "LRANGE"},
     {"set", RedisType::set, "SSCAN"},
     {"hash", RedisType::hash, "HSCAN"},
     {"zset", RedisType::sorted_set, "ZSCAN"},
     {"stream", RedisType::stream, "XRANGE"},
     {rdb::json_type_name, RedisType::json, "JSON.GET"}}};

const KnownType* known(std::string_view type) {
  const auto* const found = std::ranges::find(known_types, type, &KnownType::name);
  return found == known_types.end() ? nullptr : found;
}

// Moves the entries of a stream to `items`. Returns where the next page begins.
std::string take_entries(RedisReply& page, std::vector<std::string>& items) {
  std::string last;
  for (RedisReply& entry : page.parts) {
    if (entry.parts.size() == 2) {
      last = entry.parts[0].text;
      items.push_back(last);
      items.push_back(std::to_string(entry.parts[1].parts.size()));
      for (RedisReply& word : entry.parts[1].parts) {
        items.push_back(std::move(word.text));
      }
    }
  }
  return page.parts.size() == page_items ? id_after(last) : "";
}

}  // namespace

RedisResult<ServerFacts> ask_facts(RedisConnection& redis) {
  const auto server = TRY(redis.call({"INFO", "server"}));
  const auto keyspace = TRY(redis.call({"INFO", "keyspace"}));
  ServerFacts facts{.run_id = std::string(fact(server.text, "run_id")),
                    .dbs = databases(keyspace.text)};
  for (const auto& [db, keys] : facts.dbs) {
    facts.keys += keys;
  }
  return facts;
}

std::string ask_info(RedisConnection& redis, std::string_view section, std::string_view name) {
  const auto info = redis.call({"INFO", section});
  return info ? std::string(fact(info->text, name)) : "";
}

// ---------------------------------------------------------------- keys

void RedisSource::ask(const std::vector<std::string_view>& words) {
  if (asks_) {
    redis_.ask({"ASKING"});
  }
  redis_.ask(words);
}

RedisResult<RedisReply> RedisSource::answer() {
  if (asks_) {
    TRY(redis_.read());
  }
  return redis_.read();
}

bool RedisSource::has_moved(const RedisReply& reply, const std::string& name) {
  if (reply.is_error("MOVED ") || reply.is_error("ASK ") || reply.is_error("TRYAGAIN")) {
    moved_slots_.insert(resp::key_slot(name));
    return true;
  }
  return false;
}

RedisSource::Done RedisSource::read(const ScanPosition& from) {
  const auto info = TRY(redis_.call({"INFO", "keyspace"}));
  auto dbs = databases(info.text);
  dbs.try_emplace(0);  // a proxy may list no database
  for (const auto& [db, keys] : dbs) {
    if (db >= from.db && options_.wants_db(db)) {
      ScanPosition at{from.server, db, db == from.db ? from.cursor : "0"};
      TRY(database(at));
    }
  }
  return {};
}

RedisSource::Done RedisSource::read(std::uint32_t db, std::span<const std::string> names,
                                    bool asks) {
  db_ = db;
  asks_ = asks;
  for (std::size_t i = 0; i < names.size(); i += page_items) {
    TRY(page(names.subspan(i, std::min<std::size_t>(page_items, names.size() - i))));
  }
  return {};
}

RedisSource::Done RedisSource::database(ScanPosition& at) {
  db_ = at.db;
  if (db_ != 0) {
    TRY(redis_.call({"SELECT", std::to_string(db_)}));
  }
  const std::string count = std::to_string(page_items);
  do {
    std::vector<std::string_view> scan{"SCAN", at.cursor, "COUNT", count};
    if (!options_.pattern.empty()) {
      scan.insert(scan.end(), {"MATCH", options_.pattern});
    }
    auto found = TRY(redis_.call(scan));
    if (found.parts.size() != 2) {
      return std::unexpected("SCAN: this is not a page of keys");
    }
    std::vector<std::string> names;
    for (RedisReply& name : found.parts[1].parts) {
      names.push_back(std::move(name.text));
    }
    TRY(page(names));
    at.cursor = found.parts[0].text;
    if (at.cursor != "0") {
      options_.page_done(at);
    }
  } while (at.cursor != "0");
  options_.page_done({at.server, at.db + 1, "0"});
  return {};
}

// Finds out whether the server has PEXPIRETIME. A deadline from PTTL is late if its reply waits.
RedisSource::Done RedisSource::try_deadlines(const std::string& name) {
  ask({"PEXPIRETIME", name});
  const auto reply = TRY(answer());
  has_deadlines_ = !reply.is_error("ERR") && !reply.is_error("NOPERM");
  return {};
}

RedisSource::Done RedisSource::page(std::span<const std::string> names) {
  if (!has_deadlines_ && !names.empty()) {
    TRY(try_deadlines(names.front()));
  }
  for (const std::string& name : names) {
    ask({"TYPE", name});
    ask({*has_deadlines_ ? "PEXPIRETIME" : "PTTL", name});
  }
  std::vector<Key> keys;
  for (const std::string& name : names) {
    const auto type = TRY(answer());
    const auto ends = TRY(answer());
    if (has_moved(type, name) || has_moved(ends, name) || type.text == "none") {
      continue;  // the key was moved or deleted meanwhile
    }
    if (type.is_error() || ends.is_error()) {
      return std::unexpected("\"" + name + "\": " + (type.is_error() ? type : ends).text);
    }
    if (known(type.text) == nullptr) {
      left_out_.note_unwritten("value of the type " + type.text, name);
      continue;
    }
    Key& key = keys.emplace_back(Key{.name = name, .type = type.text, .expires_at_ms = {}});
    if (ends.integer >= 0) {
      key.expires_at_ms = ends.integer + (*has_deadlines_ ? 0 : options_.now_ms());
    }
  }
  for (std::size_t i = 0; i < keys.size(); i += keys_at_once) {
    TRY(values(std::span(keys).subspan(i, std::min(keys_at_once, keys.size() - i))));
  }
  return {};
}

// ---------------------------------------------------------------- values

// Reads the first pages of all keys in one pipeline, and then the other pages key by key.
RedisSource::Done RedisSource::values(std::span<Key> keys) {
  std::vector<Key*> all;
  for (Key& key : keys) {
    all.push_back(&key);
  }
  TRY(pages(all));
  for (Key& key : keys) {
    Key* one = &key;
    while (!key.cursor.empty()) {
      TRY(key.type == "list" ? long_list(key) : pages(std::span(&one, 1)));
    }
    if (key.type == "stream") {
      TRY(rest_of_stream(key));
    }
    if (key.begun) {
      options_.key_done(key.name);
    }
  }
  return {};
}

RedisSource::Done RedisSource::pages(std::span<Key*> keys) {
  for (const Key* key : keys) {
    ask_value(*key);
  }
  std::vector<std::pair<Key*, RedisPart>> parts;
  for (Key* key : keys) {
    auto part = TRY(value_page(*key));
    if (part) {
      parts.emplace_back(key, std::move(*part));
    }
  }
  std::vector<RedisPart*> hashes;
  for (auto& [key, part] : parts) {
    if (part.type == RedisType::hash && has_field_deadlines_) {
      hashes.push_back(&part);
    }
  }
  TRY(add_field_deadlines(hashes));
  for (auto& [key, part] : parts) {
    if (part.items.empty()) {
      continue;  // all fields have expired meanwhile
    }
    TRY(pass_on(*key, std::move(part)));
  }
  return {};
}

// The cursor of a stream is the first ID.
void RedisSource::ask_value(const Key& key) {
  const std::string_view command = known(key.type)->command;
  const std::string count = std::to_string(page_items);
  if (key.type == "string" || key.type == rdb::json_type_name) {
    ask({command, key.name});
  } else if (key.type == "list") {
    ask({command, key.name, "0", std::to_string(page_items - 1)});
  } else if (key.type == "stream") {
    ask({command, key.name, key.cursor, "+", "COUNT", count});
  } else {
    ask({command, key.name, key.cursor, "COUNT", count});
  }
}

RedisResult<RedisReply> RedisSource::answer_about(const Key& key) {
  auto reply = answer();
  if (!reply || !reply->is_error()) {
    return reply;
  }
  if (reply->is_error("WRONGTYPE")) {
    left_out_.note("key that changed its type meanwhile", key.name);
  } else if (!has_moved(*reply, key.name)) {
    return std::unexpected("\"" + key.name + "\": " + reply->text);
  }
  return RedisReply{};
}

RedisResult<std::optional<RedisPart>> RedisSource::value_page(Key& key) {
  auto reply = TRY(answer_about(key));
  RedisPart part{.db = db_,
                 .key = key.name,
                 .type = known(key.type)->type,
                 .expires_at_ms = key.expires_at_ms};
  std::string next;
  if (reply.kind == RedisReply::Kind::text) {
    part.items.push_back(std::move(reply.text));
  } else if (key.type == "stream") {
    next = take_entries(reply, part.items);
  } else if (reply.kind == RedisReply::Kind::list) {
    const bool pages = key.type != "list";
    if (pages && reply.parts.size() != 2) {
      return std::unexpected("\"" + key.name + "\": this is not a page of a collection");
    }
    for (RedisReply& item : pages ? reply.parts[1].parts : reply.parts) {
      part.items.push_back(std::move(item.text));
    }
    if (pages) {
      next = reply.parts[0].text == "0" ? "" : reply.parts[0].text;
    } else if (part.items.size() == page_items) {
      return std::nullopt;  // `long_list` reads it
    }
  }
  key.cursor = std::move(next);
  if (part.items.empty()) {
    return std::nullopt;  // the key was deleted meanwhile, or this page is empty
  }
  return part;
}

// Servers before Redis 7.4 and Valkey 9 do not know the command; their fields do not expire.
RedisSource::Done RedisSource::add_field_deadlines(std::span<RedisPart*> hashes) {
  for (const RedisPart* hash : hashes) {
    const std::string count = std::to_string(hash->items.size() / 2);
    std::vector<std::string_view> words{"HPEXPIRETIME", hash->key, "FIELDS", count};
    for (std::size_t i = 0; i < hash->items.size(); i += 2) {
      words.push_back(hash->items[i]);
    }
    ask(words);
  }
  for (RedisPart* hash : hashes) {
    const auto reply = TRY(answer());
    if (reply.is_error("ERR unknown command")) {
      has_field_deadlines_ = false;
      continue;
    }
    if (reply.is_error("NOPERM")) {
      left_out_.note(
          "deadlines that the fields of a hash may have (the fields stay); the user needs the "
          "permission +hpexpiretime",
          hash->key);
      continue;
    }
    if (has_moved(reply, hash->key) || reply.parts.size() * 2 != hash->items.size()) {
      continue;
    }
    std::vector<std::string> items;
    for (std::size_t i = 0; i < reply.parts.size(); ++i) {
      const std::int64_t at = reply.parts[i].integer;
      constexpr std::int64_t is_gone = -2;
      if (at != is_gone) {
        items.push_back(std::move(hash->items[2 * i]));
        items.push_back(std::move(hash->items[2 * i + 1]));
        hash->field_deadlines.push_back(std::max<std::int64_t>(at, 0));
      }
    }
    hash->items = std::move(items);
    if (std::ranges::all_of(hash->field_deadlines, [](std::int64_t at) { return at == 0; })) {
      hash->field_deadlines.clear();
    }
  }
  return {};
}

RedisSource::Done RedisSource::pass_on(Key& key, RedisPart part) {
  part.first = !key.begun;
  key.begun = true;
  if (!options_.take(std::move(part))) {
    stopped_ = true;
    return std::unexpected("");
  }
  return {};
}

}  // namespace starling::migration
