#include "client/kvctl/migrate/import/server_import.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/follow.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/import/source_settings.h"
#include "client/kvctl/migrate/load/function_libraries.h"
#include "client/kvctl/migrate/load/import_journal.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/live_source.h"
#include "client/kvctl/redis/replication/replica.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using migration::LeftOut;
using migration::RedisConnection;
using migration::RedisPart;
using migration::ScanPosition;
using namespace std::chrono_literals;

// Tries again for some time, unless the server refuses the login or speaks another protocol.
migration::RedisResult<RedisConnection> open_with_retries(const migration::RedisServer& server,
                                                          std::chrono::milliseconds retry_for) {
  const auto end = std::chrono::steady_clock::now() + retry_for;
  for (bool is_first = true;; is_first = false) {
    auto redis = RedisConnection::open(server, redis_timeout);
    if (redis || redis.error().is_about_access() ||
        std::chrono::steady_clock::now() + 200ms > end) {
      return redis;
    }
    if (is_first) {
      print_import_note(fmt::format("no connection to {} yet ({}); trying again",
                                    server.url.address(), redis.error().message));
    }
    std::this_thread::sleep_for(200ms);
  }
}

// The ids of the streams of changes of a server, or of all masters of its cluster.
migration::RedisResult<std::vector<std::string>> streams_of(
    RedisConnection& redis, std::optional<migration::RedisCluster>& cluster) {
  std::vector<std::string> masters{""};
  if (cluster) {
    const auto map = TRY(cluster->map());
    masters = map.masters();
  }
  std::vector<std::string> streams;
  for (const std::string& master : masters) {
    const auto node = TRY(cluster ? cluster->node(master) : &redis);
    const auto ids = TRY(migration::ask_streams(*node));
    streams.insert(streams.end(), ids.begin(), ids.end());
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
  if (is_member(redis, session)) {
    return import_failure(fmt::format("import: {} is a node of this cluster itself", address),
                          "name the port of the Redis, which is 6379 by default");
  }
  return std::nullopt;
}

// The keys of the database that the URL names go into the database of the same number.
std::optional<Failure> select_database_of_url(const Invocation& call,
                                              const migration::RedisServer& server,
                                              ImportOptions& options) {
  if (!server.url.db || call.option("--db").contains(':')) {
    return std::nullopt;
  }
  const std::uint32_t db = *server.url.db;
  if (!Selection().target(db)) {
    return import_usage(fmt::format(
        "import: Redis clients have no database {} here; choose another one: --db {}:0", db, db));
  }
  options.selection = Selection(call.option("--keys"), {{db, static_cast<std::uint8_t>(db)}});
  return std::nullopt;
}

Failure source_failure(const Invocation& call, const migration::RedisServer& server,
                       const migration::RedisError& error) {
  std::string advice = "run the same command again: the keys that are loaded already do no harm";
  advice += call.has("--follow") ? "" : "; with --journal it resumes where it stopped";
  return redis_failure("import", server, error, std::move(advice));
}

// Copies the keys of a server, or of its cluster, once.
class ServerImport {
 public:
  ServerImport(const Invocation& call, ImportOptions& options, const migration::RedisServer& server,
               RedisConnection& redis, std::optional<migration::RedisCluster>& cluster)
      : call_(call), options_(options), server_(server), redis_(redis), cluster_(cluster) {}

  std::expected<Summary, Failure> run() {
    const auto expected_keys = keys_there();
    if (!expected_keys) {
      return std::unexpected(source_failure(call_, server_, expected_keys.error()));
    }
    const auto streams = streams_of(redis_, cluster_);
    if (!streams) {
      return std::unexpected(source_failure(call_, server_, streams.error()));
    }
    if (const auto failure = prepare_to_replace(options_, *streams)) {
      return std::unexpected(*failure);
    }
    const auto map = cluster_ ? cluster_->map() : migration::ClusterMap();
    ImportJournal journal(call_.option("--journal"),
                          journal_setting(call_, options_) + (map ? map->fingerprint : ""));
    if (!journal.good()) {
      return std::unexpected(journal_failure(call_));
    }
    const std::string writes_before = writes_there();
    auto summary = copy(journal, *expected_keys);
    const std::string writes = summary && !options_.loader.is_dry ? writes_there() : "";
    if (!writes.empty() && writes != writes_before) {
      print_import_note(
          "warning: the source is in use. Writes during the copy may be missing, and so may "
          "elements that have moved between keys; --follow misses none");
    }
    return summary;
  }

 private:
  [[nodiscard]] std::function<bool(std::uint32_t)> wants_db() const {
    return [this](std::uint32_t db) { return options_.selection.wants(db); };
  }
  std::string writes_there() {
    return migration::ask_info(redis_, "persistence", "rdb_changes_since_last_save");
  }
  migration::RedisResult<std::uint64_t> keys_there() {
    return migration::count_keys(server_, cluster_, wants_db(), redis_timeout);
  }

  LeftOut copy_libraries() {
    const auto libraries = ask_libraries(redis_);
    if (libraries) {
      return load_libraries(options_, *libraries);
    }
    LeftOut left_out;
    left_out.note("function libraries of the source: " + libraries.error().message, "");
    return left_out;
  }

  std::expected<Summary, Failure> copy(ImportJournal& journal, std::uint64_t expected_keys) {
    const LeftOut of_libraries = copy_libraries();
    ClusterLoader loader(*options_.shards, options_.loader);
    Intake intake(options_.selection, loader);
    const bool takes_all = options_.selection.pattern().empty();
    Progress progress(takes_all ? expected_keys : 0, Progress::Unit::keys);
    migration::LiveSource source(server_, cluster_, reading(journal, loader, intake, progress));
    const auto read = source.read();
    const auto failure = loader.finish();
    progress.clear();
    if (failure || !read) {
      return std::unexpected(failure ? *failure : source_failure(call_, server_, read.error()));
    }
    journal.end();
    LeftOut left_out = source.left_out();
    left_out.add(of_libraries);
    left_out.add(intake.left_out());
    left_out.add(loader.left_out());
    if (resumes_ && journal.refused_earlier() > 0) {
      left_out.note_unwritten(refused_earlier, "", journal.refused_earlier());
    }
    migration::note_lost_master(redis_, left_out);
    const auto there = keys_there();
    const bool compares = there && takes_all && !resumes_;
    const std::uint64_t lost = loader.refused_keys() + intake.left_out().count();
    return Summary{.done = options_.loader.is_dry ? "would import" : "imported",
                   .keys = source.keys() - std::min(source.keys(), lost),
                   .keys_there = compares ? std::optional(*there) : std::nullopt,
                   .left_out = std::move(left_out)};
  }

  migration::LiveSource::Options reading(ImportJournal& journal, ClusterLoader& loader,
                                         Intake& intake, Progress& progress) {
    const auto take = [&](RedisPart part) {
      progress.show(loader.keys(), loader.keys());
      return intake.take(std::move(part));
    };
    const auto page_done = [&](const ScanPosition& at) {
      loader.when_loaded([&journal, &loader, at] {
        journal.note_refused(loader.refused_keys());
        journal.note(at);
      });
    };
    const auto begin = [&](const std::string& run_id) {
      ScanPosition from = journal.begin(run_id);
      if ((from.db > 0 || from.cursor != "0") && !std::exchange(resumes_, true)) {
        print_journal_note();
      }
      return from;
    };
    const auto notify = [&](const std::string& news) {
      progress.clear();
      print_import_note(news);
    };
    return {.source = {.wants_db = wants_db(),
                       .pattern = options_.selection.pattern(),
                       .now_ms = unix_ms,
                       .take = take,
                       .page_done = page_done,
                       .key_done = {}},
            .retry_for = options_.loader.retry_for,
            .timeout = redis_timeout,
            .begin = begin,
            .notify = notify};
  }

  const Invocation& call_;
  ImportOptions& options_;
  const migration::RedisServer& server_;
  RedisConnection& redis_;
  std::optional<migration::RedisCluster>& cluster_;
  bool resumes_ = false;  // where an earlier run has stopped
};

}  // namespace

int import_from_redis(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  auto options = import_options(session, call);
  const auto server = redis_server(call, "--from-redis");
  if (!options || !server) {
    return fail(globals, options ? server.error() : options.error());
  }
  if (const auto failure = select_database_of_url(call, *server, *options)) {
    return fail(globals, *failure);
  }
  auto redis =
      open_with_retries(*server, call.has("--retry-for") ? options->loader.retry_for : 0ms);
  if (!redis) {
    return fail(globals, source_failure(call, *server, redis.error()));
  }
  for (Shard& shard : *options->shards) {
    if (const auto failure = unfit_source(shard.session, *redis, server->url.address())) {
      return fail(globals, *failure);
    }
  }
  auto cluster = migration::RedisCluster::find(*redis, *server, redis_timeout);
  if (!cluster) {
    return fail(globals, source_failure(call, *server, cluster.error()));
  }
  if (call.has("--follow")) {
    if (call.has("--ignore-ttl") || call.has("--dry-run") || call.has("--journal")) {
      return fail(
          globals,
          import_usage(
              "import: --ignore-ttl, --dry-run and --journal cannot be used with --follow"));
    }
    const auto refusal = refusal_to_follow(*redis);
    return refusal ? fail(globals, *refusal)
                   : follow_redis(globals, call, *options, *server, *cluster);
  }
  if (options->loader.is_dry) {
    report_source_settings(*redis);
  }
  warn_of_member_ttls(*redis);
  const auto summary = ServerImport(call, *options, *server, *redis, *cluster).run();
  return summary ? report(globals, *options, *summary) : fail(globals, summary.error());
}

}  // namespace starling::cli
