// Commands that set up a connection: protocol, database, user.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "crdt/types/string.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/client_name.h"
#include "server/resp/session/permissions.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

constexpr std::string_view wrong_password =
    "WRONGPASS invalid username-password pair or user is disabled.";
constexpr std::string_view too_many_logins =
    "ERR too many logins from this address are waiting for their check; try again later";

void ping(Call& call) {
  if (call.size() > 2) {
    call.wrong_arity();
    return;
  }
  const bool has_message = call.size() == 2;
  if (call.session.subscriptions().any() && call.reply.protocol() == Protocol::resp2) {
    // A subscriber in RESP2 recognises replies between messages by their form.
    call.reply.array(2);
    call.reply.bulk("pong");
    call.reply.bulk(has_message ? call[1] : "");
  } else if (has_message) {
    call.reply.bulk(call[1]);
  } else {
    call.reply.simple("PONG");
  }
}

void echo(Call& call) { call.reply.bulk(call[1]); }

void quit(Call& call) {
  call.reply.ok();
  call.session.close();
}

void reset(Call& call) {
  call.session.reset();
  call.reply.simple("RESET");
}

void select(Call& call) {
  const auto index = call.integer(1);
  if (!index) {
    return;
  }
  if (*index < 0 || static_cast<std::uint64_t>(*index) >= call.server.options().databases) {
    call.reply.error("ERR DB index is out of range");
    return;
  }
  call.session.db = static_cast<std::uint8_t>(*index);
  call.reply.ok();
}

// Checks a password, for which the command waits and then runs again. Returns the user, or null
// after an error was answered and while the command waits.
std::shared_ptr<const User> check_password(Call& call, std::string_view user,
                                           std::string_view password) {
  Session& session = call.session;
  if (call.tx != nullptr) {
    call.reply.error("ERR a login within MULTI is not possible, because it may have to wait");
    return nullptr;
  }
  auto result = session.auth().check_password(user, password);
  if (!result) {
    return nullptr;
  }
  if (!result->user && !call.server.users().are_known()) {
    call.reply.error("LOADING " + std::string(call.server.users().why_unknown()));
  } else if (!result->user) {
    log_failed_login(session, call[0], user);
    if (AccessTools* const tools = call.server.options().access_tools) {
      tools->refused_login(session.remote());
    }
    call.reply.error(result->is_busy ? too_many_logins : wrong_password);
  }
  return std::move(result->user);
}

void auth(Call& call) {
  if (call.size() > 3) {
    call.syntax_error();
  } else if (call.size() == 2 && call.server.users().default_user()->needs_no_password) {
    call.reply.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  } else if (auto user =
                 check_password(call, call.size() == 2 ? "default" : call[1], call.args.back())) {
    call.session.auth().log_in(std::move(user));
    call.reply.ok();
  }
}

void describe_server(Call& call) {
  const std::string& zone = call.server.options().zone;
  call.reply.map(zone.empty() ? 7 : 8);
  call.reply.bulk("server");
  call.reply.bulk("redis");
  call.reply.bulk("version");
  call.reply.bulk(compatible_redis_version);
  call.reply.bulk("proto");
  call.reply.integer(static_cast<int>(call.reply.protocol()));
  call.reply.bulk("id");
  call.reply.integer(static_cast<std::int64_t>(call.session.id()));
  call.reply.bulk("mode");
  call.reply.bulk(call.server.is_cluster() ? "cluster" : "standalone");
  call.reply.bulk("role");
  call.reply.bulk("master");  // every node takes writes
  call.reply.bulk("modules");
  call.reply.array(0);
  if (!zone.empty()) {
    call.reply.bulk("availability_zone");
    call.reply.bulk(zone);
  }
}

// All arguments are checked before any of them takes effect.
void hello(Call& call) {
  std::optional<Protocol> protocol;
  if (call.size() > 1) {
    const auto version = parse_integer(call[1]);
    if (!version) {
      call.reply.error("ERR Protocol version is not an integer or out of range");
      return;
    }
    if (*version != 2 && *version != 3) {
      call.reply.error("NOPROTO unsupported protocol version");
      return;
    }
    protocol = *version == 2 ? Protocol::resp2 : Protocol::resp3;
  }
  std::optional<std::string_view> name;
  std::shared_ptr<const User> user;
  for (std::size_t i = 2; i < call.size(); ++i) {
    const std::size_t left = call.size() - 1 - i;
    if (is_word(call[i], "AUTH") && left >= 2) {
      user = check_password(call, call[i + 1], call[i + 2]);
      if (!user) {
        return;
      }
      i += 2;
    } else if (is_word(call[i], "SETNAME") && left >= 1) {
      name = call[++i];
      if (!is_client_name(*name)) {
        call.reply.error(bad_client_name);
        return;
      }
    } else {
      call.reply.error("ERR Syntax error in HELLO option '" + std::string(call[i].substr(0, 128)) +
                       "'");
      return;
    }
  }
  if (user) {
    call.session.auth().log_in(std::move(user));
  } else if (call.session.auth().needs_login()) {
    call.reply.error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
        "protocol version at the same time");
    return;
  }
  if (name) {
    call.session.client.name = *name;
  }
  if (protocol) {
    call.reply.set_protocol(*protocol);
  }
  describe_server(call);
}

bool is_auth_secret(Args /*args*/, std::size_t i) { return i > 0; }

// The two words after AUTH.
bool is_hello_secret(Args args, std::size_t i) {
  return (i >= 1 && is_word(args[i - 1], "AUTH")) || (i >= 2 && is_word(args[i - 2], "AUTH"));
}

}  // namespace

CommandRows connection_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"ping", ping, -1, fast | repeatable | allow_subscribed, no_keys,
     Group::connection, "1.0.0", ReplyShape::mixed, "[message]",
     "Returns PONG, or the message", "O(1)"},
    {"echo", echo, 2, loading | stale | fast | repeatable, no_keys,
     Group::connection, "1.0.0", ReplyShape::bulk, "message",
     "Returns the message", "O(1)"},
    {"quit", quit, -1, noscript | loading | stale | fast | no_auth | allow_busy | allow_subscribed |
     never_queued | per_connection, no_keys,
     Group::connection, "1.0.0", ReplyShape::ok, "",
     "Closes the connection", "O(1)"},
    {"reset", reset, 1, noscript | loading | stale | fast | no_auth | allow_busy |
     allow_subscribed | never_queued | per_connection, no_keys,
     Group::connection, "6.2.0", ReplyShape::status, "",
     "Resets the state of the connection", "O(N) for the subscriptions and the watched keys"},
    {"auth", auth, -2, noscript | loading | stale | fast | no_auth | allow_busy | per_connection,
     no_keys,
     Group::connection, "1.0.0", ReplyShape::ok, "[username] password",
     "Logs in", "O(1)", "", is_auth_secret},
    {"hello", hello, -1, noscript | loading | stale | fast | no_auth | allow_busy | per_connection,
     no_keys,
     Group::connection, "6.0.0", ReplyShape::map,
     "[protover [AUTH username password] [SETNAME clientname]]",
     "Chooses the protocol and returns information about the server", "O(1)", "", is_hello_secret},
    {"select", select, 2, loading | stale | fast | repeatable | selects_db | per_connection,
     no_keys,
     Group::connection, "1.0.0", ReplyShape::ok, "index",
     "Chooses the database of this connection", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
