#include "server/resp/settings.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>

#include "common/try.h"
#include "crdt/types/string.h"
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
  std::int64_t min;
  std::int64_t max;
  std::string (*get)(Server&);
  void (*set)(Server&, std::int64_t);
};

constexpr std::int64_t unbounded = std::numeric_limits<std::int64_t>::max();
constexpr auto number_settings = std::to_array<NumberSetting>({
    {"slowlog-log-slower-than", "", -1, unbounded,
     [](Server& server) { return std::to_string(server.slow_log().threshold_us); },
     [](Server& server, std::int64_t us) { server.slow_log().threshold_us = us; }},
    {"slowlog-max-len", "", 0, SlowLog::max_entries,
     [](Server& server) { return std::to_string(server.slow_log().max_size()); },
     [](Server& server, std::int64_t count) {
       server.slow_log().set_max_size(static_cast<std::size_t>(count));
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
     [](Server& server) { return std::to_string(server.client_tracking().max_keys()); },
     [](Server& server, std::int64_t count) {
       server.client_tracking().set_max_keys(static_cast<std::size_t>(count));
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
  constexpr std::array<std::string_view, 10> names{
      "appendfsync", "away-limit", "expiry-wait", "feed-retention", "log-budget",
      "max-clients", "maxclients", "max-data",    "output-limit",   "overload"};
  constexpr std::array<std::string_view, 3> of_rest{"rest-origin", "rest-proxy", "rest-users"};
  return std::ranges::count(names, name) + std::ranges::count(of_rest, name) > 0;
}

Expected<void> check_memory(std::string_view name, std::string_view value) {
  const auto bytes = parse_memory(value);
  if (!bytes) {
    return errors::invalid(failed(name, "argument must be a memory value"));
  }
  if (*bytes != 0 &&
      (*bytes < replica::DataBound::min_allowed || *bytes > replica::DataBound::max_allowed)) {
    return errors::invalid(failed(name, "argument must be 0, or between 1mb and 1073741824gb"));
  }
  return {};
}

Expected<void> check_policy(std::string_view name, const std::string& policy) {
  if (!replica::find_policy(policy)) {
    return errors::invalid(
        failed(name, "argument(s) must be one of the following: " + replica::policy_list()));
  }
  return {};
}

// `maxmemory` sets --max-data. But a node without that shows --memory, and a tool that writes back
// what it has read must not make the node refuse writes. So that value waits for a policy that
// evicts. Returns true if it waits after these settings.
bool add_bound_options(Server& server, const NewSettings& wanted, Backend::NewOptions& options) {
  const auto find = [&](std::string_view name) {
    return std::ranges::find(wanted, name, &NewSetting::name);
  };
  const NodeFacts facts = server.backend().facts();
  replica::DataBound bound = facts.data_bound;
  if (const auto policy = find("maxmemory-policy"); policy != wanted.end()) {
    options.emplace_back(policy->name, lower(policy->value));
    bound.policy = replica::find_policy(options.back().second).value_or(bound.policy);
  }
  if (find("max-data") != wanted.end()) {
    return false;
  }
  const std::uint64_t memory = facts.memory_limit;
  const auto given = find("maxmemory");
  const std::optional<std::uint64_t> bytes = given != wanted.end() ? parse_memory(given->value)
                                             : server.is_maxmemory_pending && bound.max_bytes == 0
                                                 ? std::optional(memory)
                                                 : std::nullopt;
  const bool waits = bytes == memory && bound.max_bytes == 0 &&
                     bound.policy == replica::EvictionPolicy::noeviction;
  if (bytes && !waits) {
    options.emplace_back("max-data", std::to_string(*bytes));
  }
  return waits;
}

Expected<void> check(std::string_view name, std::string_view value, std::string_view now) {
  if (const NumberSetting* const range = find_number_setting(name)) {
    const auto number = parse_integer(value);
    if (!number) {
      return errors::invalid(failed(name, "argument couldn't be parsed into an integer"));
    }
    if (*number < range->min || *number > range->max) {
      return errors::invalid(failed(name, "argument must be between " + std::to_string(range->min) +
                                              " and " + std::to_string(range->max) + " inclusive"));
    }
    return {};
  }
  if (name == "notify-keyspace-events") {
    return are_event_letters(value) ? Expected<void>()
                                    : errors::invalid(failed(name, KeyEvents::not_a_letter));
  }
  if (name == "maxmemory") {
    return check_memory(name, value);
  }
  if (name == "maxmemory-policy") {
    return check_policy(name, lower(value));
  }
  if (RedisParameters::takes_values(name)) {
    const auto good = RedisParameters::check(name, value);
    return good ? Expected<void>() : errors::invalid(failed(name, good.error().message));
  }
  if (value == now) {
    return {};
  }
  return errors::conflict(failed(name, "it is '" + std::string(now) +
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
  add("max-data", std::to_string(facts.data_bound.max_bytes));
  add("maxmemory", std::to_string(facts.maxmemory()));
  add("maxmemory-policy", std::string(replica::policy_name(facts.data_bound.policy)));
  add("notify-keyspace-events", server.key_events().classes());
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
  (void)server.key_events().set_classes(settings.key_events);
  server.slow_log().threshold_us = settings.slow_us;
  server.slow_log().set_max_size(settings.slow_commands);
  server.latency_monitor().threshold_ms = settings.delay_ms;
  server.scripts().busy_after_ms = settings.busy_after_ms;
  server.client_tracking().set_max_keys(settings.tracked_keys);
}

Expected<void> change_settings(Server& server, const NewSettings& wanted) {
  const auto all = settings(server);
  for (const auto& [name, asked, value] : wanted) {
    if (is_unknown(all, name)) {
      return errors::unknown("ERR Unknown option or number of arguments for CONFIG SET - '" +
                             std::string(asked.substr(0, 128)) + "'");
    }
  }
  Backend::NewOptions of_node;
  for (const auto& [name, asked, value] : wanted) {
    if (std::ranges::count(wanted, name, &NewSetting::name) > 1) {
      return errors::invalid(failed(name, "duplicate parameter"));
    }
    const auto found = std::ranges::find(all, name, [](const auto& one) { return one.first; });
    const bool is_of_node = belongs_to_node(name);
    if (!is_of_node) {
      TRY(check(name, value, found->second));
    }
    if (const NumberSetting* const number = find_number_setting(name)) {
      of_node.emplace_back(number->name, value);
    } else if (is_of_node || name == "notify-keyspace-events") {
      of_node.emplace_back(name, value);
    }
  }
  const bool is_maxmemory_pending = add_bound_options(server, wanted, of_node);
  if (!of_node.empty()) {
    if (auto changed = server.backend().change(of_node); !changed) {
      return errors::prefixed("ERR CONFIG SET failed - ", changed.error());
    }
  }
  server.is_maxmemory_pending = is_maxmemory_pending;
  for (const auto& [name, asked, value] : wanted) {
    if (const NumberSetting* const number = find_number_setting(name)) {
      number->set(server, *parse_integer(value));
    } else if (name == "acllog-max-len") {
      server.users().denials().set_max_size(static_cast<std::size_t>(*parse_integer(value)));
      server.redis_parameters().set(name, value);
    } else if (name == "notify-keyspace-events") {
      (void)server.key_events().set_classes(value);
    } else if (RedisParameters::takes_values(name)) {
      server.redis_parameters().set(name, value);
    }
  }
  return {};
}

}  // namespace starling::resp
