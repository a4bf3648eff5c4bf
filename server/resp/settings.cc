#include "server/resp/settings.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>

#include "crdt/string.h"
#include "server/resp/access/secret_arguments.h"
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

// A number that Redis has, too, and that is a flag of kvd. The node keeps its value, so that CONFIG
// REWRITE has it.
struct NumberSetting {
  std::string_view name;
  std::string_view old_name;  // an alias; empty if there is none
  std::int64_t least;
  std::int64_t most;
  std::string (*get)(Server&);
  void (*set)(Server&, std::int64_t);
};

constexpr std::int64_t unbounded = std::numeric_limits<std::int64_t>::max();
constexpr auto number_settings = std::to_array<NumberSetting>({
    {"slowlog-log-slower-than", "", -1, unbounded,
     [](Server& server) { return std::to_string(server.slow_log().threshold_us); },
     [](Server& server, std::int64_t us) { server.slow_log().threshold_us = us; }},
    {"slowlog-max-len", "", 0, SlowLog::most_entries,
     [](Server& server) { return std::to_string(server.slow_log().most()); },
     [](Server& server, std::int64_t count) {
       server.slow_log().keep(static_cast<std::size_t>(count));
     }},
    {"latency-monitor-threshold", "", 0, unbounded,
     [](Server& server) { return std::to_string(server.latency_monitor().threshold_ms); },
     [](Server& server, std::int64_t ms) {
       server.latency_monitor().threshold_ms = static_cast<std::uint64_t>(ms);
     }},
    {"busy-reply-threshold", "lua-time-limit", 0, unbounded,
     [](Server& server) { return std::to_string(server.scripts().busy_after_ms); },
     [](Server& server, std::int64_t ms) {
       server.scripts().busy_after_ms = static_cast<std::uint64_t>(ms);
     }},
    {"tracking-table-max-keys", "", 0, unbounded,
     [](Server& server) { return std::to_string(server.client_tracking().most_keys()); },
     [](Server& server, std::int64_t count) {
       server.client_tracking().limit_keys(static_cast<std::size_t>(count));
     }},
});

// Requires that the name is not empty.
const NumberSetting* find_number_setting(std::string_view name) {
  const auto* const found = std::ranges::find_if(number_settings, [&](const NumberSetting& one) {
    return one.name == name || one.old_name == name;
  });
  return found == number_settings.end() ? nullptr : found;
}

// The node itself checks and changes these.
bool belongs_to_node(std::string_view name) {
  constexpr std::array<std::string_view, 8> names{"appendfsync",  "away-limit",  "expiry-wait",
                                                  "log-budget",   "max-clients", "maxclients",
                                                  "output-limit", "overload"};
  return std::ranges::find(names, name) != names.end();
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
  if (const NumberSetting* const range = find_number_setting(name)) {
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
  add("cluster-enabled", server.is_cluster() ? "yes" : "no");
  add("databases", std::to_string(server.options().databases));
  add("maxclients", std::to_string(server.options().max_clients));
  add("maxmemory", std::to_string(facts.memory_limit));
  add("maxmemory-policy", "noeviction");
  add("notify-keyspace-events", server.key_events().asked_for());
  add("requirepass", server.users().default_user()->needs_no_password ? "" : std::string(redacted));
  add("port", std::to_string(facts.port));
  add("proto-max-bulk-len", std::to_string(server.parser_limits().bulk));
  add("save", "");
  add("timeout", "0");
  for (const NumberSetting& number : number_settings) {
    all.emplace_back(number.name, number.get(server));
    if (!number.old_name.empty()) {
      all.emplace_back(number.old_name, number.get(server));
    }
  }
  server.redis_parameters().add_to(all);
  std::ranges::sort(all);
  return all;
}

void use_settings(Server& server, const LastingSettings& settings) {
  (void)server.key_events().ask_for(settings.key_events);
  server.slow_log().threshold_us = settings.slow_us;
  server.slow_log().keep(settings.slow_commands);
  server.latency_monitor().threshold_ms = settings.delay_ms;
  server.scripts().busy_after_ms = settings.busy_after_ms;
  server.client_tracking().limit_keys(settings.tracked_keys);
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
    if (const NumberSetting* const number = find_number_setting(name)) {
      of_node.emplace_back(number->name, value);
    } else if (is_of_node || name == "notify-keyspace-events") {
      of_node.emplace_back(name, value);
    }
  }
  if (!of_node.empty()) {
    if (auto changed = server.backend().change(of_node); !changed) {
      return std::unexpected("ERR CONFIG SET failed - " + changed.error());
    }
  }
  for (const auto& [name, asked, value] : wanted) {
    if (const NumberSetting* const number = find_number_setting(name)) {
      number->set(server, *parse_integer(value));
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
