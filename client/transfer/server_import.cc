#include "client/transfer/server_import.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/cli/output.h"
#include "client/cli/status_view.h"
#include "client/cli/terminal.h"
#include "client/migration/live_source.h"
#include "client/migration/replica.h"
#include "client/transfer/follow/follow.h"
#include "client/transfer/follow/follow_notes.h"
#include "client/transfer/function_libraries.h"
#include "client/transfer/import_journal.h"
#include "client/transfer/import_messages.h"
#include "client/transfer/import_options.h"
#include "client/transfer/key_loader.h"

namespace starling::cli {
namespace {

using migration::LeftOut;
using migration::RedisConnection;
using migration::RedisPart;
using migration::ScanPosition;
using namespace std::chrono_literals;

// Tries again for some time, unless the server refuses the login or speaks another protocol.
std::expected<RedisConnection, std::string> open_patiently(const migration::RedisServer& server,
                                                           std::chrono::milliseconds retry_for) {
  const auto end = std::chrono::steady_clock::now() + retry_for;
  for (bool is_first = true;; is_first = false) {
    auto redis = RedisConnection::open(server, redis_patience);
    if (redis || migration::is_about_access(redis.error()) ||
        std::chrono::steady_clock::now() + 200ms > end) {
      return redis;
    }
    if (is_first) {
      tell_of_import(fmt::format("no connection to {} yet ({}); trying again", server.url.address(),
                                 redis.error()));
    }
    std::this_thread::sleep_for(200ms);
  }
}

// The ids of the streams of changes of a server, or of all masters of its cluster.
std::expected<std::vector<std::string>, std::string> streams_of(
    RedisConnection& redis, std::optional<migration::RedisCluster>& cluster) {
  std::vector<std::string> masters{""};
  if (cluster) {
    const auto map = cluster->map();
    if (!map) {
      return std::unexpected(map.error());
    }
    masters = map->masters();
  }
  std::vector<std::string> streams;
  for (const std::string& master : masters) {
    const auto node = cluster ? cluster->node(master) : &redis;
    const auto ids = node ? migration::ask_streams(**node) : std::unexpected(node.error());
    if (!ids) {
      return std::unexpected(ids.error());
    }
    streams.insert(streams.end(), ids->begin(), ids->end());
  }
  return streams;
}

// A Sentinel has no keys. A node of the cluster itself would delete each key that it reads in
// pages.
std::optional<Failure> unfit_source(Session& session, RedisConnection& redis,
                                    const std::string& address) {
  const auto info = redis.call({"INFO", "server"});
  const std::string_view text = info ? std::string_view(info->text) : "";
  if (text.contains("_mode:sentinel")) {
    return import_failure(fmt::format("import: {} is a Sentinel, which has no keys", address),
                          "name the master; SENTINEL MASTERS there tells its address");
  }
  if (!text.contains("\nstarling_version:")) {
    return std::nullopt;
  }
  // The run id of a node begins with its id, and the status has the ids of all members.
  const auto facts = migration::ask_facts(redis);
  const auto node = std::strtoull((facts ? facts->run_id : "").substr(0, 16).c_str(), nullptr, 16);
  const StatusView view = status_of_node(session);
  const auto is_source = [&](const MemberView& member) {
    return member.node == std::to_string(node);
  };
  if (view.node == std::to_string(node) || std::ranges::any_of(view.members, is_source)) {
    return import_failure(fmt::format("import: {} is a node of this cluster itself", address),
                          "name the port of the Redis, which is 6379 by default");
  }
  return std::nullopt;
}

}  // namespace

int import_from_redis(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  auto options = import_options(call);
  const auto server = redis_server(call, "--from-redis");
  if (!options || !server) {
    return fail(globals, options ? server.error() : options.error());
  }
  if (server->url.db && !call.option("--db").contains(':')) {
    const std::uint32_t db = *server->url.db;
    if (!Selection().target(db)) {
      return fail(globals, import_usage(fmt::format("import: Redis clients have no database {} "
                                                    "here; choose another one: --db {}:0",
                                                    db, db)));
    }
    options->selection = Selection(call.option("--keys"), {{db, static_cast<std::uint8_t>(db)}});
  }
  const auto unreachable = [&](const std::string& error) {
    std::string advice = "run the same command again: the keys that are loaded already do no harm";
    advice += call.has("--follow") ? "" : "; with --journal it goes on where it stood";
    return fail(globals, redis_failure("import", *server, error, std::move(advice)));
  };
  auto redis = open_patiently(*server, call.has("--retry-for") ? options->loader.retry_for : 0ms);
  if (!redis) {
    return unreachable(redis.error());
  }
  if (const auto failure = unfit_source(session, *redis, server->url.address())) {
    return fail(globals, *failure);
  }
  auto cluster = migration::RedisCluster::find(*redis, *server, redis_patience);
  if (!cluster) {
    return unreachable(cluster.error());
  }
  if (call.has("--follow")) {
    if (call.has("--ignore-ttl") || call.has("--dry-run") || call.has("--journal")) {
      return fail(globals, import_usage("import: --ignore-ttl, --dry-run and --journal do not go "
                                        "with --follow"));
    }
    return follow_redis(session, call, *options, *server, *cluster);
  }
  const Selection& selection = options->selection;
  const auto wants_db = [&](std::uint32_t db) { return selection.wants(db); };
  const auto keys_there = [&] {
    return migration::count_keys(*server, *cluster, wants_db, redis_patience);
  };
  const auto expected_keys = keys_there();
  if (!expected_keys) {
    return unreachable(expected_keys.error());
  }
  const auto streams = streams_of(*redis, *cluster);
  if (!streams) {
    return unreachable(streams.error());
  }
  if (const auto failure = prepare_to_replace(session, *options, *streams)) {
    return fail(globals, *failure);
  }
  const auto map = *cluster ? (*cluster)->map() : migration::ClusterMap();
  ImportJournal journal(call.option("--journal"),
                        journal_setting(session, call, *options) + (map ? map->fingerprint : ""));
  if (!journal.good()) {
    return fail(globals, journal_failure(call));
  }
  FunctionLibraries libraries(session, selection, options->loader.is_dry);
  libraries.copy(*redis);
  KeyLoader loader(session, options->loader);
  Intake intake(selection, loader);
  const bool takes_all = selection.pattern().empty();
  Progress progress(takes_all ? *expected_keys : 0, Progress::Unit::keys);
  bool goes_on = false;
  migration::LiveSource source(
      *server, *cluster,
      {.source = {.wants_db = wants_db,
                  .pattern = selection.pattern(),
                  .now_ms = unix_ms,
                  .take =
                      [&](RedisPart part) {
                        progress.show(loader.keys(), loader.keys());
                        return intake.take(std::move(part));
                      },
                  .page_done =
                      [&](const ScanPosition& at) {
                        loader.when_loaded([&journal, &loader, at] {
                          journal.note_refused(loader.refused_keys());
                          journal.note(at);
                        });
                      },
                  .key_done = {}},
       .retry_for = options->loader.retry_for,
       .timeout = redis_patience,
       .begin =
           [&](const std::string& run_id) {
             ScanPosition from = journal.begin(run_id);
             if ((from.db > 0 || from.cursor != "0") && !std::exchange(goes_on, true)) {
               tell_of_journal();
             }
             return from;
           },
       .tell =
           [&](const std::string& what) {
             progress.clear();
             tell_of_import(what);
           }});
  const auto read = source.read();
  const auto failure = loader.finish();
  progress.clear();
  if (failure) {
    return fail(globals, *failure);
  }
  if (!read) {
    return unreachable(read.error());
  }
  journal.end();
  LeftOut left_out = source.left_out();
  left_out.add(libraries.left_out());
  left_out.add(intake.left_out());
  left_out.add(loader.left_out());
  if (goes_on && journal.refused_earlier() > 0) {
    left_out.note(refused_earlier, "", journal.refused_earlier());
  }
  migration::note_lost_master(*redis, left_out);
  const auto there = keys_there();
  const bool compares = there && takes_all && !goes_on;
  return report(globals, *options,
                {.done = options->loader.is_dry ? "would import" : "imported",
                 .keys = source.keys() - loader.refused_keys() - intake.left_out().count(),
                 .keys_there = compares ? std::optional(*there) : std::nullopt,
                 .left_out = std::move(left_out)});
}

}  // namespace starling::cli
