#include "client/kvctl/base/node_redis.h"

#include <chrono>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/status_view.h"

namespace starling::cli {
namespace {

constexpr std::uint8_t last_redis_db = 15;

Failure database_beyond_redis(std::uint8_t db) {
  return usage_failure(
      fmt::format("redis: --db {}: Redis commands reach only the databases 0 to {}", db,
                  last_redis_db),
      "use a kvctl command for this database; `kvctl help` lists them");
}

}  // namespace

std::expected<migration::RedisConnection, Failure> open_node_redis(
    Session& session, std::optional<std::chrono::milliseconds> timeout) {
  const Globals& globals = session.globals();
  if (globals.db > last_redis_db) {
    return std::unexpected(database_beyond_redis(globals.db));
  }
  const auto status = session.client().call<std::string>(overview_command());
  if (status) {
    const StatusView view = parse_status(*status).value_or(StatusView());
    session.redis_address = view.redis;
    session.shard_name =
        view.shard && view.shard->slots != shard::Slots::all() ? view.shard->name : "";
  } else if (status.error().code != ErrorCode::refused || session.redis_address.empty()) {
    return std::unexpected(describe(status.error(), "redis", session.where(), session.greeted()));
  }
  return open_redis_at(session, session.redis_address, timeout);
}

std::expected<migration::RedisConnection, Failure> open_redis_at(
    const Session& session, const std::string& address,
    std::optional<std::chrono::milliseconds> timeout) {
  using namespace std::chrono_literals;
  const Globals& globals = session.globals();
  const auto failed = [&](std::string what, std::string advice) {
    return std::unexpected(Failure{.exit = exit_cannot_connect,
                                   .code = "connection",
                                   .what = "redis: " + std::move(what),
                                   .where = session.where(),
                                   .cause = {},
                                   .advice = std::move(advice)});
  };
  if (address.empty()) {
    return failed("this node has no port for Redis clients",
                  "it is an older version or runs without --resp: use redis-cli or another node");
  }
  auto url = migration::parse_redis_url(address);
  if (!url) {
    return failed(url.error().message, {});
  }
  url->has_tls = globals.tls.has_value();
  url->user = globals.user;
  url->password = globals.user.empty() ? std::string() : globals.password;
  migration::RedisServer server{.url = std::move(*url)};
  if (globals.tls) {
    server.authority = globals.tls->authority;
    server.certificate = globals.tls->certificate;
    server.key = globals.tls->key;
  }
  auto redis = migration::RedisConnection::open(server, timeout.value_or(globals.timeout_or(5s)));
  if (!redis) {
    return failed(fmt::format("{}: {}", address, redis.error().message),
                  redis.error().is_about_access()
                      ? "--tls-ca, --user and --password-file apply to this port, too"
                      : "the node names this address for Redis clients; check its --resp, "
                        "--advertise-resp and --max-clients");
  }
  if (globals.db != 0) {
    if (const auto chosen = redis->call({"SELECT", std::to_string(globals.db)}); !chosen) {
      return failed(chosen.error().message, "--db needs the permission to run SELECT");
    }
  }
  return std::move(*redis);
}

}  // namespace starling::cli
