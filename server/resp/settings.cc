#include "server/resp/settings.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>

#include "crdt/string.h"
#include "server/resp/access/secret_words.h"
#include "server/resp/call.h"
#include "server/resp/redis_parameters.h"
#include "server/resp/server.h"

namespace starling::resp {
namespace {

std::string failed(std::string_view name, std::string_view why) {
  return "ERR CONFIG SET failed (possibly related to argument '" + std::string(name) + "') - " +
         std::string(why);
}

bool is_unknown(const std::vector<std::pair<std::string, std::string>>& all,
                std::string_view name) {
  return std::ranges::none_of(all, [&](const auto& one) { return one.first == name; });
}

// lua-time-limit is its old name.
bool is_busy_threshold(std::string_view name) {
  return name == "busy-reply-threshold" || name == "lua-time-limit";
}

// The node keeps the values of these, so that CONFIG REWRITE has them.
bool is_lasting(std::string_view name) {
  constexpr std::array<std::string_view, 4> names{"notify-keyspace-events",
                                                  "slowlog-log-slower-than", "slowlog-max-len",
                                                  "tracking-table-max-keys"};
  return std::ranges::find(names, name) != names.end();
}

// The node itself checks and changes these.
bool belongs_to_node(std::string_view name) {
  constexpr std::array<std::string_view, 8> names{"appendfsync",  "away-limit",  "expiry-wait",
                                                  "log-budget",   "max-clients", "maxclients",
                                                  "output-limit", "overload"};
  return std::ranges::find(names, name) != names.end();
}

struct Bounds {
  std::int64_t least, most;
};

std::optional<Bounds> changeable(std::string_view name) {
  if (name == "slowlog-log-slower-than") {
    return Bounds{-1, std::numeric_limits<std::int64_t>::max()};
  }
  if (is_busy_threshold(name)) {
    return Bounds{0, std::numeric_limits<std::int64_t>::max()};
  }
  if (name == "slowlog-max-len") {
    return Bounds{0, SlowLog::most_entries};
  }
  if (name == "tracking-table-max-keys") {
    return Bounds{0, std::numeric_limits<std::int64_t>::max()};
  }
  return std::nullopt;
}

bool deletes_keys(std::string_view policy) {
  constexpr std::array<std::string_view, 7> policies{
      "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
      "allkeys-lru",  "allkeys-lfu",  "allkeys-random"};
  return std::ranges::find(policies, policy) != policies.end();
}

std::expected<void, std::string> check_memory(std::string_view name, std::string_view value,
                                              std::string_view now) {
  const auto bytes = parse_memory(value);
  if (!bytes) {
    return std::unexpected(failed(name, "argument must be a memory value"));
  }
  if (std::to_string(*bytes) != now) {
    return std::unexpected(failed(name, "it is '" + std::string(now) +
                                            "' (kvd --memory) as long as the node runs; no key is "
                                            "deleted for it, data beyond it stays on disk"));
  }
  return {};
}

std::expected<void, std::string> check_policy(std::string_view name, const std::string& policy) {
  if (policy == "noeviction") {
    return {};
  }
  if (deletes_keys(policy)) {
    return std::unexpected(
        failed(name, "'" + policy +
                         "' deletes keys when memory is full; here data goes to disk instead, so "
                         "that it must be noeviction"));
  }
  return std::unexpected(failed(name, "argument(s) must be one of the following: noeviction"));
}

std::expected<void, std::string> check(std::string_view name, std::string_view value,
                                       std::string_view now) {
  if (const auto range = changeable(name)) {
    const auto number = parse_integer(value);
    if (!number) {
      return std::unexpected(failed(name, "argument couldn't be parsed into an integer"));
    }
    if (*number < range->least || *number > range->most) {
      return std::unexpected(failed(name, "argument must be between " +
                                              std::to_string(range->least) + " and " +
                                              std::to_string(range->most) + " inclusive"));
    }
    return {};
  }
  if (name == "notify-keyspace-events") {
    return are_event_letters(value) ? std::expected<void, std::string>()
                                    : std::unexpected(failed(name, KeyEvents::not_a_letter));
  }
  if (name == "maxmemory") {
    return check_memory(name, value, now);
  }
  if (name == "maxmemory-policy") {
    return check_policy(name, lower(value));
  }
  if (RedisParameters::takes_values(name)) {
    const auto good = RedisParameters::check(name, value);
    return good ? std::expected<void, std::string>() : std::unexpected(failed(name, good.error()));
  }
  if (value == now) {
    return {};
  }
  return std::unexpected(failed(name, "it is '" + std::string(now) +
                                          "' as long as the node runs; " +
                                          std::string(RedisParameters::reason(name))));
}

}  // namespace

std::vector<std::pair<std::string, std::string>> settings(Server& server) {
  const NodeFacts facts = server.backend().facts();
  std::vector<std::pair<std::string, std::string>> all = facts.options;
  const auto add = [&](std::string name, std::string value) {
    all.emplace_back(std::move(name), std::move(value));
  };
  const AccessTools* const tools = server.options().access_tools;
  add("aclfile", tools == nullptr ? "" : tools->users_file());
  add("appendonly", "yes");
  add("busy-reply-threshold", std::to_string(server.scripts().busy_after_ms));
  add("cluster-enabled", server.options().as_cluster ? "yes" : "no");
  add("databases", std::to_string(server.options().databases));
  add("latency-monitor-threshold", "0");
  add("lua-time-limit", std::to_string(server.scripts().busy_after_ms));
  add("maxclients", std::to_string(server.options().max_clients));
  add("maxmemory", std::to_string(facts.memory_limit));
  add("maxmemory-policy", "noeviction");
  add("notify-keyspace-events", server.key_events().asked_for());
  add("requirepass", server.users().default_user()->needs_no_password ? "" : std::string(redacted));
  add("port", std::to_string(facts.port));
  add("proto-max-bulk-len", std::to_string(server.parser_limits().bulk));
  add("save", "");
  add("slowlog-log-slower-than", std::to_string(server.slow_log().threshold_us));
  add("slowlog-max-len", std::to_string(server.slow_log().most()));
  add("timeout", "0");
  add("tracking-table-max-keys", std::to_string(server.near_caches().most_keys()));
  server.redis_parameters().add_to(all);
  std::ranges::sort(all);
  return all;
}

void use_settings(Server& server, const LastingSettings& settings) {
  (void)server.key_events().ask_for(settings.key_events);
  server.slow_log().threshold_us = settings.slow_us;
  server.slow_log().keep(settings.slow_commands);
  server.scripts().busy_after_ms = settings.busy_after_ms;
  server.near_caches().limit_keys(settings.tracked_keys);
}

std::expected<void, std::string> change_settings(Server& server, const NewSettings& wanted) {
  const auto all = settings(server);
  for (const auto& [name, asked, value] : wanted) {
    if (is_unknown(all, name)) {
      return std::unexpected("ERR Unknown option or number of arguments for CONFIG SET - '" +
                             std::string(asked.substr(0, 128)) + "'");
    }
  }
  Backend::NewOptions of_node;
  for (const auto& [name, asked, value] : wanted) {
    if (std::ranges::count(wanted, name, &NewSetting::name) > 1) {
      return std::unexpected(failed(name, "duplicate parameter"));
    }
    const auto found = std::ranges::find(all, name, [](const auto& one) { return one.first; });
    const bool is_of_node = belongs_to_node(name);
    if (!is_of_node) {
      if (auto good = check(name, value, found->second); !good) {
        return good;
      }
    }
    if (is_busy_threshold(name)) {
      of_node.emplace_back("busy-reply-threshold", value);
    } else if (is_of_node || is_lasting(name)) {
      of_node.emplace_back(name, value);
    }
  }
  if (!of_node.empty()) {
    if (auto changed = server.backend().change(of_node); !changed) {
      return std::unexpected("ERR CONFIG SET failed - " + changed.error());
    }
  }
  for (const auto& [name, asked, value] : wanted) {
    if (name == "slowlog-log-slower-than") {
      server.slow_log().threshold_us = *parse_integer(value);
    } else if (is_busy_threshold(name)) {
      server.scripts().busy_after_ms = static_cast<std::uint64_t>(*parse_integer(value));
    } else if (name == "slowlog-max-len") {
      server.slow_log().keep(static_cast<std::size_t>(*parse_integer(value)));
    } else if (name == "tracking-table-max-keys") {
      server.near_caches().limit_keys(static_cast<std::size_t>(*parse_integer(value)));
    } else if (name == "acllog-max-len") {
      server.users().denials().keep(static_cast<std::size_t>(*parse_integer(value)));
      server.redis_parameters().set(name, value);
    } else if (name == "notify-keyspace-events") {
      (void)server.key_events().ask_for(value);
    } else if (RedisParameters::takes_values(name)) {
      server.redis_parameters().set(name, value);
    }
  }
  return {};
}

}  // namespace starling::resp
