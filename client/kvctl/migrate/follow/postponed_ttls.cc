#include "client/kvctl/migrate/follow/postponed_ttls.h"

#include <algorithm>
#include <optional>
#include <vector>

#include <starling/redis_reply.h>

#include "client/kvctl/migrate/follow/redis_batches.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/replication/ttl_arguments.h"
#include "common/try.h"

namespace starling::cli {
namespace {

// Deadlines before the year 2286 move to the years 3776 to 4093, which fields can still have.
constexpr std::int64_t postponable_ms = 10'000'000'000'000;
constexpr std::int64_t postponement_ms = 57'000'000'000'000;

// Deadlines of fields are all postponed, because HPEXPIREAT GT and LT compare them.
bool needs_postponement(std::int64_t at, bool is_of_field) {
  constexpr std::int64_t near_ms = std::int64_t{6} * 3600 * 1000;
  return at > 0 && at < (is_of_field ? postponable_ms : unix_ms() + near_ms);
}

std::optional<std::int64_t> real_deadline(const starling::RedisReply& reply) {
  const std::int64_t at = reply.number().value_or(0) - postponement_ms;
  return at > 0 && at < postponable_ms ? std::optional(at) : std::nullopt;
}

using KeysWithTtls = std::map<std::pair<std::uint8_t, std::string>, std::set<std::string>>;

Result<std::uint64_t> restore_deadlines(Client& client, const KeysWithTtls& keys) {
  std::vector<Command> queries;
  for (const auto& [name, fields] : keys) {
    for (const char* command : {"PEXPIRETIME", "TYPE"}) {
      queries.push_back(redis_args(CommandCode::redis_read, name.first, {command, name.second}));
    }
  }
  const auto of_keys = TRY(run_in_batches(client, std::exchange(queries, {})));
  std::vector<Command> writes;
  std::uint64_t expired = 0;
  auto reply = of_keys.begin();
  for (const auto& [name, fields] : keys) {
    const auto& [db, key] = name;
    if (const auto at = real_deadline(*reply++)) {
      expired += *at <= unix_ms() ? 1 : 0;
      writes.push_back(redis_args(CommandCode::redis, db, {"PEXPIREAT", key, std::to_string(*at)}));
    }
    if ((reply++)->text() != "hash") {
      continue;
    }
    for (const std::string& field : fields) {
      queries.push_back(
          redis_args(CommandCode::redis_read, db, {"HPEXPIRETIME", key, "FIELDS", "1", field}));
    }
  }
  const auto of_fields = TRY(run_in_batches(client, queries));
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const auto times = of_fields[i].list();
    if (const auto at = times.empty() ? std::nullopt : real_deadline(times.front())) {
      const migration::Args& asked = queries[i].args;
      writes.push_back(
          redis_args(CommandCode::redis, queries[i].db,
                     {"HPEXPIREAT", asked[1], std::to_string(*at), "FIELDS", "1", asked[4]}));
    }
  }
  TRY(run_in_batches(client, writes));
  return Result<std::uint64_t>(expired);
}

}  // namespace

void PostponedTtls::postpone(std::uint8_t db, migration::RedisPart& part) {
  if (part.expires_at_ms && needs_postponement(*part.expires_at_ms, false)) {
    *part.expires_at_ms += postponement_ms;
    keys_.try_emplace({db, part.key});
  }
  for (std::size_t i = 0; i < part.field_deadlines.size(); ++i) {
    if (needs_postponement(part.field_deadlines[i], true)) {
      part.field_deadlines[i] += postponement_ms;
      keys_[{db, part.key}].insert(part.items[2 * i]);
    }
  }
}

void PostponedTtls::postpone(std::uint8_t db, migration::Args& args) {
  if (args.size() == 2 && (args.front() == "DEL" || args.front() == "UNLINK")) {
    keys_.erase({db, args[1]});  // most keys of the file have expired at the source
  }
  const migration::DeadlineWords found = migration::deadline_words(args);
  if (!found.deadline) {
    return;
  }
  if (args.front() == "PEXPIREAT") {
    args.resize(3);  // GT or LT was met at the source, but may not be with a postponed deadline
  }
  const std::int64_t at = migration::integer_in(args[*found.deadline]);
  if (needs_postponement(at, !found.fields.empty())) {
    args[*found.deadline] = std::to_string(at + postponement_ms);
    std::set<std::string>& fields = keys_[{db, args[1]}];
    for (const std::size_t i : found.fields) {
      fields.insert(args[i]);
    }
  }
}

void PostponedTtls::copy(std::uint8_t db, const std::string& key, std::uint8_t to_db,
                         const std::string& to_key) {
  if (const auto found = keys_.find({db, key}); found != keys_.end()) {
    keys_[{to_db, to_key}] = found->second;
  }
}

Result<std::uint64_t> PostponedTtls::restore(Client& client) {
  std::uint64_t expired = 0;
  while (!keys_.empty()) {
    constexpr std::size_t max_keys = 1000;
    KeysWithTtls keys;
    while (!keys_.empty() && keys.size() < max_keys) {
      keys.insert(keys_.extract(keys_.begin()));
    }
    const auto restored = TRY(restore_deadlines(client, keys));
    expired += restored;
  }
  return expired;
}

}  // namespace starling::cli
