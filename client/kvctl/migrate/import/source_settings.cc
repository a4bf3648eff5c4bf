#include "client/kvctl/migrate/import/source_settings.h"

#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/redis_source.h"
#include "common/error.h"

namespace starling::cli {
namespace {

using migration::ask_info;
using migration::RedisConnection;
using SourceSetting = Expected<std::string>;

SourceSetting source_config(RedisConnection& redis, std::string_view name) {
  const auto reply = redis.call({"CONFIG", "GET", name});
  if (!reply || reply->parts.size() != 2) {
    return errors::unavailable(reply ? "CONFIG GET does not list it" : reply.error().message);
  }
  return reply->parts[1].text;
}

SourceSetting source_users(RedisConnection& redis) {
  const auto reply = redis.call({"ACL", "USERS"});
  if (!reply) {
    return errors::unavailable(reply.error().message);
  }
  std::vector<std::string_view> names;
  names.reserve(reply->parts.size());
  for (const migration::RedisReply& name : reply->parts) {
    names.push_back(name.text);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

// Hosted services refuse CONFIG, but not INFO.
SourceSetting source_eviction_policy(RedisConnection& redis) {
  const std::string policy = ask_info(redis, "memory", "maxmemory_policy");
  return policy.empty() ? source_config(redis, "maxmemory-policy") : policy;
}

// The advice is given unless the value is the one that a new node has.
void report_setting(std::string_view name, const SourceSetting& value, std::string_view initial,
                    std::string_view advice) {
  const std::string shown = !value           ? "unknown (" + value.error().message + ")"
                            : value->empty() ? "off"
                                             : *value;
  print_import_note(fmt::format("{} of the source: {}{}", name, shown,
                                shown == initial ? "" : fmt::format("; {}", advice)));
}

bool is_dragonfly(RedisConnection& redis) {
  return !ask_info(redis, "server", "dragonfly_version").empty();
}

}  // namespace

void report_source_settings(RedisConnection& redis) {
  report_setting(
      "users", source_users(redis), "",
      "users and passwords are not copied: give the output of ACL LIST to kvd --acl-file");
  report_setting("maxmemory-policy", source_eviction_policy(redis), "noeviction",
                 "it is not copied: start each kvd with --max-data and --maxmemory-policy");
  report_setting("notify-keyspace-events", source_config(redis, "notify-keyspace-events"), "off",
                 "it is not copied: start each kvd with --notify-keyspace-events");
}

void warn_of_member_ttls(RedisConnection& redis) {
  if (is_dragonfly(redis) || !ask_info(redis, "keydb", "mvcc_depth").empty()) {
    print_import_note(
        "warning: set members and hash fields of Dragonfly and KeyDB may lose their own TTLs; keys "
        "keep theirs");
  }
}

std::optional<Failure> refusal_to_follow(RedisConnection& redis) {
  if (is_dragonfly(redis)) {
    return import_failure(
        "import: Dragonfly cannot be followed: it has its own replication protocol",
        "stop its writers, and import without --follow");
  }
  if (ask_info(redis, "replication", "role") == "active-replica" &&
      source_config(redis, "multi-master-no-forward").value_or("") == "yes") {
    return import_failure("import: this KeyDB does not pass on the writes of its other masters",
                          "run `CONFIG SET multi-master-no-forward no` there first");
  }
  return std::nullopt;
}

}  // namespace starling::cli
