#include "client/kvctl/migrate/follow/key_sample.h"

#include <fmt/format.h>

#include "client/kvctl/redis/redis_source.h"

namespace starling::cli {

void KeySample::take(migration::RedisConnection& redis, const Selection& selection) {
  keys_.clear();
  const auto facts = migration::ask_facts(redis);
  if (!facts) {
    return;
  }
  for (const auto& [db, count] : facts->dbs) {
    if (!selection.wants(db) || !selection.target(db) ||
        !redis.call({"SELECT", std::to_string(db)})) {
      continue;
    }
    const std::string pattern = selection.pattern().empty() ? "*" : selection.pattern();
    const auto page = redis.call({"SCAN", "0", "MATCH", pattern, "COUNT", "1000"});
    if (!page || page->parts.size() != 2) {
      continue;
    }
    constexpr std::size_t max_keys = 100;  // of each database
    for (std::size_t i = 0; i < page->parts[1].parts.size() && i < max_keys; ++i) {
      if (const std::string& key = page->parts[1].parts[i].text; selection.has_slot_of(key)) {
        keys_.push_back({db, key});
      }
    }
  }
}

migration::LeftOut KeySample::missing(migration::RedisConnection& redis, const Selection& selection,
                                      Client& node) const {
  migration::LeftOut missing;
  for (const Key& key : keys_) {
    const auto is_here = node.call<bool>(
        {.code = CommandCode::exists, .db = *selection.target(key.db), .key = key.name});
    if (!is_here || *is_here || !redis.call({"SELECT", std::to_string(key.db)})) {
      continue;
    }
    const auto is_there = redis.call({"EXISTS", key.name});
    if (is_there && is_there->integer == 1) {
      missing.note(
          fmt::format("key that is not here, of {} that were looked at; --fresh copies all "
                      "keys again",
                      keys_.size()),
          key.name);
    }
  }
  return missing;
}

}  // namespace starling::cli
