// CLIENT TRACKING: a client keeps values that it has read, and hears when they change.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/commands/families.h"
#include "server/resp/events/client_tracking.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

constexpr std::size_t max_prefix_bytes = 4096;

struct Wanted {
  Tracking how;
  std::vector<std::string_view> prefixes;
};

std::optional<std::uint64_t> redirect_target(const Call& call, std::size_t place,
                                             const Tracking& how) {
  if (how.redirect != 0) {
    call.reply.error("ERR A client can only redirect to a single other client");
    return std::nullopt;
  }
  const auto id = call.integer(place);
  if (id && !call.server.sessions().contains(static_cast<std::uint64_t>(*id))) {
    call.reply.error("ERR The client ID you want redirect to does not exist");
    return std::nullopt;
  }
  return id ? std::optional(static_cast<std::uint64_t>(*id)) : std::nullopt;
}

// If an option is wrong, answers the error and returns nullopt.
std::optional<Wanted> wanted_tracking(const Call& call) {
  Wanted wanted;
  Tracking& how = wanted.how;
  for (std::size_t i = 3; i < call.size(); ++i) {
    const bool has_value = i + 1 < call.size();
    if (is_word(call[i], "REDIRECT") && has_value) {
      const auto id = redirect_target(call, ++i, how);
      if (!id) {
        return std::nullopt;
      }
      how.redirect = *id;
    } else if (is_word(call[i], "PREFIX") && has_value) {
      wanted.prefixes.push_back(call[++i]);
    } else if (is_word(call[i], "BCAST")) {
      how.bcast = true;
    } else if (is_word(call[i], "OPTIN")) {
      how.optin = true;
    } else if (is_word(call[i], "OPTOUT")) {
      how.optout = true;
    } else if (is_word(call[i], "NOLOOP")) {
      how.noloop = true;
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return wanted;
}

bool overlap(std::string_view one, std::string_view other) {
  return one.starts_with(other) || other.starts_with(one);
}

// If a key had two prefixes of one client, the client would hear twice of each change.
bool check_prefixes(const Call& call, const std::vector<std::string_view>& prefixes,
                    const Tracking* now) {
  const auto refuse = [&](std::string_view one, std::string_view what, std::string_view other) {
    call.reply.error("ERR Prefix '" + std::string(one.substr(0, 128)) + "' overlaps with " +
                     std::string(what) + " prefix '" + std::string(other.substr(0, 128)) +
                     "'. Prefixes for a single client must not overlap.");
    return false;
  };
  if (prefixes.size() + (now == nullptr ? 0 : now->prefixes.size()) >
      ClientTracking::max_prefixes) {
    call.reply.error("ERR too many prefixes: one connection may have " +
                     std::to_string(ClientTracking::max_prefixes));
    return false;
  }
  for (std::size_t i = 0; i < prefixes.size(); ++i) {
    if (prefixes[i].size() > max_prefix_bytes) {
      call.reply.error("ERR a prefix has " + std::to_string(prefixes[i].size()) +
                       " bytes; the limit is " + std::to_string(max_prefix_bytes));
      return false;
    }
    if (now != nullptr) {
      for (const std::string& known : now->prefixes) {
        if (overlap(prefixes[i], known)) {
          return refuse(prefixes[i], "an existing", known);
        }
      }
    }
    for (std::size_t j = i + 1; j < prefixes.size(); ++j) {
      if (overlap(prefixes[i], prefixes[j])) {
        return refuse(prefixes[i], "another provided", prefixes[j]);
      }
    }
  }
  return true;
}

// The reason why Redis does not combine these options with each other or with those that the
// connection has now; empty if there is none.
std::string_view conflict_of(const Wanted& wanted, const Tracking* now) {
  const Tracking& how = wanted.how;
  if (!how.bcast && !wanted.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (now != nullptr && now->bcast != how.bcast) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  if (how.bcast && (how.optin || how.optout)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (how.optin && how.optout) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (now != nullptr && ((how.optin && now->optout) || (how.optout && now->optin))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  return {};
}

void tracking(Call& call) {
  auto wanted = wanted_tracking(call);
  if (!wanted) {
    return;
  }
  Session& session = call.session;
  if (is_word(call[2], "OFF")) {
    call.server.client_tracking().stop(session);
    call.reply.ok();
    return;
  }
  if (!is_word(call[2], "ON")) {
    call.syntax_error();
    return;
  }
  const Tracking* now = session.tracking.get();
  if (const std::string_view conflict = conflict_of(*wanted, now); !conflict.empty()) {
    call.reply.error(conflict);
    return;
  }
  if (wanted->how.bcast && !check_prefixes(call, wanted->prefixes, now)) {
    return;
  }
  wanted->how.prefixes.insert(wanted->prefixes.begin(), wanted->prefixes.end());
  call.server.client_tracking().start(session, std::move(wanted->how));
  call.reply.ok();
}

void caching(Call& call) {
  Tracking* now = call.session.tracking.get();
  const bool yes = is_word(call[2], "YES");
  if (now == nullptr) {
    call.reply.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  } else if (!yes && !is_word(call[2], "NO")) {
    call.syntax_error();
  } else if (yes && !now->optin) {
    call.reply.error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  } else if (!yes && !now->optout) {
    call.reply.error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  } else {
    now->caching = true;
    call.reply.ok();
  }
}

std::int64_t redirect_of(const Session& session) {
  return session.tracking ? static_cast<std::int64_t>(session.tracking->redirect) : -1;
}

void getredir(Call& call) { call.reply.integer(redirect_of(call.session)); }

void trackinginfo(Call& call) {
  static const Tracking off;
  const Tracking& how = call.session.tracking ? *call.session.tracking : off;
  std::vector<std::string_view> flags{call.session.tracking ? "on" : "off"};
  const auto add = [&](bool set, std::string_view flag) {
    if (set) {
      flags.push_back(flag);
    }
  };
  add(how.bcast, "bcast");
  add(how.optin, "optin");
  add(how.optin && how.caching, "caching-yes");
  add(how.optout, "optout");
  add(how.optout && how.caching, "caching-no");
  add(how.noloop, "noloop");
  add(how.redirect_broken, "broken_redirect");
  call.reply.map(3);
  call.reply.bulk("flags");
  call.reply.set(flags.size());
  for (const std::string_view flag : flags) {
    call.reply.bulk(flag);
  }
  call.reply.bulk("redirect");
  call.reply.integer(redirect_of(call.session));
  call.reply.bulk("prefixes");
  call.reply.array(how.prefixes.size());
  for (const std::string& prefix : how.prefixes) {
    call.reply.bulk(prefix);
  }
}

}  // namespace

CommandRows tracking_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"client|caching", caching, 3, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "6.0.0", ReplyShape::ok, "YES|NO",
     "Whether the keys of the next command or transaction are tracked", "O(1)"},
    {"client|getredir", getredir, 2, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "6.0.0", ReplyShape::integer, "",
     "The client that gets the messages about changed keys", "O(1)"},
    {"client|tracking", tracking, -3, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "6.0.0", ReplyShape::ok,
     "ON|OFF [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] "
     "[NOLOOP]",
     "Notifies this connection when a key that it has read changes, here or on any node", "O(1)"},
    {"client|trackinginfo", trackinginfo, 2, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "6.2.0", ReplyShape::map, "",
     "How this connection is tracked", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
