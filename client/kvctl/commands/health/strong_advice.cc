#include "client/kvctl/commands/health/strong_advice.h"

#include <algorithm>
#include <array>
#include <map>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "common/try.h"

namespace starling::cli {
namespace {

struct LibraryKeys {
  std::string_view library;
  std::string_view beginning;       // of a key that only this library writes
  bool needs_database;              // its keys have no common prefix
  std::string_view fixed_key = {};  // that it always has; a sample may miss its other keys
};

constexpr std::array known_libraries{
    LibraryKeys{"BullMQ or Bull", "bull:", false},
    LibraryKeys{"BullMQ or Bull", "{bull}:", false},
    LibraryKeys{"bee-queue", "bq:", false},
    LibraryKeys{"RQ", "rq:", false, "rq:queues"},
    LibraryKeys{"Sidekiq", "stat:processed", true, "stat:processed"},
    LibraryKeys{"Sidekiq", "queue:default", true, "queue:default"},
    LibraryKeys{"Celery", "_kombu.binding.", true, "_kombu.binding.celery"},
    LibraryKeys{"Celery", "celery-task", true},
    LibraryKeys{"Resque", "resque:", false, "resque:queues"},
    LibraryKeys{"Asynq", "asynq:", false, "asynq:queues"},
    LibraryKeys{"Dramatiq", "dramatiq:", false},
    LibraryKeys{"a lock library", "lock:", false},
    LibraryKeys{"a lock library", "locks:", false},
    LibraryKeys{"Redlock", "redlock:", false},
};

bool is_covered(const StatusView& status, const StrongRule& wanted) {
  return status.strong && std::ranges::any_of(status.strong->rules, [&](const StrongRule& rule) {
           return (!rule.db || rule.db == wanted.db) && wanted.prefix.starts_with(rule.prefix);
         });
}

void advise_on_key(std::uint8_t db, std::string_view key, const StatusView& status,
                   std::vector<StrongAdvice>& advice) {
  for (const LibraryKeys& known : known_libraries) {
    if (!key.starts_with(known.beginning)) {
      continue;
    }
    const std::string prefix(known.needs_database ? "" : known.beginning);
    const StrongRule rule{known.needs_database ? std::optional(db) : std::nullopt, prefix};
    const auto is_same = [&](const StrongAdvice& given) {
      return given.rule.db == rule.db && given.rule.prefix == rule.prefix;
    };
    if (!is_covered(status, {db, known.needs_database ? "" : std::string(key)}) &&
        std::ranges::none_of(advice, is_same)) {
      advice.push_back(
          {fmt::format("database {} has keys of {}; with clients at several nodes, "
                       "jobs may be lost or run twice, and a lock may have two holders",
                       db, known.library),
           rule});
    }
  }
}

// The numbers in the lines such as "db0:keys=1,…".
std::vector<std::uint8_t> databases_in(std::string_view info) {
  std::vector<std::uint8_t> databases;
  while (info.contains("\ndb")) {
    info.remove_prefix(info.find("\ndb") + 3);
    if (const auto db = parse_count(info.substr(0, info.find(':')))) {
      databases.push_back(static_cast<std::uint8_t>(*db));
    }
  }
  return databases;
}

migration::RedisResult<std::vector<std::string>> sample_keys(migration::RedisConnection& redis,
                                                             std::uint8_t db,
                                                             const StatusView& status) {
  constexpr int max_pages = 20;
  std::vector<std::string> keys;
  TRY(redis.call({"SELECT", std::to_string(db)}));
  std::string cursor = "0";
  for (int page = 0; page == 0 || (page < max_pages && cursor != "0"); ++page) {
    const auto reply = redis.call({"SCAN", cursor, "COUNT", "1000"});
    if (!reply || reply->parts.size() != 2) {
      return reply ? migration::RedisResult<std::vector<std::string>>(keys)
                   : std::unexpected(reply.error());
    }
    cursor = reply->parts[0].text;
    for (const migration::RedisReply& key : reply->parts[1].parts) {
      keys.push_back(key.text);
    }
  }
  for (const LibraryKeys& known : known_libraries) {
    const std::string key(known.fixed_key);
    if (cursor != "0" && !key.empty() && !is_covered(status, {db, key})) {
      if (const auto type = redis.call({"TYPE", key}); type && type->text != "none") {
        keys.push_back(key);
      }
    }
  }
  return keys;
}

}  // namespace

migration::RedisResult<std::vector<StrongAdvice>> advice_from_keys(
    migration::RedisConnection& redis, const StatusView& status) {
  const auto info = TRY(redis.call({"INFO", "keyspace"}));
  std::vector<StrongAdvice> advice;
  for (const std::uint8_t db : databases_in(info.text)) {
    const auto keys = TRY(sample_keys(redis, db, status));
    for (const std::string& key : keys) {
      advise_on_key(db, key, status, advice);
    }
  }
  return advice;
}

std::vector<StrongAdvice> advice_from_conflicts(std::string_view json, const StatusView& status) {
  constexpr std::size_t frequent = 20;
  const auto document = nlohmann::json::parse(json, nullptr, false);
  if (!document.is_object()) {
    return {};
  }
  std::map<std::pair<std::uint8_t, std::string>, std::size_t> counts;
  for (const auto& line : document.value("conflicts", nlohmann::json::array())) {
    if (!line.is_object() || !line.value("key", nlohmann::json()).is_string() ||
        !line.value("db", nlohmann::json()).is_number_unsigned()) {
      continue;
    }
    const auto key = line["key"].get<std::string>();
    const auto db = line["db"].get<std::uint8_t>();
    if (db != UINT8_MAX && !key.empty() && !is_covered(status, {db, key})) {
      ++counts[{db, key.contains(':') ? key.substr(0, key.find(':') + 1) : key}];
    }
  }
  std::vector<StrongAdvice> advice;
  for (const auto& [scope, count] : counts) {
    if (count >= frequent) {
      advice.push_back({fmt::format("{} writes of keys that begin with {} lost to concurrent ones "
                                    "(`kvctl conflicts`); strong keys lose none",
                                    count, scope.second),
                        {scope.first, scope.second}});
    }
  }
  return advice;
}

}  // namespace starling::cli
