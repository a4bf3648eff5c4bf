// CLIENT: lists, configures and closes the connections of this node.
#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "crdt/types/string.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/client_line.h"
#include "server/resp/session/client_name.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

// ---------------------------------------------------------------- kinds of clients

enum class Kind : std::uint8_t { normal, pubsub, replica };

Kind kind_of(const Session& session) {
  return session.subscriptions().any() ? Kind::pubsub : Kind::normal;
}

// Clients are never masters or replicas here: nodes use the peer protocol.
std::optional<Kind> kind(const Call& call, std::size_t i) {
  if (is_word(call[i], "NORMAL")) {
    return Kind::normal;
  }
  if (is_word(call[i], "PUBSUB")) {
    return Kind::pubsub;
  }
  if (is_word(call[i], "REPLICA") || is_word(call[i], "SLAVE") || is_word(call[i], "MASTER")) {
    return Kind::replica;
  }
  call.reply.error("ERR Unknown client type '" + std::string(call[i].substr(0, 128)) + "'");
  return std::nullopt;
}

// ---------------------------------------------------------------- INFO, LIST

std::string flags_of(const Session& session) {
  std::string flags;
  flags += session.subscriptions().any() ? "P" : "";
  flags += session.multi().is_open() ? "x" : "";
  flags += session.blocked().shows_as_blocked() ? "b" : "";
  flags += session.tracking ? "t" : "";
  flags += session.tracking && session.tracking->redirect_broken ? "R" : "";
  flags += session.tracking && session.tracking->bcast ? "B" : "";
  flags += session.local().starts_with('/') ? "U" : "";
  flags += session.closing() ? "c" : "";
  flags += session.client.no_evict ? "e" : "";
  flags += session.client.no_touch ? "T" : "";
  return flags.empty() ? "N" : flags;
}

// The fields of Redis, without those about its own buffers and events.
std::string line_about(const Session& session, std::uint64_t now_us) {
  std::string line;
  const auto field = [&](std::string_view name, std::string_view value) {
    line.append(line.empty() ? "" : " ").append(name).append("=").append(value);
  };
  const auto number = [&](std::string_view name, std::uint64_t value) {
    field(name, std::to_string(value));
  };
  number("id", session.id());
  field("addr", session.remote());
  field("laddr", session.local());
  field("fd", "-1");
  field("name", session.client.name);
  number("age", (now_us - session.connected_us()) / 1'000'000);
  number("idle", (now_us - session.request().arrived_us()) / 1'000'000);
  field("flags", flags_of(session));
  number("db", session.db);
  number("sub", session.subscriptions().channels(Space::channel).size());
  number("psub", session.subscriptions().patterns().size());
  number("ssub", session.subscriptions().channels(Space::shard).size());
  field("multi",
        session.multi().is_open() ? std::to_string(session.multi().commands().size()) : "-1");
  number("qbuf", session.input().size());
  number("qbuf-free", session.input().capacity() - session.input().size());
  number("argv-mem", 0);
  number("multi-mem", session.multi().is_open() ? session.multi().bytes() : 0);
  number("rbs", session.replies().bytes().capacity());
  number("rbp", session.replies().bytes().capacity());
  number("obl", session.replies().bytes().size());
  number("oll", 0);
  number("omem", 0);
  number("tot-mem", sizeof(Session) + session.memory_bytes());
  field("events", "r");
  field("cmd",
        session.request().command_name().empty() ? "NULL" : session.request().command_name());
  field("user", session.auth().user()->name);
  field("redir", session.tracking ? std::to_string(session.tracking->redirect) : "-1");
  number("resp", static_cast<std::uint64_t>(session.protocol()));
  field("lib-name", session.client.library);
  field("lib-ver", session.client.library_version);
  return line + "\n";
}

void client_info(Call& call) {
  call.reply.verbatim(line_about(call.session, call.server.backend().now().monotonic_us));
}

// A killed client keeps its session until the socket has sent the last replies.
bool is_listed(const Session& session, const Call& call) {
  return (!session.closing() && session.proxy() == nullptr) || &session == &call.session;
}

void client_list(Call& call) {
  std::optional<Kind> wanted_kind;
  std::optional<std::vector<std::uint64_t>> wanted_ids;
  if (call.size() == 4 && is_word(call[2], "TYPE")) {
    wanted_kind = kind(call, 3);
    if (!wanted_kind) {
      return;
    }
  } else if (call.size() > 3 && is_word(call[2], "ID")) {
    wanted_ids.emplace();
    for (std::size_t i = 3; i < call.size(); ++i) {
      const auto id = parse_integer(call[i]);
      if (!id) {
        call.reply.error("ERR Invalid client ID");
        return;
      }
      wanted_ids->push_back(static_cast<std::uint64_t>(*id));
    }
  } else if (call.size() != 2) {
    call.syntax_error();
    return;
  }
  const std::uint64_t now_us = call.server.backend().now().monotonic_us;
  const auto& sessions = call.server.sessions();
  std::string lines;
  if (wanted_ids) {
    for (const std::uint64_t id : *wanted_ids) {
      const auto found = sessions.find(id);
      if (found != sessions.end() && is_listed(*found->second, call)) {
        lines += line_about(*found->second, now_us);
      }
    }
  } else {
    for (const auto& [id, session] : sessions) {
      if (is_listed(*session, call) && (!wanted_kind || kind_of(*session) == *wanted_kind)) {
        lines += line_about(*session, now_us);
      }
    }
  }
  call.reply.verbatim(lines);
}

// ---------------------------------------------------------------- KILL

struct Victims {
  std::optional<std::uint64_t> id;
  std::optional<std::string_view> remote;
  std::optional<std::string_view> local;
  std::optional<Kind> kind;
  std::shared_ptr<const User> user;
  std::uint64_t latest_since_us = UINT64_MAX;  // younger connections stay
  bool spare_me = true;

  [[nodiscard]] bool include(const Session& session, const Session& me) const {
    return (!id || session.id() == *id) && (!remote || session.remote() == *remote) &&
           (!local || session.local() == *local) && (!kind || kind_of(session) == *kind) &&
           (!user || session.auth().user() == user) && session.connected_us() <= latest_since_us &&
           !(spare_me && &session == &me);
  }
};

std::optional<Victims> victims(const Call& call) {
  Victims victims;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    if (i + 1 == call.size()) {
      call.syntax_error();
      return std::nullopt;
    }
    const std::string_view value = call[i + 1];
    if (is_word(call[i], "ID")) {
      const auto id = parse_integer(value);
      if (!id || *id < 1) {
        call.reply.error("ERR client-id should be greater than 0");
        return std::nullopt;
      }
      victims.id = static_cast<std::uint64_t>(*id);
    } else if (is_word(call[i], "TYPE")) {
      victims.kind = kind(call, i + 1);
      if (!victims.kind) {
        return std::nullopt;
      }
    } else if (is_word(call[i], "ADDR")) {
      victims.remote = value;
    } else if (is_word(call[i], "LADDR")) {
      victims.local = value;
    } else if (is_word(call[i], "USER")) {
      victims.user = call.server.users().find(value);
      if (!victims.user) {
        call.reply.error("ERR No such user '" + std::string(value.substr(0, 128)) + "'");
        return std::nullopt;
      }
    } else if (is_word(call[i], "MAXAGE")) {  // of Redis 8
      const auto age = parse_integer(value);
      if (!age || *age < 0) {
        call.reply.error("ERR maxage is not a number of seconds");
        return std::nullopt;
      }
      const std::uint64_t now_us = call.server.backend().now().monotonic_us;
      const std::uint64_t max_s = now_us / 1'000'000;
      victims.latest_since_us =
          now_us - std::min(static_cast<std::uint64_t>(*age), max_s) * 1'000'000;
    } else if (is_word(call[i], "SKIPME") && (is_word(value, "YES") || is_word(value, "NO"))) {
      victims.spare_me = is_word(value, "YES");
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return victims;
}

void kill(Call& call) {
  // The old form, CLIENT KILL ip:port, closes one address, which may be that of this connection.
  const bool old_form = call.size() == 3;
  std::optional<Victims> who;
  if (old_form) {
    who.emplace();
    who->remote = call[2];
    who->spare_me = false;
  } else {
    who = victims(call);
  }
  if (!who) {
    return;
  }
  std::int64_t killed = 0;
  for (const auto& [id, session] : call.server.sessions()) {
    if (!session->closing() && session->proxy() == nullptr &&
        who->include(*session, call.session)) {
      session->kill();
      ++killed;
    }
  }
  if (!old_form) {
    call.reply.integer(killed);
  } else if (killed > 0) {
    call.reply.ok();
  } else {
    call.reply.error("ERR No such client");
  }
}

// ---------------------------------------------------------------- this connection

void id(Call& call) { call.reply.integer(static_cast<std::int64_t>(call.session.id())); }

void getname(Call& call) {
  if (call.session.client.name.empty()) {
    call.reply.nil();
  } else {
    call.reply.bulk(call.session.client.name);
  }
}

void setname(Call& call) {
  if (!is_client_name(call[2])) {
    call.reply.error(bad_client_name);
    return;
  }
  call.session.client.name = call[2];
  call.reply.ok();
}

void reply(Call& call) {
  if (is_word(call[2], "ON")) {
    call.session.replies().set_mode(ReplyMode::on);
    call.reply.ok();
  } else if (!is_word(call[2], "OFF") && !is_word(call[2], "SKIP")) {
    call.syntax_error();
  } else if (call.tx != nullptr) {
    // Redis leaves a gap in EXEC's reply here, and the client waits for ever.
    call.reply.error("ERR replies cannot be turned off inside a transaction");
  } else if (is_word(call[2], "OFF")) {
    call.session.replies().set_mode(ReplyMode::off);
  } else if (call.session.replies().mode() != ReplyMode::off) {
    call.session.replies().set_mode(ReplyMode::skip_next);
  }
}

// CLIENT LIST shows this flag, but it protects from nothing. The node closes a client for its
// memory only when the memory for all clients is used up, and then the one that takes the most.
void no_evict(Call& call) {
  if (!is_word(call[2], "ON") && !is_word(call[2], "OFF")) {
    call.syntax_error();
    return;
  }
  call.session.client.no_evict = is_word(call[2], "ON");
  call.reply.ok();
}

void client_no_touch(Call& call) {
  if (!is_word(call[2], "ON") && !is_word(call[2], "OFF")) {
    call.syntax_error();
    return;
  }
  call.session.client.no_touch = is_word(call[2], "ON");
  call.reply.ok();
}

void setinfo(Call& call) {
  const bool is_name = is_word(call[2], "LIB-NAME");
  if (!is_name && !is_word(call[2], "LIB-VER")) {
    call.reply.error("ERR Unrecognized option '" + std::string(call[2].substr(0, 128)) + "'");
  } else if (!is_client_name(call[3]) || call[3].size() > 256) {
    call.reply.error("ERR " + lower(call[2]) +
                     " cannot contain spaces, newlines or special characters.");
  } else {
    (is_name ? call.session.client.library : call.session.client.library_version) = call[3];
    call.reply.ok();
  }
}

// Without --traces the node checks the texts and forgets them, so programs need not know whether it
// has that flag.
void traceparent(Call& call) {
  auto context = wire::parse_traceparent(call[2]);
  const std::string_view baggage = call.size() > 3 ? call[3] : std::string_view();
  if (call.size() > 4) {
    call.wrong_subcommand();
  } else if (!context) {
    call.reply.error(
        "ERR this is no traceparent of W3C, such as "
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
  } else if (!wire::is_baggage(baggage)) {
    call.reply.error("ERR baggage has at most " + std::to_string(wire::max_baggage_size) +
                     " bytes of ASCII, with other text as %20: user=alice,region=eu%20west");
  } else {
    if (call.server.options().traces != nullptr) {
      context->baggage = baggage;
      call.session.request().set_trace_context(
          std::make_unique<wire::TraceContext>(std::move(*context)));
    }
    call.reply.ok();
  }
}

// ---------------------------------------------------------------- PAUSE

void pause(Call& call) {
  if (call.size() > 4) {
    call.wrong_subcommand();
    return;
  }
  bool writes_only = false;
  if (call.size() == 4) {
    writes_only = is_word(call[3], "WRITE");
    if (!writes_only && !is_word(call[3], "ALL")) {
      call.reply.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
      return;
    }
  }
  const auto ms = parse_integer(call[2]);
  const std::uint64_t now_us = call.server.backend().now().monotonic_us;
  constexpr std::int64_t longest_ms = std::numeric_limits<std::int64_t>::max() / 2000;
  if (!ms || *ms > longest_ms) {
    call.reply.error("ERR timeout is not an integer or out of range");
    return;
  }
  if (*ms < 0) {
    call.reply.error("ERR timeout is negative");
    return;
  }
  // If two pauses overlap, the later end and the stricter mode hold.
  Pause& pause = call.server.pause();
  const bool holds = now_us < pause.until_us;
  pause.writes_only = writes_only && (!holds || pause.writes_only);
  pause.until_us =
      std::max(holds ? pause.until_us : 0, now_us + static_cast<std::uint64_t>(*ms) * 1000);
  call.reply.ok();
}

void unpause(Call& call) {
  call.server.pause() = {};
  call.reply.ok();
}

void unblock(Call& call) {
  if (call.size() > 4) {
    call.wrong_subcommand();
    return;
  }
  const bool error = call.size() == 4 && is_word(call[3], "ERROR");
  if (call.size() == 4 && !error && !is_word(call[3], "TIMEOUT")) {
    call.reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    return;
  }
  const auto id = call.integer(2);
  if (!id) {
    return;
  }
  const auto& sessions = call.server.sessions();
  const auto found = sessions.find(static_cast<std::uint64_t>(*id));
  const auto how = error ? Waiters::End::error : Waiters::End::timeout;
  const bool ended =
      found != sessions.end() && found->second->proxy() == nullptr &&
      (call.server.waiters().end(*found->second, how) || found->second->blocked().interrupt(how));
  call.reply.integer(ended ? 1 : 0);
}

}  // namespace

std::string client_line(const Session& session, std::uint64_t now_us) {
  std::string line = line_about(session, now_us);
  line.pop_back();
  return line;
}

CommandRows client_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"client", nullptr, -2, per_connection, no_keys,
     Group::connection, "2.4.0", ReplyShape::mixed, "subcommand ...",
     "About connections", "that of the subcommand"},
    {"client|getname", getname, 2, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "2.6.9", ReplyShape::bulk_or_nil, "",
     "The name of this connection", "O(1)"},
    {"client|help", container_help, 2, loading | stale | keeps_context, no_keys,
     Group::connection, "5.0.0", ReplyShape::array, "",
     "Help on CLIENT", "O(1)"},
    {"client|id", id, 2, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "5.0.0", ReplyShape::integer, "",
     "The id of this connection", "O(1)"},
    {"client|info", client_info, 2, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "6.2.0", ReplyShape::text, "",
     "Information about this connection", "O(1)"},
    {"client|kill", kill, -3, admin | noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "2.4.0", ReplyShape::mixed,
     "ip:port|[ID client-id] [TYPE normal|master|replica|pubsub] [USER username] [ADDR ip:port] "
     "[LADDR ip:port] [SKIPME yes|no]",
     "Closes connections", "O(N) for all connections"},
    {"client|list", client_list, -2, admin | noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "2.4.0", ReplyShape::text,
     "[TYPE normal|master|replica|pubsub] [ID client-id [client-id ...]]",
     "Information about all connections", "O(N) for all connections"},
    {"client|no-evict", no_evict, 3, admin | noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "7.0.0", ReplyShape::ok, "ON|OFF",
     "Stored and shown, but without effect here", "O(1)"},
    {"client|no-touch", client_no_touch, 3, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "7.2.0", ReplyShape::ok, "ON|OFF",
     "The reads of this client do not protect keys from eviction", "O(1)"},
    {"client|pause", pause, -3, admin | noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "2.9.50", ReplyShape::ok, "timeout [WRITE|ALL]",
     "Pauses clients for some milliseconds", "O(1)"},
    {"client|reply", reply, 3, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "3.2.0", ReplyShape::ok, "ON|OFF|SKIP",
     "Switches replies to this connection on or off", "O(1)"},
    {"client|setinfo", setinfo, 4, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "7.2.0", ReplyShape::ok, "LIB-NAME|LIB-VER value",
     "Names the client library and its version", "O(1)"},
    {"client|setname", setname, 3, noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "2.6.9", ReplyShape::ok, "name",
     "Names this connection", "O(1)"},
    {"client|traceparent", traceparent, -3, noscript | loading | stale | keeps_context |
     acl_connection, no_keys,
     Group::starling, "0.2.0", ReplyShape::ok, "traceparent [baggage]",
     "Sets the W3C trace context of the next command or transaction", "O(1)"},
    {"client|unblock", unblock, -3, admin | noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "5.0.0", ReplyShape::integer, "client-id [TIMEOUT|ERROR]",
     "Ends the wait of a blocked client, with a timeout or an error",
     "O(log N) for the blocked clients"},
    {"client|unpause", unpause, 2, admin | noscript | loading | stale | keeps_context, no_keys,
     Group::connection, "6.2.0", ReplyShape::ok, "",
     "Ends a pause", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
