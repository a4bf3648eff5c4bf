#include "client/kvctl/base/output.h"

#include <cstdio>

#include <fmt/format.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/terminal.h"

namespace starling::cli {
namespace {

struct Hint {
  std::string_view cause;
  std::string_view advice;
};

constexpr Hint wrong_port{
    "that port belongs to another listener (RESP, peer, HTTP), another program or another version",
    "use the client address from kvd's `ready` line (port 7001 by default)"};
constexpr Hint silent_port{
    "that port belongs to another listener (RESP, HTTP) or program, which waits for more; or the "
    "node is stuck, or packets are being lost",
    wrong_port.advice};
constexpr Hint wrong_certificate{
    "the certificate files of kvctl are missing or belong to another cluster, the node has old "
    "ones, or that is the peer port",
    "pass the client's files with --tls-ca, --tls-cert and --tls-key; `kvctl cert show FILE` "
    "prints names and dates"};
constexpr Hint no_tls{"kvd runs without certificates there, or the port belongs to another program",
                      "omit --tls-ca, --tls-cert and --tls-key, and unset $KVCTL_TLS_CA, "
                      "$KVCTL_TLS_CERT and $KVCTL_TLS_KEY"};

Hint hint(ErrorCode code) {
  switch (code) {
    case ErrorCode::unreachable:
      return {"no kvd runs there, that port belongs to another listener, or a firewall blocks it",
              "check that kvd is running, and pass its --client address with -n ADDR"};
    case ErrorCode::protocol:
      return wrong_port;
    case ErrorCode::timeout:
      return {"the node is overloaded or stuck, or packets are being lost",
              "try again with a longer --timeout; ask another node with `kvctl -n ADDR status`"};
    case ErrorCode::behind:
      return {"this node has not yet received what you have seen elsewhere",
              "wait a moment, or see `kvctl status` for its lag"};
    case ErrorCode::not_ready:
      return {"it is starting, catching up for the first time, paused or stopping",
              "wait, or name another node with -n ADDR"};
    case ErrorCode::wrong_type:
      return {"the key has a different type than the command expects",
              "`kvctl type KEY` says what it is"};
    case ErrorCode::not_a_number:
      return {"the value is text",
              "`kvctl get KEY` shows it; `kvctl set KEY 0` makes it a counter"};
    case ErrorCode::overflow:
      return {"counters have 64 bits", "use a smaller step"};
    case ErrorCode::too_large:
      return {"a limit of the node protects its memory",
              "use a shorter key, split the value or the batch, or start kvd with a larger "
              "--max-value"};
    case ErrorCode::no_space:
      return {"the disk of the node is nearly full", "free space there; reads still work"};
    case ErrorCode::busy:
      return {"the node has more work than it can queue", "try again in a moment"};
    case ErrorCode::refused:
      return {"the policy of this node or the permissions of the user do not allow it",
              "log in as a user with this permission (--user NAME), or change the flag that the "
              "node names"};
    case ErrorCode::storage:
      return {"data on its disk is corrupt", "do not delete anything; see the log of kvd"};
    case ErrorCode::unsupported:
      return {"kvctl and kvd are of different versions",
              "compare `kvctl version` and `kvd --version`"};
    case ErrorCode::bad_request:
    case ErrorCode::closed:
      break;
  }
  return {};
}

Hint hint_before_greeting(const Error& error) {
  if (error.reason == ErrorReason::tls_unsupported) {
    return no_tls;
  }
  if (error.reason == ErrorReason::tls_required || error.reason == ErrorReason::tls_failed) {
    return wrong_certificate;
  }
  if (error.code == ErrorCode::refused) {
    return {"the name or the password is wrong, or the node requires a login",
            "name the user with --user, and give the password in $KVCTL_PASSWORD or by "
            "--password-file"};
  }
  return error.code == ErrorCode::timeout ? silent_port : hint(error.code);
}

std::string printable(const Globals& globals, std::string_view bytes) {
  return stdout_is_terminal() && !globals.raw ? escaped(bytes) : std::string(bytes);
}

bool nothing_there(Show show, const Value& value) {
  const auto* number = std::get_if<std::int64_t>(&value);
  const auto* text = std::get_if<std::string>(&value);
  return std::holds_alternative<std::monostate>(value) ||
         (show == Show::yes_no && number != nullptr && *number == 0) ||
         (show == Show::type && text != nullptr && *text == "none");
}

bool print_fields(const Globals& globals, const std::vector<std::string>& list) {
  for (std::size_t i = 0; i + 1 < list.size(); i += 2) {
    const bool printed =
        stdout_is_terminal()
            ? print_line(fmt::format("{}  {}", styled(Style::accent, printable(globals, list[i])),
                                     printable(globals, list[i + 1])))
            : print_line(list[i]) && print_line(list[i + 1]);
    if (!printed) {
      return false;
    }
  }
  return true;
}

}  // namespace

int exit_code(ErrorCode code) {
  switch (code) {
    case ErrorCode::unreachable:
    case ErrorCode::protocol:
      return exit_cannot_connect;
    case ErrorCode::timeout:
      return exit_timeout;
    case ErrorCode::behind:
    case ErrorCode::not_ready:
      return exit_unhealthy;
    case ErrorCode::refused:
    case ErrorCode::too_large:
    case ErrorCode::overflow:
    case ErrorCode::no_space:
    case ErrorCode::busy:
    case ErrorCode::unsupported:
      return exit_refused;
    case ErrorCode::wrong_type:
    case ErrorCode::not_a_number:
      return exit_wrong_type;
    case ErrorCode::bad_request:
    case ErrorCode::storage:
    case ErrorCode::closed:
      return exit_failed;
  }
  return exit_failed;
}

Failure describe(const Error& error, std::string_view command, const std::string& where,
                 bool greeted) {
  Hint known = greeted ? hint(error.code) : hint_before_greeting(error);
  if (error.reason == ErrorReason::node_expelled ||
      error.reason == ErrorReason::salvage_unavailable ||
      (error.reason >= ErrorReason::mixed_keys && error.reason <= ErrorReason::splitting)) {
    known = {};  // the message has the remedy
  } else if (error.reason == ErrorReason::shard_unreachable) {
    known = {"the shard of this key is down, or partitioned from here",
             "start one of its members; `kvctl shard status` lists them"};
  }
  Failure failure{.exit = exit_code(error.code),
                  .code = std::string(name(error.code)),
                  .what = fmt::format("{}: {}", command, error.message),
                  .where = where,
                  .cause = std::string(known.cause),
                  .advice = std::string(known.advice)};
  if (error.maybe_applied) {
    failure.what += "; the write may have taken effect";
    failure.advice = "read the key before you repeat it: repeating may count twice";
  }
  return failure;
}

Failure usage_failure(std::string what, std::string advice) {
  return {.exit = exit_usage,
          .code = "usage",
          .what = std::move(what),
          .where = {},
          .cause = {},
          .advice = std::move(advice)};
}

int fail(const Globals& globals, const Failure& failure) {
  flush_output();
  if (globals.json) {
    fmt::print(
        stderr, "{}\n",
        json_failure(failure.code, failure.what, failure.where, failure.cause, failure.advice));
    return failure.exit;
  }
  fmt::print(stderr, "kvctl: {}\n", escaped(failure.what));
  if (!failure.where.empty()) {
    fmt::print(stderr, "  where:  {}\n", escaped(failure.where));
  }
  if (!failure.cause.empty()) {
    fmt::print(stderr, "  likely: {}\n", escaped(failure.cause));
  }
  if (!failure.advice.empty()) {
    fmt::print(stderr, "  do:     {}\n", escaped(failure.advice));
  }
  return failure.exit;
}

int fail(const Globals& globals, const Session& session, std::string_view command,
         const Error& error) {
  return fail(globals, describe(error, command, session.where(), session.greeted()));
}

bool may_pass(const Error& error) {
  return error.reason == ErrorReason::session_ended ||
         (error.code != ErrorCode::refused && error.code != ErrorCode::unsupported &&
          error.code != ErrorCode::protocol);
}

void print_note(const Globals& globals, std::string_view command, std::string_view sentence) {
  flush_output();
  const std::string text = escaped(fmt::format("{}: {}", command, sentence));
  fmt::print(stderr, "{}\n",
             globals.json ? fmt::format(R"({{"note":{}}})", json_bytes(text)) : "kvctl: " + text);
}

bool print_bytes(const Globals& globals, std::string_view bytes) {
  return print_line(printable(globals, bytes));
}

int show_value(const Globals& globals, const CommandSpec& command, const std::string& key,
               const Value& value) {
  const bool nothing = nothing_there(command.show, value);
  const int exit = nothing ? exit_not_found : exit_ok;
  if (globals.json) {
    print_line(json_result(command.show, key, value));
    return exit;
  }
  if (std::holds_alternative<std::monostate>(value)) {
    if (stderr_is_terminal()) {
      fmt::print(stderr, "kvctl: not found: {}\n", escaped(key));
    }
  } else if (std::holds_alternative<Done>(value)) {
    print_line(styled(Style::good, "ok"));
  } else if (const auto* number = std::get_if<std::int64_t>(&value)) {
    print_line(command.show == Show::on_off ? std::string(*number != 0 ? "on" : "off")
                                            : std::to_string(*number));
  } else if (const auto* text = std::get_if<std::string>(&value)) {
    print_bytes(globals, *text);
  } else if (const auto* list = std::get_if<std::vector<std::string>>(&value)) {
    if (command.show == Show::fields) {
      print_fields(globals, *list);
    } else {
      for (const std::string& item : *list) {
        if (!print_bytes(globals, item)) {
          break;
        }
      }
    }
  }
  return exit;
}

Failure file_failure(std::string_view command, std::string_view what, const std::string& path,
                     const std::string& problem) {
  return {.exit = exit_failed,
          .code = "file",
          .what = fmt::format("{}: cannot {} {}: {}", command, what, path, problem),
          .where = {},
          .cause = {},
          .advice = {}};
}

}  // namespace starling::cli
