// The command redis: sends any command of Redis to the node's port for Redis clients.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <optional>
#include <string_view>
#include <sys/socket.h>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/words.h"

namespace starling::cli {
namespace {

using migration::RedisReply;

constexpr std::chrono::milliseconds no_timeout{0};

// While it lives, Ctrl-C shuts a socket down, which ends the wait for a reply. A signal handler can
// reach only static data, so there is one guard at a time.
class CtrlCGuard {
 public:
  CtrlCGuard(bool is_wanted, int socket) : is_wanted_(is_wanted) {
    was_pressed_ = false;
    if (is_wanted_) {
      socket_ = socket;
      usual_ = std::signal(SIGINT, on_signal);
    }
  }
  ~CtrlCGuard() {
    if (is_wanted_) {
      (void)std::signal(SIGINT, usual_);
    }
  }
  CtrlCGuard(const CtrlCGuard&) = delete;
  CtrlCGuard& operator=(const CtrlCGuard&) = delete;

  [[nodiscard]] bool was_pressed() const { return is_wanted_ && was_pressed_; }

 private:
  static void on_signal(int) {
    was_pressed_ = true;
    (void)::shutdown(socket_, SHUT_RDWR);
  }

  static inline std::atomic<int> socket_ = -1;
  static inline std::atomic<bool> was_pressed_ = false;
  bool is_wanted_;
  void (*usual_)(int) = SIG_DFL;
};

// As redis-cli prints it: lists have numbers, texts have quotes. In a pipe a text stands alone,
// and an empty line keeps the place of a nil.
void print_reply(const Globals& globals, const RedisReply& reply, const std::string& indent = "") {
  switch (reply.kind) {
    case RedisReply::Kind::nil:
      print_line(stdout_is_terminal() ? "(nil)" : "");
      break;
    case RedisReply::Kind::integer:
      print_line(stdout_is_terminal() ? fmt::format("(integer) {}", reply.integer)
                                      : std::to_string(reply.integer));
      break;
    case RedisReply::Kind::list:
      if (reply.parts.empty()) {
        print_line(stdout_is_terminal() ? "(empty array)" : "");
      }
      for (std::size_t i = 0; i < reply.parts.size(); ++i) {
        if (stdout_is_terminal()) {
          const std::string number = fmt::format("{}) ", i + 1);
          print(i == 0 ? number : indent + number);
          print_reply(globals, reply.parts[i], indent + std::string(number.size(), ' '));
        } else {
          print_reply(globals, reply.parts[i]);
        }
      }
      break;
    case RedisReply::Kind::text:
      print_bytes(globals, reply.text);
      break;
    case RedisReply::Kind::error:
      print_bytes(globals, "(error) " + reply.text);
      break;
  }
}

std::string json_of(const RedisReply& reply) {
  switch (reply.kind) {
    case RedisReply::Kind::nil:
      return "null";
    case RedisReply::Kind::integer:
      return std::to_string(reply.integer);
    case RedisReply::Kind::list: {
      std::string list;
      for (const RedisReply& part : reply.parts) {
        list += (list.empty() ? "" : ",") + json_of(part);
      }
      return "[" + list + "]";
    }
    case RedisReply::Kind::error:
      return json_failure("redis", reply.text, {}, {}, {});
    default:
      return json_bytes(reply.text);
  }
}

int exit_for(const RedisReply& reply) {
  if (reply.is_error("WRONGTYPE")) {
    return exit_wrong_type;
  }
  return reply.is_error("NOPERM") ? exit_refused : exit_failed;
}

Failure reply_failure(const RedisReply& error) {
  return {.exit = exit_for(error),
          .code = "redis",
          .what = escaped(error.text),
          .where = {},
          .cause = {},
          .advice = {}};
}

// A list, such as the reply to EXEC, may have errors among its parts. The first one counts.
int exit_for_parts(const RedisReply& reply) {
  for (const RedisReply& part : reply.parts) {
    if (const int exit = part.is_error() ? exit_for(part) : exit_for_parts(part); exit != exit_ok) {
      return exit;
    }
  }
  return exit_ok;
}

Failure connection_failure(const Session& session, const migration::RedisConnection& redis,
                           const std::string& error, std::string_view advice_if_closed) {
  const bool is_late = redis.has_timed_out();
  return {.exit = is_late ? exit_timeout : exit_cannot_connect,
          .code = "connection",
          .what = fmt::format("redis: {}", error),
          .where = session.where(),
          .cause = {},
          .advice =
              std::string(is_late ? "a command that waits, such as BLPOP, needs a longer --timeout"
                                  : advice_if_closed)};
}

Failure resp3_failure() {
  return usage_failure("redis: HELLO 3 changes to RESP3, and kvctl reads only RESP2",
                       "send HELLO 2, or use `redis-cli -3`");
}

Failure interruption_failure() {
  return {.exit = exit_failed,
          .code = "interrupted",
          .what = "redis: Ctrl-C has ended the wait; the command may have taken effect",
          .where = {},
          .cause = {},
          .advice = {}};
}

// True for a command whose reply is a text of several lines for people.
bool has_report_as_reply(const std::vector<std::string>& words) {
  constexpr std::array<std::string_view, 7> names{"INFO",   "CLIENT", "CLUSTER", "LATENCY",
                                                  "LOLWUT", "MEMORY", "DEBUG"};
  return std::ranges::find(names, redis_name(words)) != names.end();
}

void print_report(std::string_view text) {
  do {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_suffix(line.ends_with('\r') ? 1 : 0);
    print_line(escaped(line));
  } while (!text.empty());
}

void show_reply(const Globals& globals, const std::vector<std::string>& words,
                const RedisReply& reply) {
  using enum RedisReply::Kind;
  const bool is_nothing = reply.kind == nil || (reply.kind == list && reply.parts.empty());
  if (globals.json) {
    print_line(json_of(reply));
  } else if (stdout_is_terminal() && !globals.raw && reply.kind == text &&
             has_report_as_reply(words)) {
    print_report(reply.text);
  } else if (stdout_is_terminal() || !is_nothing) {
    print_reply(globals, reply);
  }
}

// UNSUBSCRIBE and its relatives answer once for each name.
std::size_t replies_to(const std::vector<std::string>& words) {
  return redis_name(words).ends_with("UNSUBSCRIBE") && words.size() > 2 ? words.size() - 1 : 1;
}

// The address in "MOVED 3999 127.0.0.1:6381", if the command may follow it. A transaction is bound
// to its connection, and --all-shards would repeat the command at the owner.
std::optional<std::string> redirection_in(const RedisReply& reply, const Session& session,
                                          ShellState& shell) {
  constexpr int max_redirections = 5;
  if (!reply.is_error("MOVED") || shell.in_transaction || session.globals().shard ||
      ++shell.redirections > max_redirections) {
    return std::nullopt;
  }
  const auto redirect = migration::redirect_of(reply, session.redis_address);
  return redirect ? std::optional(redirect->address) : std::nullopt;
}

// True for a command that people expect to reach all data or all users.
bool covers_one_shard(const std::vector<std::string>& words) {
  using migration::is_word;
  return is_word(words.front(), "DBSIZE", "FLUSHALL", "FLUSHDB", "KEYS", "SCAN") ||
         (is_word(words.front(), "ACL", "FUNCTION", "SCRIPT") && words.size() > 1 &&
          is_word(words[1], "SETUSER", "DELUSER", "LOAD", "DELETE", "FLUSH", "RESTORE"));
}

void name_trace(migration::RedisConnection& redis, const Trace& trace) {
  const auto named = trace.baggage.empty()
                         ? redis.call({"CLIENT", "TRACEPARENT", trace.traceparent})
                         : redis.call({"CLIENT", "TRACEPARENT", trace.traceparent, trace.baggage});
  if (!named && !redis.is_broken()) {
    fmt::print(stderr, "kvctl: redis: the trace does not have this command: {}\n",
               escaped(named.error().message));
  }
}

int print_messages_of(std::expected<migration::RedisConnection, Failure> redis,
                      const Session& session, const std::vector<std::string>& words,
                      ShellState shell) {
  if (!redis) {
    return fail(session.globals(), redis.error());
  }
  const CtrlCGuard ctrl_c(shell.catches_ctrl_c, redis->descriptor());
  redis->ask({words.begin(), words.end()});
  while (true) {
    const auto message = redis->read();
    if (ctrl_c.was_pressed()) {
      print_line("");
      return exit_ok;
    }
    if (!message) {
      return fail(session.globals(),
                  connection_failure(session, *redis, message.error().message, {}));
    }
    if (const auto owner = redirection_in(*message, session, shell)) {
      return print_messages_of(open_redis_at(session, *owner, no_timeout), session, words, shell);
    }
    if (message->is_error()) {
      return fail(session.globals(), reply_failure(*message));
    }
    show_reply(session.globals(), words, *message);
    if (!flush_output()) {
      return exit_ok;
    }
  }
}

}  // namespace

int run_redis(Session& session, const Invocation& call) {
  if (has_endless_reply(call.args)) {
    return print_messages(session, call.args);
  }
  auto redis = open_node_redis(session);
  return redis ? ask_redis(session, *redis, call.args).exit
               : fail(session.globals(), redis.error());
}

std::string redis_name(const std::vector<std::string>& words) {
  return words.empty() ? std::string() : migration::upper_case(words.front());
}

bool has_endless_reply(const std::vector<std::string>& words) {
  constexpr std::array<std::string_view, 4> names{"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE",
                                                  "MONITOR"};
  return std::ranges::find(names, redis_name(words)) != names.end();
}

int print_messages(Session& session, const std::vector<std::string>& words, ShellState shell) {
  return print_messages_of(open_node_redis(session, no_timeout), session, words, shell);
}

RedisOutcome ask_redis(const Session& session, migration::RedisConnection& redis,
                       const std::vector<std::string>& words, ShellState shell) {
  const Globals& globals = session.globals();
  if (redis_name(words) == "HELLO" && words.size() > 1 && words[1] == "3") {
    return {.exit = fail(globals, resp3_failure())};
  }
  // EXEC would give more replies than it counts.
  if (shell.in_transaction && replies_to(words) > 1) {
    return {.exit = fail(globals,
                         usage_failure(fmt::format("redis: {} takes one name within a transaction",
                                                   redis_name(words)),
                                       "send it once for each name"))};
  }
  const CtrlCGuard ctrl_c(shell.catches_ctrl_c, redis.descriptor());
  if (globals.trace && !shell.in_transaction) {
    name_trace(redis, *globals.trace);
  }
  redis.ask({words.begin(), words.end()});
  auto reply = redis.read();
  for (std::size_t left = replies_to(words);
       left > 1 && reply && reply->kind == RedisReply::Kind::list; --left) {
    show_reply(globals, words, *reply);
    reply = redis.read();
  }
  if (!reply) {
    return {.exit = fail(globals,
                         ctrl_c.was_pressed()
                             ? interruption_failure()
                             : connection_failure(
                                   session, redis, reply.error().message,
                                   "check whether the node runs; a write may have taken effect"))};
  }
  if (const auto address = redirection_in(*reply, session, shell);
      address && redis_name(words) != "WATCH") {
    auto owner = open_redis_at(session, *address);
    return owner ? ask_redis(session, *owner, words, shell)
                 : RedisOutcome{.exit = fail(globals, owner.error())};
  }
  if (reply->is_error()) {
    return {.exit = fail(globals, reply_failure(*reply)), .reply = std::move(*reply)};
  }
  show_reply(globals, words, *reply);
  if (!globals.shard && !session.shard_name.empty() && covers_one_shard(words)) {
    note_single_shard(globals, "redis", session.shard_name);
  }
  return {.exit = reply->kind == RedisReply::Kind::nil ? exit_not_found : exit_for_parts(*reply),
          .reply = std::move(*reply)};
}

}  // namespace starling::cli
