#include "client/kvctl/migrate/load/import_options.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/redis/redis_source.h"
#include "common/text/hex.h"

namespace starling::cli {
namespace {

// An option that some imports use.
struct SourceOption {
  std::string_view name;
  std::vector<ImportSource> sources;
  std::string_view advice;
};

const std::vector<SourceOption>& source_options() {
  using enum ImportSource;
  static const std::string_view for_text =
      "applies only to lines, JSON and tables; other imports replace keys, and are idempotent";
  static const std::string_view for_records =
      "applies only to JSON and tables; here the keys have names, and --keys 'user:*' chooses some";
  static const std::string_view for_servers = "applies only to --from-redis";
  static const std::vector<SourceOption> options{
      {"--follow", {followed}, "applies only to --from-redis: a file does not change"},
      {"--until-caught-up", {followed}, "applies only to --from-redis ADDR --follow"},
      {"--fresh", {followed}, "applies only to --from-redis ADDR --follow"},
      {"--key", {text}, for_records},
      {"--value", {text}, for_records},
      {"--encoding", {text}, "applies only to texts; the bytes of a Redis stay as they are"},
      {"--session", {text}, for_text},
      {"--batch-lines", {text}, "applies only to lines, JSON and tables"},
      {"--batch-bytes", {text}, "applies only to lines, JSON and tables"},
      {"--journal",
       {server, followed, dump, text},
       "does not help with an append-only file, which is always loaded from its beginning"},
      {"--redis-ca", {server, followed}, for_servers},
      {"--redis-skip-hostname-check", {server, followed}, for_servers},
      {"--redis-cert", {server, followed}, for_servers},
      {"--redis-key", {server, followed}, for_servers}};
  return options;
}

}  // namespace

StatusView status_of_node(Session& session) {
  return ask_overview(session.client()).value_or(StatusView());
}

// The run id of a node begins with its id, and the status has the ids of all members.
bool is_member(migration::RedisConnection& redis, Session& session) {
  if (migration::ask_info(redis, "server", "starling_version").empty()) {
    return false;
  }
  const std::string node = std::to_string(
      read_hex<std::uint64_t>(migration::ask_info(redis, "server", "run_id")).value_or(0));
  const StatusView view = status_of_node(session);
  return view.node == node || std::ranges::count(view.members, node, &MemberView::node) > 0;
}

std::string journal_setting(const Invocation& call, const ImportOptions& options) {
  if (!call.has("--journal")) {
    return {};
  }
  std::string setting = fmt::format("{} {}", options.selection.name(), options.loader.ignore_ttl);
  for (Shard& shard : *options.shards) {
    setting += " " + (options.loader.is_dry ? "no node" : status_of_node(shard.session).node);
  }
  return setting;
}

std::int64_t unix_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

Failure import_usage(std::string what) {
  return usage_failure(std::move(what), "kvctl help import");
}

Failure import_failure(std::string what, std::string advice) {
  return {.exit = exit_failed,
          .code = "failed",
          .what = std::move(what),
          .where = {},
          .cause = {},
          .advice = std::move(advice)};
}

std::optional<Failure> unused_option(const Invocation& call, ImportSource source) {
  for (const SourceOption& option : source_options()) {
    if (call.has(option.name) &&
        std::ranges::find(option.sources, source) == option.sources.end()) {
      return import_usage(fmt::format("import: {} {}", option.name, option.advice));
    }
  }
  if (call.has("--value") && !call.has("--key")) {
    return import_usage("import: --value requires --key, which names the column of the keys");
  }
  if (call.has("--dry-run") && call.has("--journal")) {
    return import_usage("import: --dry-run loads nothing that --journal could note");
  }
  const std::string db = call.option("--db");
  if (!db.empty() && !db.contains(':') && source != ImportSource::text) {
    return import_usage(
        fmt::format("import: a Redis has several databases, so --db requires FROM:TO: {}:{} takes "
                    "only database {}, and another first number puts that database there",
                    db, db, db));
  }
  return std::nullopt;
}

std::expected<ImportOptions, Failure> import_options(Session& session, const Invocation& call) {
  ImportOptions options;
  Selection::Databases databases;
  if (const std::string db = call.option("--db"); db.contains(':')) {
    auto parsed = Selection::parse_databases(db);
    if (!parsed) {
      return std::unexpected(import_usage("import: " + parsed.error().message));
    }
    databases = std::move(*parsed);
  }
  options.selection = Selection(call.option("--keys"), std::move(databases));
  options.loader.ignore_ttl = call.has("--ignore-ttl");
  options.loader.is_strict = call.has("--strict");
  options.loader.is_dry = call.has("--dry-run");
  if (call.has("--rate")) {
    const auto rate = parse_count(call.option("--rate"));
    if (!rate || *rate == 0) {
      return std::unexpected(import_usage("import: --rate requires a number of keys per second"));
    }
    options.loader.keys_a_second = static_cast<std::uint64_t>(*rate);
  }
  if (call.has("--retry-for")) {
    const auto time = parse_duration(call.option("--retry-for"));
    if (!time) {
      return std::unexpected(import_usage("import: --retry-for requires a time such as 60s"));
    }
    options.loader.retry_for = *time;
  }
  // The first batch reports a node that does not answer, or is refused by the wrong shard.
  auto shards = options.loader.is_dry ? single_shard(session) : all_shards(session);
  if (!shards && shards.error().reason == ErrorReason::no_slots) {
    return std::unexpected(describe(shards.error(), "import", session.where()));
  }
  options.shards = std::make_shared<Shards>(shards ? std::move(*shards) : single_shard(session));
  return options;
}

std::expected<migration::RedisServer, Failure> redis_server(const Invocation& call,
                                                            std::string_view option) {
  auto url = migration::parse_redis_url(call.option(option));
  if (!url) {
    return std::unexpected(import_usage(fmt::format("{}: {}", option, url.error().message)));
  }
  if (call.has("--redis-cert") != call.has("--redis-key")) {
    return std::unexpected(import_usage("--redis-cert and --redis-key must be given together"));
  }
  const bool checks_hostname = !call.has("--redis-skip-hostname-check");
  if (!checks_hostname && !call.has("--redis-ca")) {
    return std::unexpected(
        import_usage("--redis-skip-hostname-check needs --redis-ca: anybody can get a certificate "
                     "from a public CA"));
  }
  if (!url->has_tls && (call.has("--redis-ca") || call.has("--redis-cert"))) {
    return std::unexpected(import_usage(
        fmt::format("{}: --redis-ca and --redis-cert are for TLS; write rediss://{} for it", option,
                    url->address())));
  }
  return migration::RedisServer{.url = std::move(*url),
                                .authority = call.option("--redis-ca"),
                                .certificate = call.option("--redis-cert"),
                                .key = call.option("--redis-key"),
                                .checks_hostname = checks_hostname};
}

bool Intake::take(migration::RedisPart part) {
  if (!selection_.wants(part.db, part.key)) {
    return true;
  }
  const auto target = selection_.target(part.db);
  if (!target) {
    if (part.first) {
      left_out_.note_unwritten(
          fmt::format("in database {}, which is not there; --db {}:0 brings it to "
                      "database 0",
                      part.db, part.db),
          part.key);
    }
    return true;
  }
  part.db = *target;
  return loader_.add(std::move(part));
}

std::string json_of(const migration::LeftOut& left_out) {
  std::string kinds;
  for (const auto& [what, kind] : left_out.kinds()) {
    kinds += fmt::format("{}{}:{}", kinds.empty() ? "" : ",", json_bytes(what), kind.count);
  }
  return R"("left_out":{)" + kinds + "}";
}

void print_left_out(const migration::LeftOut& left_out) {
  for (const auto& [what, kind] : left_out.kinds()) {
    std::vector<std::string> examples;
    for (const std::string& key : kind.examples) {
      examples.push_back('"' + escaped_key(key) + '"');
    }
    fmt::print(stderr, "left out: {} × {}{}{}\n", kind.count, what, examples.empty() ? "" : ": ",
               fmt::join(examples, ", "));
  }
}

std::optional<Failure> strict_failure(const ImportOptions& options,
                                      const migration::LeftOut& left_out) {
  for (const auto& [what, kind] : left_out.kinds()) {
    if (options.loader.is_strict && what != expired_key) {
      const std::string example =
          kind.examples.empty() ? "" : fmt::format(" (\"{}\")", escaped(kind.examples.front()));
      return import_failure(fmt::format("import: data cannot be kept: {}{}", what, example),
                            "without --strict such data is left out and reported");
    }
  }
  return std::nullopt;
}

int report(const Globals& globals, const ImportOptions& options, const Summary& summary) {
  const auto failure = strict_failure(options, summary.left_out);
  if (failure) {
    return fail(globals, *failure);
  }
  (void)report(globals, summary);
  return exit_after(globals, summary.left_out);
}

int exit_after(const Globals& globals, const migration::LeftOut& left_out) {
  if (!left_out.has_unwritten()) {
    return exit_ok;
  }
  if (globals.json) {  // which has only the numbers
    print_left_out(left_out);
  }
  return exit_refused;
}

int report(const Globals& globals, const Summary& summary) {
  if (globals.json) {
    const std::string there =
        summary.keys_there ? fmt::format(R"("source_keys":{},)", *summary.keys_there) : "";
    print_line(
        fmt::format(R"({{"keys":{},{}{}}})", summary.keys, there, json_of(summary.left_out)));
    return exit_ok;
  }
  fmt::print(stderr, "{} {} keys{}\n", summary.done, summary.keys,
             summary.keys_there
                 ? fmt::format("; the source has {}{}", *summary.keys_there,
                               *summary.keys_there == summary.keys ? ", too" : " now")
                 : "");
  print_left_out(summary.left_out);
  return exit_ok;
}

}  // namespace starling::cli
