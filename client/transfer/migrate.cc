// Imports from dump files and from running servers.
#include "client/transfer/migrate.h"

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/cli/output.h"
#include "client/cli/terminal.h"
#include "client/migration/live_source.h"
#include "client/migration/rdb_reader.h"
#include "client/migration/replica.h"
#include "client/transfer/aof_import.h"
#include "client/transfer/follow/follow.h"
#include "client/transfer/follow/follow_notes.h"
#include "client/transfer/function_libraries.h"
#include "client/transfer/import_journal.h"
#include "client/transfer/import_options.h"
#include "client/transfer/key_loader.h"

namespace starling::cli {
namespace {

using migration::LeftOut;
using migration::RedisConnection;
using migration::RedisPart;
using migration::ScanPosition;
using namespace std::chrono_literals;

std::expected<migration::RdbSummary, std::string> read_dump(migration::ByteSource& source,
                                                            std::int64_t now_ms,
                                                            const migration::TakePart& take) {
  auto summary =
      migration::read_rdb([&](char* to, std::size_t size) { return source.read(to, size); },
                          {.now_ms = now_ms, .may_continue = true}, take);
  return source.error().empty() ? std::move(summary) : std::unexpected(source.error());
}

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
    const auto head = node ? migration::ask_head(**node) : std::unexpected(node.error());
    if (!head) {
      return std::unexpected(head.error());
    }
    streams.push_back(head->stream);
  }
  return streams;
}

// All options that decide which data a page of keys brings.
std::string setting_of(const ImportOptions& options) {
  return fmt::format("{} {}", options.selection.name(), options.loader.ignore_ttl);
}

void tell_of_journal() {
  tell_of_import("going on where the journal stands; delete it to load the earlier keys again");
}

// `redis-cli --rdb -` leaves the 40 characters behind the dump that end a diskless transfer.
bool is_end_of_transfer(std::string_view tail) {
  return tail.size() == 40 && tail.find_first_not_of("0123456789abcdef") == std::string_view::npos;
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
  const auto status = session.client().call<std::string>({.code = CommandCode::status});
  if (status && status->contains(fmt::format(R"("node":"{}")", node))) {
    return import_failure(fmt::format("import: {} is a node of this cluster itself", address),
                          "name the port of the Redis, which is 6379 by default");
  }
  return std::nullopt;
}

// The mend for an error that stays however often the command is run; else empty.
std::string_view mend_of(std::string_view error) {
  if (error.contains("authority that is not known here")) {
    return "name the certificate of that authority with --redis-ca";
  }
  if (error.contains("certificate that does not name")) {
    return "write the host in the address as the certificate names it";
  }
  if (migration::is_about_access(error)) {
    return "correct the address, the login, its rights or the certificates, and run the command "
           "again; see docs/migration.md";
  }
  if (error.contains("ERR unknown command")) {
    return "the server lacks this command or has renamed it (rename-command); use a file instead";
  }
  if (error.contains("READONLY ")) {
    return "this server is a replica; name its master";
  }
  return error.contains("OOM ") ? "raise its maxmemory, and run the command again" : "";
}

Failure journal_failure(const Invocation& call) {
  return import_failure(
      fmt::format("import: cannot write {}: {}", call.option("--journal"), std::strerror(errno)));
}

}  // namespace

void tell_of_import(const std::string& news) {
  fmt::print(stderr, "kvctl: import: {}\n", escaped(news));
}

std::optional<Failure> restart_follow(Session& session, const ImportOptions& options,
                                      const Streams& streams) {
  if (options.loader.is_dry) {
    return std::nullopt;
  }
  const auto places = forget_places(session, streams, options.selection);
  if (!places) {
    return places.error();
  }
  if (*places > 0) {
    tell_of_import("the next import of these keys with --follow begins with a full copy");
  }
  return std::nullopt;
}

Failure redis_failure(std::string_view command, const migration::RedisServer& server,
                      const std::string& error, std::string advice) {
  const std::string_view mend = mend_of(error);
  return import_failure(fmt::format("{}: Redis at {}: {}", command, server.url.address(), error),
                        mend.empty() ? std::move(advice) : std::string(mend));
}

// Reads the file twice: first to verify the checksum, which is at the end, and then to load it.
int import_dump_of_redis(Session& session, const Invocation& call, const std::string& path,
                         migration::ByteSource source) {
  const Globals& globals = session.globals();
  const auto options = import_options(call);
  if (!options) {
    return fail(globals, options.error());
  }
  const auto checked = read_dump(source, 0, [](const RedisPart&) { return true; });
  if (checked && is_append_only_file(checked->unread) && source.rewind()) {
    return import_append_only_file(session, call, path, std::move(source));
  }
  if (checked && !checked->unread.empty() &&
      !is_end_of_transfer(checked->unread + std::string(source.peek(64)))) {
    return fail(globals, import_failure(fmt::format("import: {}: something follows the end, at "
                                                    "byte {}",
                                                    path, checked->bytes),
                                        "nothing was loaded"));
  }
  const auto again = checked ? source.rewind() : std::expected<void, std::string>();
  if (!checked || !again) {
    return fail(globals, import_failure(fmt::format("import: {}: {}", path,
                                                    checked ? again.error() : checked.error()),
                                        "nothing was loaded; `redis-check-rdb` tells more"));
  }
  if (const auto failure = restart_follow(session, *options, Streams{{checked->stream}})) {
    return fail(globals, *failure);
  }
  ImportJournal journal(call.option("--journal"), setting_of(*options));
  if (!journal.good()) {
    return fail(globals, journal_failure(call));
  }
  const std::string name = fmt::format("dump-{}-{:x}", checked->bytes, checked->checksum);
  const std::uint64_t done = std::stoull("0" + journal.begin(name).cursor);
  if (done > 0) {
    tell_of_journal();
  }
  KeyLoader loader(session, options->loader);
  Intake intake(options->selection, loader);
  Progress progress(source.size());
  std::uint64_t keys = 0;  // expired ones count, too, so that a later run counts the same
  std::uint64_t expired = 0;
  const std::int64_t now_ms = unix_ms();
  const auto loaded = read_dump(source, 0, [&](RedisPart part) {
    progress.show(source.position(), loader.keys());
    constexpr std::uint64_t keys_a_note = 10'000;
    if (part.first && keys++ % keys_a_note == 0) {
      loader.when_loaded([&journal, &name, keys] {
        journal.note({.server = name, .db = 0, .cursor = std::to_string(keys - 1)});
      });
    }
    if (part.expires_at_ms && *part.expires_at_ms <= now_ms) {
      expired += part.first ? 1 : 0;
      return true;
    }
    return keys <= done || intake.take(std::move(part));
  });
  const auto failure = loader.finish();
  progress.clear();
  if (failure) {
    return fail(globals, *failure);
  }
  if (!loaded) {
    return fail(globals, import_failure(fmt::format("import: {}: {}", path, loaded.error()),
                                        "the file has changed while it was read; run again"));
  }
  journal.end();
  FunctionLibraries libraries(session, options->selection, options->loader.is_dry);
  libraries.load(loaded->libraries);
  LeftOut left_out = loaded->left_out;
  left_out.add(libraries.left_out());
  left_out.add(intake.left_out());
  left_out.add(loader.left_out());
  if (expired > 0) {
    left_out.note(expired_key, "", expired);
  }
  return report(globals, *options,
                {.done = options->loader.is_dry ? "would import" : "imported",
                 .keys = loader.keys() - loader.refused_keys(),
                 .left_out = std::move(left_out)});
}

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
      return fail(globals, usage_failure(fmt::format("import: Redis clients have no database {} "
                                                     "here; choose another one: --db {}:0",
                                                     db, db)));
    }
    options->selection = Selection(call.option("--keys"), {{db, static_cast<std::uint8_t>(db)}});
  }
  const auto unreachable = [&](const std::string& error) {
    return fail(globals, redis_failure("import", *server, error,
                                       "run the same command again: what is loaded already does no "
                                       "harm; with --journal it goes on where it stood"));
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
      return fail(globals, usage_failure("import: --ignore-ttl, --dry-run and --journal do not go "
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
  if (const auto failure = restart_follow(session, *options, *streams)) {
    return fail(globals, *failure);
  }
  const auto map = *cluster ? (*cluster)->map() : migration::ClusterMap();
  ImportJournal journal(call.option("--journal"),
                        setting_of(*options) + (map ? map->fingerprint : ""));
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
                        loader.when_loaded([&journal, at] { journal.note(at); });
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
