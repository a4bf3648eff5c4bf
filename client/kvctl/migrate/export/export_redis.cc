#include "client/kvctl/migrate/export/export_redis.h"

#include <chrono>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/export/export_pages.h"
#include "client/kvctl/migrate/export/exported_ids.h"
#include "client/kvctl/migrate/export/redis_target.h"
#include "client/kvctl/migrate/import/text/ndjson.h"
#include "client/kvctl/migrate/load/function_libraries.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/redis_source.h"
#include "common/try.h"

namespace starling::cli {
namespace {

// Asks the node for the consumer groups of streams, through its port for Redis clients.
class StreamStates {
 public:
  explicit StreamStates(Shards& shards) : shards_(shards) {}

  migration::RedisResult<std::vector<std::vector<std::string>>> of(std::uint8_t db,
                                                                   const std::string& key) {
    if (const std::size_t owner = owner_index(shards_, key); !node_redis_ || owner != shard_) {
      auto opened = open_node_redis(shards_[owner].session);
      if (!opened) {
        return std::unexpected(opened.error().what);
      }
      node_redis_.emplace(std::move(*opened));
      shard_ = owner;
    }
    TRY(node_redis_->call({"SELECT", std::to_string(db)}));
    std::vector<std::vector<std::string>> commands;
    migration::RedisSource source(*node_redis_, {.wants_db = {},
                                                 .pattern = {},
                                                 .now_ms = unix_ms,
                                                 .take =
                                                     [&](migration::RedisPart part) {
                                                       commands = std::move(part.commands);
                                                       return true;
                                                     },
                                                 .page_done = {},
                                                 .key_done = {}});
    TRY(source.read_state_of_stream(key));
    refusals_.add(source.left_out());
    // Only a group adds a command behind XSETID.
    if (const auto used = use_exported_ids(*node_redis_, key, commands);
        !used && commands.size() > 1) {
      refusals_.note(
          "the delivery of stream entries that arrived late or share an ID, which needs kvd 0.4.0 "
          "and the permission +crdt.copyids: " +
              used.error().message,
          key);
    }
    return commands;
  }

  // The parts of streams that the node has not shown to this user.
  [[nodiscard]] const migration::LeftOut& refusals() const { return refusals_; }

 private:
  Shards& shards_;
  std::size_t shard_ = 0;  // of the connection
  std::optional<migration::RedisConnection> node_redis_;
  migration::LeftOut refusals_;
};

migration::RedisResult<void> export_libraries(Session& session, RedisTarget& target) {
  auto node_redis = open_node_redis(session);
  const auto libraries =
      node_redis ? ask_libraries(*node_redis) : std::unexpected(node_redis.error().what);
  if (!libraries) {
    target.leave_out("function libraries that the node may have: " + libraries.error().message);
    return {};
  }
  for (const std::string& code : *libraries) {
    TRY(target.load_library(code));
  }
  return {};
}

// An export deletes no other keys, so those that were deleted here stay in the target.
void warn_of_present_keys(RedisTarget& target, const Globals& globals) {
  if (const auto keys = target.count_present_keys(); keys && *keys > 0) {
    print_note(globals, "export",
               fmt::format("warning: the Redis has {} keys already, and keeps those that were "
                           "deleted here; for an exact copy, run FLUSHALL there and export again",
                           *keys));
  }
}

}  // namespace

int export_to_redis(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto server = redis_server(call, "--to-redis");
  if (!server) {
    return fail(globals, server.error());
  }
  const auto broken = [&](const migration::RedisError& error) {
    return fail(
        globals,
        redis_failure("export", *server, error,
                      "run the same command again: it overwrites the keys that it has written"));
  };
  auto target = RedisTarget::open(*server, redis_timeout);
  if (!target) {
    return broken(target.error());
  }
  auto shards = all_shards(session);
  if (!shards) {
    return fail(globals, session, "export", shards.error());
  }
  // At a node of this cluster, the export would delete each stream before it has read the groups.
  for (Shard& shard : *shards) {
    if (is_member(target->connection(), shard.session)) {
      return fail(globals, import_failure(fmt::format("export: {} is a node of this cluster itself",
                                                      server->url.address()),
                                          "name the address of the Redis"));
    }
  }
  warn_of_present_keys(*target, globals);
  warn_of_missing_data(*shards);
  ExportPages pages(*shards);
  StreamStates streams(*shards);
  target->set_stream_state(
      [&](std::uint8_t db, const std::string& key) { return streams.of(db, key); });
  Progress progress(0, Progress::Unit::keys);
  do {
    const std::int64_t asked_at_ms = unix_ms();
    const auto page = pages.next(asked_at_ms);
    if (!page) {
      progress.clear();
      return fail(globals, pages.session(), "export", page.error());
    }
    // Wait for the page before only now: the Redis applied it while we read the next one.
    auto written = target->settle();
    for (const std::string& line : *page) {
      if (!written) {
        break;
      }
      if (const auto parsed = parse_ndjson(line, 0)) {
        written = target->write(*parsed, asked_at_ms);
      } else {
        target->leave_out(parsed.error().message);
      }
    }
    if (!written) {
      progress.clear();
      return broken(written.error());
    }
    progress.show(target->keys(), target->keys());
  } while (pages.has_more());
  auto settled = target->finish();
  for (Shard& shard : *shards) {
    settled = settled ? export_libraries(shard.session, *target) : settled;
  }
  progress.clear();
  if (!settled) {
    return broken(settled.error());
  }
  migration::LeftOut left_out = target->left_out();
  left_out.add(streams.refusals());
  return report(globals, {.done = "exported", .keys = target->keys(), .left_out = left_out});
}

}  // namespace starling::cli
