// CONFIG and SLOWLOG.
#include <algorithm>
#include <cctype>
#include <optional>
#include <string>
#include <vector>

#include "common/text/glob.h"
#include "crdt/types/string.h"
#include "server/resp/access/user_changes.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/settings.h"

namespace starling::resp {
namespace {

// ---------------------------------------------------------------- CONFIG

void config_get(Call& call) {
  std::vector<Glob> wanted;
  for (const std::string_view pattern : call.args.subspan(2)) {
    if (!call.pattern_fits(pattern)) {
      return;
    }
    wanted.emplace_back(lower(pattern));
  }
  auto all = settings(call.server);
  std::erase_if(all, [&](const auto& one) {
    return std::ranges::none_of(wanted, [&](const Glob& glob) { return glob.matches(one.first); });
  });
  call.reply.map(all.size());
  for (const auto& [name, value] : all) {
    call.reply.bulk(name);
    call.reply.bulk(value);
  }
}

// Takes the setting out of the list, and returns the rules that it means for the user `default`.
std::optional<std::vector<std::string>> take_requirepass(NewSettings& wanted) {
  const auto found = std::ranges::find(wanted, "requirepass", &NewSetting::name);
  if (found == wanted.end() || std::ranges::count(wanted, "requirepass", &NewSetting::name) > 1) {
    return std::nullopt;
  }
  const std::string password(found->value);
  wanted.erase(found);
  return password.empty() ? std::vector<std::string>{"nopass"}
                          : std::vector<std::string>{"resetpass", ">" + password};
}

void config_set(Call& call) {
  if (call.size() % 2 != 0) {
    call.syntax_error();
    return;
  }
  constexpr std::size_t max = 64;  // more than there are options
  if (call.size() > 2 * max) {
    call.syntax_error();
    return;
  }
  NewSettings wanted;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    wanted.push_back({lower(call[i]), call[i], call[i + 1]});
  }
  // The password is set last, because its key may take time. Then the command runs again.
  const auto rules = take_requirepass(wanted);
  if (rules && !change_user(call, "default", *rules, true)) {
    return;
  }
  if (auto changed = change_settings(call.server, wanted); !changed) {
    call.reply.error(changed.error().message);
    return;
  }
  if (!rules || change_user(call, "default", *rules)) {
    call.reply.ok();
  }
}

void config_rewrite(Call& call) {
  const auto written = call.server.backend().rewrite_config();
  written ? call.reply.ok() : call.reply.error("ERR " + written.error().message);
}

void config_resetstat(Call& call) {
  Backend& backend = call.server.backend();
  const NodeFacts facts = backend.facts();
  const replica::View view = backend.replica().view(backend.now());
  call.server.statistics() = {};
  call.server.statistics().before = {
      .bytes_received = facts.bytes_received,
      .bytes_sent = facts.bytes_sent,
      .reads = facts.reads,
      .writes = facts.writes,
      .connections_rejected = facts.connections_rejected,
      .native_requests_shed = facts.native_requests_shed,
      .commands_shed = call.server.load_shedder().refused(),
      .expired_keys = view.expired_keys,
      .evicted_keys = view.data.evicted_keys,
  };
  call.reply.ok();
}

// ---------------------------------------------------------------- SLOWLOG

void slowlog_get(Call& call) {
  std::int64_t max = 10;
  if (call.size() > 3) {
    call.wrong_subcommand();
    return;
  }
  if (call.size() == 3) {
    const auto count = parse_integer(call[2]);
    if (!count || *count < -1) {
      call.reply.error("ERR count should be greater than or equal to -1");
      return;
    }
    max = *count;
  }
  const auto& entries = call.server.slow_log().entries();
  const std::size_t count =
      max < 0 ? entries.size() : std::min(entries.size(), static_cast<std::size_t>(max));
  call.reply.array(count);
  for (std::size_t i = 0; i < count; ++i) {
    const SlowLog::Entry& entry = entries[i];
    call.reply.array(6);
    call.reply.integer(static_cast<std::int64_t>(entry.id));
    call.reply.integer(static_cast<std::int64_t>(entry.unix_s));
    call.reply.integer(static_cast<std::int64_t>(entry.us));
    call.reply.array(entry.args.size());
    for (const std::string& arg : entry.args) {
      call.reply.bulk(arg);
    }
    call.reply.bulk(entry.client);
    call.reply.bulk(entry.client_name);
  }
}

void slowlog_len(Call& call) {
  call.reply.integer(static_cast<std::int64_t>(call.server.slow_log().entries().size()));
}

void slowlog_reset(Call& call) {
  call.server.slow_log().clear();
  call.reply.ok();
}

bool is_config_secret(Args args, std::size_t i) {
  return i >= 3 && is_word(args[i - 1], "REQUIREPASS");
}

}  // namespace

CommandRows config_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"config", nullptr, -2, no_flags, no_keys,
     Group::server, "2.0.0", ReplyShape::mixed, "subcommand ...",
     "Settings", "that of the subcommand"},
    {"config|get", config_get, -3, admin | noscript | loading | stale, no_keys,
     Group::server, "2.0.0", ReplyShape::map, "parameter [parameter ...]",
     "The values of settings, by name or pattern", "O(N) for all settings"},
    {"config|help", container_help, 2, loading | stale, no_keys,
     Group::server, "5.0.0", ReplyShape::array, "",
     "Help on CONFIG", "O(1)"},
    {"config|resetstat", config_resetstat, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "2.0.0", ReplyShape::ok, "",
     "Sets the counters of INFO to zero", "O(1)"},
    {"config|rewrite", config_rewrite, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "2.8.0", ReplyShape::ok, "",
     "Writes the settings that were changed to the configuration file",
     "O(N) for the lines of the file"},
    {"config|set", config_set, -4, admin | noscript | loading | stale, no_keys,
     Group::server, "2.0.0", ReplyShape::ok, "parameter value [parameter value ...]",
     "Changes settings while the server runs", "O(1)", "", is_config_secret},
    {"slowlog", nullptr, -2, no_flags, no_keys,
     Group::server, "2.2.12", ReplyShape::mixed, "subcommand ...",
     "Slow commands", "that of the subcommand"},
    {"slowlog|get", slowlog_get, -2, admin | loading | stale, no_keys,
     Group::server, "2.2.12", ReplyShape::array, "[count]",
     "The latest slow commands", "O(N) for the stored commands"},
    {"slowlog|help", container_help, 2, loading | stale, no_keys,
     Group::server, "6.2.0", ReplyShape::array, "",
     "Help on SLOWLOG", "O(1)"},
    {"slowlog|len", slowlog_len, 2, admin | loading | stale, no_keys,
     Group::server, "2.2.12", ReplyShape::integer, "",
     "The number of stored slow commands", "O(1)"},
    {"slowlog|reset", slowlog_reset, 2, admin | loading | stale, no_keys,
     Group::server, "2.2.12", ReplyShape::ok, "",
     "Deletes the stored slow commands", "O(N) for the stored commands"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
