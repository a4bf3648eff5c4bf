// Commands on keys of any type: existence, type, deadline, scan, flush.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/text/glob.h"
#include "crdt/deadline.h"
#include "server/replica/objects/flush.h"
#include "server/replica/objects/keyspace.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/values/each_key.h"
#include "server/resp/values/element_scan.h"
#include "server/resp/values/expire_time.h"
#include "server/resp/values/internal_texts.h"
#include "server/resp/values/redis_type.h"

namespace starling::resp {
namespace {

using replica::Object;

Object key_at(const Call& call, std::size_t place) {
  return call.object(call[place], Object::Fields::named);
}

// ---------------------------------------------------------------- existence

void del(Call& call) {
  std::int64_t deleted = 0;
  for (std::size_t i = 1; i < call.size(); ++i) {
    Object object = key_at(call, i);
    deleted += object.exists() ? 1 : 0;
    call.erase(object);
  }
  call.reply.integer(deleted);
}

// EXISTS and TOUCH. They do the same, because there is no time of last access.
void exists(Call& call) {
  std::int64_t found = 0;
  for (std::size_t i = 1; i < call.size(); ++i) {
    found += key_at(call, i).exists() ? 1 : 0;
  }
  call.reply.integer(found);
}

void type(Call& call) { call.reply.simple(redis_type(key_at(call, 1).type())); }

// ---------------------------------------------------------------- deadlines

struct ExpireCondition {
  bool none = false;     // NX: only if there is no deadline
  bool some = false;     // XX: only if there is one
  bool greater = false;  // GT: only if the new one is later; no deadline counts as the latest
  bool less = false;     // LT: only if the new one is earlier
};

std::optional<ExpireCondition> expire_condition(const Call& call) {
  ExpireCondition condition;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (is_word(call[i], "NX")) {
      condition.none = true;
    } else if (is_word(call[i], "XX")) {
      condition.some = true;
    } else if (is_word(call[i], "GT")) {
      condition.greater = true;
    } else if (is_word(call[i], "LT")) {
      condition.less = true;
    } else {
      call.reply.error("ERR Unsupported option " + std::string(call[i].substr(0, 128)));
      return std::nullopt;
    }
  }
  if (condition.none && (condition.some || condition.greater || condition.less)) {
    call.reply.error("ERR NX and XX, GT or LT options at the same time are not compatible");
    return std::nullopt;
  }
  if (condition.greater && condition.less) {
    call.reply.error("ERR GT and LT options at the same time are not compatible");
    return std::nullopt;
  }
  return condition;
}

void expire(Call& call, ExpireUnit unit) {
  const auto condition = expire_condition(call);
  if (!condition) {
    return;
  }
  const auto deadline = expire_time(call, 2, unit, false);
  if (!deadline) {
    return;
  }
  Object object = key_at(call, 1);
  const auto now = object.deadline();
  if (!object.exists() && *deadline <= call.tx->now_ms() && call.size() == 3) {
    call.erase(object);  // like DEL
  }
  if (!object.exists() || (condition->none && now) || (condition->some && !now) ||
      (condition->greater && (!now || *deadline <= *now)) ||
      (condition->less && now && *deadline >= *now)) {
    call.reply.integer(0);
    return;
  }
  if (*deadline <= call.tx->now_ms()) {
    call.erase(object);
  } else {
    object.expire_at(*deadline);
    call.notify(object, EventClass::generic, "expire");
  }
  call.reply.integer(1);
}

void expire_in_seconds(Call& call) { expire(call, {.seconds = true, .from_now = true}); }
void expire_in_ms(Call& call) { expire(call, {.seconds = false, .from_now = true}); }
void expire_at_second(Call& call) { expire(call, {.seconds = true, .from_now = false}); }
void expire_at_ms(Call& call) { expire(call, {.seconds = false, .from_now = false}); }

void reply_ttl(Call& call, ExpireUnit unit) {
  const Object object = key_at(call, 1);
  if (!object.exists()) {
    call.reply.integer(-2);
    return;
  }
  const auto deadline = object.deadline();
  if (!deadline) {
    call.reply.integer(-1);
    return;
  }
  const std::int64_t time = unit.from_now
                                ? std::max<std::int64_t>(*deadline - call.tx->now_ms(), 0)
                                : replica::to_wall(*deadline, call.tx->memtable().offsets());
  call.reply.integer(unit.seconds ? (time + 500) / 1000 : time);
}

void ttl(Call& call) { reply_ttl(call, {.seconds = true, .from_now = true}); }
void pttl(Call& call) { reply_ttl(call, {.seconds = false, .from_now = true}); }
void expiretime(Call& call) { reply_ttl(call, {.seconds = true, .from_now = false}); }
void pexpiretime(Call& call) { reply_ttl(call, {.seconds = false, .from_now = false}); }

// Writes "no deadline" as a deadline, so that it wins over a concurrent EXPIRE.
void persist(Call& call) {
  Object object = key_at(call, 1);
  const bool had = object.deadline().has_value();
  if (had) {
    object.expire_at(never_expires);
    call.notify(object, EventClass::generic, "persist");
  }
  call.reply.integer(had ? 1 : 0);
}

// ---------------------------------------------------------------- scans

void scan(Call& call) {
  const auto cursor = scan_cursor(call, 1);
  if (!cursor) {
    return;
  }
  std::int64_t count = 10;
  std::optional<Glob> pattern;
  std::optional<std::string> wanted;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    if (is_word(call[i], "COUNT") && i + 1 < call.size()) {
      const auto number = call.integer(i + 1);
      if (!number) {
        return;
      }
      if (*number < 1) {
        call.syntax_error();
        return;
      }
      count = *number;
    } else if (is_word(call[i], "MATCH") && i + 1 < call.size()) {
      if (!call.pattern_fits(call[i + 1])) {
        return;
      }
      pattern.emplace(call[i + 1]);
    } else if (is_word(call[i], "TYPE") && i + 1 < call.size()) {
      wanted = upper_case(call[i + 1]);
    } else {
      call.syntax_error();
      return;
    }
  }
  constexpr std::int64_t max = 100'000;  // about a second, in which no other client is served
  replica::KeyPage page =
      replica::scan(*call.tx, call.db, *cursor, static_cast<std::size_t>(std::min(count, max)));
  std::erase_if(page.keys, [&](const replica::ListedKey& key) {
    return (pattern && !pattern->matches(key.key)) ||
           (wanted && upper_case(redis_type(key.type)) != *wanted);
  });
  call.reply.array(2);
  call.reply.bulk(std::to_string(page.next));
  call.reply.array(page.keys.size());
  for (const replica::ListedKey& key : page.keys) {
    call.reply.bulk(key.key);
  }
}

void keys(Call& call) {
  if (!call.pattern_fits(call[1])) {
    return;
  }
  const Glob pattern(call[1]);
  std::vector<std::string> found;
  for_each_key(call, call.db, [&](std::string key) {
    if (pattern.matches(key) && call.tx->charge(key.size())) {
      found.push_back(std::move(key));
    }
  });
  call.reply.array(found.size());
  for (const std::string& key : found) {
    call.reply.bulk(key);
    call.tx->step(0);
  }
  const std::size_t count = found.size();
  call.tx->discard(std::move(found), count);
}

void dbsize(Call& call) { call.reply.integer(replica::patient_key_count(*call.tx, call.db)); }

void randomkey(Call& call) {
  const auto key =
      replica::random_key(*call.tx, call.db, [&] { return call.server.backend().random(); });
  key ? call.reply.bulk(key->key) : call.reply.nil();
}

// ---------------------------------------------------------------- flushing

// SYNC and ASYNC do the same: a flush is one kill, and the next checkpoint deletes the rows.
bool flush_option(const Call& call) {
  if (call.size() == 1 ||
      (call.size() == 2 && (is_word(call[1], "SYNC") || is_word(call[1], "ASYNC")))) {
    return true;
  }
  call.syntax_error();
  return false;
}

void flushdb(Call& call) {
  if (flush_option(call)) {
    replica::kill_database(*call.tx, call.db);
    call.session.audit("FLUSHDB " + std::to_string(call.db));
    call.reply.ok();
  }
}

void flushall(Call& call) {
  if (flush_option(call)) {
    flush_users_keys(*call.tx);
    call.session.audit("FLUSHALL");
    call.reply.ok();
  }
}

}  // namespace

CommandRows key_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"del", del, -2, write | on_data, key_range(1, -1, 1, "RM delete"),
     Group::generic, "1.0.0", ReplyShape::integer, "key [key ...]",
     "Deletes keys and returns their number", "O(N) for the given keys and the counters in them",
     "Deletes the values that this node has seen; a concurrent write survives."},
    {"unlink", del, -2, write | fast | on_data, key_range(1, -1, 1, "RM delete"),
     Group::generic, "4.0.0", ReplyShape::integer, "key [key ...]",
     "Deletes keys and returns their number", "O(N) for the given keys and the counters in them",
     "Deletes the values that this node has seen; a concurrent write survives."},
    {"exists", exists, -2, readonly | fast | on_data | no_touch, key_range(1, -1, 1, "RO"),
     Group::generic, "1.0.0", ReplyShape::integer, "key [key ...]",
     "The number of these keys that exist", "O(N) for the given keys"},
    {"type", type, 2, readonly | fast | on_data | no_touch, one_key("RO"),
     Group::generic, "1.0.0", ReplyShape::status, "key",
     "The type of a key", "O(1)"},
    {"keys", keys, 2, readonly | on_data | acl_dangerous, no_keys,
     Group::generic, "1.0.0", ReplyShape::set, "pattern",
     "All keys that match a pattern", "O(N) for all keys of all databases"},
    {"scan", scan, -2, readonly | on_data, no_keys,
     Group::generic, "2.8.0", ReplyShape::scan, "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     "The keys of a database, in portions", "O(COUNT)"},
    {"randomkey", randomkey, 1, readonly | on_data, no_keys,
     Group::generic, "1.0.0", ReplyShape::random, "",
     "A random key", "O(1)"},
    {"touch", exists, -2, readonly | fast | on_data | always_touch, key_range(1, -1, 1, "RO"),
     Group::generic, "3.2.1", ReplyShape::integer, "key [key ...]",
     "Counts the keys that exist", "O(N) for the given keys"},
    {"expire", expire_in_seconds, -3, write | fast | on_data, one_key("RW update"),
     Group::generic, "1.0.0", ReplyShape::integer, "key seconds [NX|XX|GT|LT]",
     "Sets the time to live of a key in seconds", "O(1)", "The later expiry holds."},
    {"pexpire", expire_in_ms, -3, write | fast | on_data, one_key("RW update"),
     Group::generic, "2.6.0", ReplyShape::integer, "key milliseconds [NX|XX|GT|LT]",
     "Sets the time to live of a key in milliseconds", "O(1)", "The later expiry holds."},
    {"expireat", expire_at_second, -3, write | fast | on_data, one_key("RW update"),
     Group::generic, "1.2.0", ReplyShape::integer, "key unix-seconds [NX|XX|GT|LT]",
     "Sets the expiry time of a key as a Unix time in seconds", "O(1)", "The later expiry holds."},
    {"pexpireat", expire_at_ms, -3, write | fast | on_data, one_key("RW update"),
     Group::generic, "2.6.0", ReplyShape::integer, "key unix-milliseconds [NX|XX|GT|LT]",
     "Sets the expiry time of a key as a Unix time in milliseconds", "O(1)",
     "The later expiry holds."},
    {"ttl", ttl, 2, readonly | fast | on_data | no_touch, one_key("RO access"),
     Group::generic, "1.0.0", ReplyShape::seconds_left, "key",
     "Seconds until a key expires", "O(1)"},
    {"pttl", pttl, 2, readonly | fast | on_data | no_touch, one_key("RO access"),
     Group::generic, "2.6.0", ReplyShape::milliseconds_left, "key",
     "Milliseconds until a key expires", "O(1)"},
    {"expiretime", expiretime, 2, readonly | fast | on_data | no_touch, one_key("RO access"),
     Group::generic, "7.0.0", ReplyShape::integer, "key",
     "The expiry time of a key as a Unix time in seconds", "O(1)"},
    {"pexpiretime", pexpiretime, 2, readonly | fast | on_data | no_touch, one_key("RO access"),
     Group::generic, "7.0.0", ReplyShape::integer, "key",
     "The expiry time of a key as a Unix time in milliseconds", "O(1)"},
    {"persist", persist, 2, write | fast | on_data, one_key("RW update"),
     Group::generic, "2.2.0", ReplyShape::integer, "key",
     "Removes the TTL of a key", "O(1)", "Wins over a concurrent EXPIRE."},
    {"dbsize", dbsize, 1, readonly | fast | on_data | acl_keyspace, no_keys,
     Group::server, "1.0.0", ReplyShape::integer, "",
     "The number of keys in the database", "O(1)", "Counts the writes that this node has seen."},
    {"flushdb", flushdb, -1, write | on_data | flushes_db | acl_dangerous | acl_keyspace, no_keys,
     Group::server, "1.0.0", ReplyShape::ok, "[ASYNC|SYNC]",
     "Deletes every key of the database", "O(N) for all keys, whose counters are reset by name",
     "Deletes the keys that this node has seen; concurrent writes survive."},
    {"flushall", flushall, -1, write | on_data | flushes_all | acl_dangerous | acl_keyspace,
     no_keys,
     Group::server, "1.0.0", ReplyShape::ok, "[ASYNC|SYNC]",
     "Deletes every key of all databases", "O(N) for all keys, whose counters are reset by name",
     "Deletes the keys that this node has seen; concurrent writes survive."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
