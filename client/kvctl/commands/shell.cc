// The command shell: one connection for many commands, those of kvctl and those of Redis.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/line_editor.h"
#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/help.h"
#include "client/kvctl/commands/parse.h"
#include "client/kvctl/redis/words.h"
#include "common/try.h"

namespace starling::cli {
namespace {

std::string history_file() {
  const char* home = std::getenv("HOME");
  return home == nullptr || *home == '\0' ? std::string() : std::string(home) + "/.kvctl_history";
}

// Lines with passwords stay out of the history.
bool may_have_secrets(const std::vector<std::string>& words) {
  constexpr std::array<std::string_view, 6> names{"ACL",   "AUTH",    "CONFIG",
                                                  "HELLO", "MIGRATE", "USER"};
  const std::size_t name = !words.empty() && words.front() == "redis" ? 1 : 0;
  return words.size() > name &&
         std::ranges::find(names, migration::upper_case(words[name])) != names.end();
}

// True for a line such as `set k v ex 10`: kvctl and Redis both have the name, and the line has
// more arguments than kvctl takes and none of its options.
bool has_arguments_of_redis(const CommandSpec& command, const std::vector<std::string>& words) {
  constexpr std::array<std::string_view, 4> names{"set", "scan", "wait", "restore"};
  const auto is_option = [](const std::string& word) {
    return word.size() > 1 && word[0] == '-' && (word[1] < '0' || word[1] > '9');
  };
  return words == std::vector<std::string>{"scan", "0"} ||
         (std::ranges::find(names, command.name) != names.end() &&
          words.size() - 1 > command.positionals.size() && std::ranges::none_of(words, is_option));
}

// The database that this command selects, if it is a SELECT.
std::optional<std::uint8_t> selected_database(const std::vector<std::string>& words) {
  const auto db =
      words.size() == 2 && redis_name(words) == "SELECT" ? parse_count(words[1]) : std::nullopt;
  return db ? std::optional(static_cast<std::uint8_t>(*db)) : std::nullopt;
}

struct Login {
  std::string user;  // empty: none
  std::string password;
};

// The login of a connection after this command has succeeded, if the command changes it.
std::optional<Login> login_after(const std::vector<std::string>& words) {
  const std::string name = redis_name(words);
  if (name == "AUTH" && words.size() > 1) {
    return Login{words.size() > 2 ? words[1] : "default", words.back()};
  }
  for (std::size_t i = 2; name == "HELLO" && i + 2 < words.size(); i += 2) {  // or SETNAME name
    if (migration::is_word(words[i], "AUTH")) {
      return Login{words[i + 1], words[i + 2]};
    }
  }
  return name == "RESET" ? std::optional(Login()) : std::nullopt;
}

// The node's state of a connection between WATCH or MULTI and EXEC.
struct Transaction {
  bool watches = false;
  bool has_begun = false;   // by MULTI
  bool is_lost = false;     // with its connection; the rest of it must not run
  bool lacks_line = false;  // the shell could not send one of its lines
  std::vector<std::vector<std::string>> queued{};
};

class Shell {
 public:
  explicit Shell(Session& session)
      : session_(session),
        editor_([this] { return names(); },
                [this](const std::string& prefix) { return keys(prefix); }, history_file()) {}

  int run() {
    if (editor_.is_terminal()) {
      print_line("Commands of kvctl and of Redis; `help` lists the first. Ctrl-D ends.");
      (void)flush_output();
    }
    int status = exit_ok;
    while (auto line = editor_.read(prompt())) {
      const auto words = split_words(*line);
      if (!words) {
        status = usage(words.error().message, session_.globals().json);
      } else if (!words->empty()) {
        if (!may_have_secrets(*words)) {
          editor_.remember(*line);
        }
        if (const std::string name = redis_name(*words); name == "EXIT" || name == "QUIT") {
          return end(status);
        }
        status = execute(*words);
      }
      const bool is_command = !words || (!words->empty() && words->front() != "help");
      transaction_.lacks_line |= transaction_.has_begun && is_command && status == exit_usage;
      if (!flush_output()) {
        return exit_failed;
      }
    }
    if (editor_.is_terminal()) {
      print_line("");
    }
    return end(status);
  }

 private:
  int end(int status) const {
    return transaction_.has_begun ? fail_transaction("the shell ends before its EXEC") : status;
  }

  int fail_transaction(std::string_view why) const {
    return fail(session_.globals(),
                {.exit = exit_failed,
                 .code = "transaction_discarded",
                 .what = fmt::format("redis: the transaction is discarded: {}", why),
                 .where = {},
                 .cause = {},
                 .advice = "none of its queued commands has run; begin it again"});
  }

  // The commands of kvctl, and those that the node knows of Redis.
  std::vector<std::string> names() {
    std::vector<std::string> names = command_names();
    if (auto redis = connection()) {
      if (const auto list = (*redis)->call({"COMMAND", "LIST"})) {
        for (const migration::RedisReply& name : list->parts) {
          names.push_back(migration::upper_case(name.text));
        }
      }
    }
    std::ranges::sort(names);
    return names;
  }

  // Only those that need no quotes, and none if there are many, whose common prefix would mislead.
  std::vector<std::string> keys(const std::string& prefix) {
    constexpr std::int64_t max = 200;
    const auto page = session_.client().call<Page>({.code = CommandCode::scan,
                                                    .db = session_.globals().db,
                                                    .key = prefix,
                                                    .args = {""},
                                                    .number = max},
                                                   {.deadline = std::chrono::seconds(1)});
    std::vector<std::string> keys =
        page && page->cursor.empty() ? page->items : std::vector<std::string>();
    std::erase_if(keys, [](const std::string& key) {
      return escaped(key) != key || key.find_first_of(" \"'\\") != std::string::npos;
    });
    return keys;
  }

  // False if the node does not know this Redis command.
  bool explain_redis_command(const std::string& name) {
    const auto redis = transaction_.has_begun ? std::unexpected(Failure()) : connection();
    const auto docs = redis ? (*redis)->call({"COMMAND", "DOCS", name}) : std::unexpected("");
    if (!docs || docs->parts.size() != 2) {
      return false;
    }
    print_line(styled(Style::bold, escaped(migration::upper_case(name))) + ", a Redis command");
    const std::vector<migration::RedisReply>& facts = docs->parts[1].parts;
    for (std::size_t i = 0; i + 1 < facts.size(); i += 2) {
      if (!facts[i + 1].text.empty()) {
        print_line(fmt::format("  {:<12}{}", escaped(facts[i].text), escaped(facts[i + 1].text)));
      }
    }
    return true;
  }

  std::string prompt() const {
    const std::uint8_t db = session_.globals().db;
    return fmt::format("{}{}> ", session_.where(), db == 0 ? "" : fmt::format("[{}]", db));
  }

  static int usage(const std::string& problem, bool as_json) {
    (void)flush_output();
    fmt::print(stderr, "{}\n",
               as_json ? json_failure("usage", problem, {}, {}, {}) : escaped(problem));
    return exit_usage;
  }

  // The commands of kvctl use another connection, so they would run outside of a transaction.
  bool is_for_redis(const std::vector<std::string>& words) const {
    if (transaction_.has_begun || transaction_.is_lost) {
      return words.front() != "help";
    }
    const CommandSpec* command = find_command(words.front());
    return command == nullptr ? !words.front().starts_with("-")
                              : has_arguments_of_redis(*command, words);
  }

  int execute(std::vector<std::string> words) {
    if (words.front() == "shell") {
      return usage("the shell is already running", session_.globals().json);
    }
    if (words.front() == "redis" && words.size() > 1 && !words[1].starts_with("-")) {
      words.erase(words.begin());
      return ask(words);
    }
    if (words == std::vector<std::string>{"clear"} && !transaction_.has_begun) {
      print(stdout_is_terminal() ? "\x1b[H\x1b[2J" : "");
      return exit_ok;
    }
    if (words.size() == 2 && words.front() == "help" && find_command(words[1]) == nullptr &&
        explain_redis_command(words[1])) {
      return exit_ok;
    }
    if (is_for_redis(words)) {
      return ask(words);
    }
    const Globals usual = session_.globals();
    auto parsed = parse(words, usual);
    if (!parsed && words.size() == 3 && words.front() == "set" && words[2].size() == 2 &&
        parsed.error().code == BasicError::Code::unknown) {
      return ask(words);  // `set k -v`
    }
    if (!parsed) {
      return usage(parsed.error().message, asks_for_json(words).value_or(usual.json));
    }
    if (parsed->help || parsed->call.command == nullptr) {
      print(parsed->call.command == nullptr ? overview() : help_for(*parsed->call.command));
      return exit_ok;
    }
    session_.set_globals(std::move(parsed->globals));
    const int status = run_command(session_, parsed->call);
    session_.set_globals(usual);
    return status;
  }

  // Sends a command of Redis. The connection stays, so MULTI and SELECT work.
  int ask(const std::vector<std::string>& words) {
    if (transaction_.is_lost) {
      return answer_in_lost_transaction(words);
    }
    if (transaction_.lacks_line && redis_name(words) == "EXEC") {
      if (redis_ && !redis_->call({"DISCARD"})) {
        redis_.reset();  // the node forgets the transaction with its connection
      }
      transaction_ = {};
      return fail_transaction("one of its lines could not be sent");
    }
    const ShellState state{.in_transaction = transaction_.has_begun,
                           .catches_ctrl_c = editor_.is_terminal()};
    if (has_endless_reply(words) && !transaction_.has_begun) {
      return print_messages(session_, words, state);
    }
    const auto redis = connection();
    if (!redis) {
      note_lost_connection(redis_name(words));
      return fail(session_.globals(), redis.error());
    }
    const RedisOutcome outcome = ask_redis(session_, **redis, words, state);
    if ((*redis)->is_broken()) {
      note_lost_connection(redis_name(words));
    } else {
      follow(words, outcome);
    }
    return outcome.exit;
  }

  // Keeps the transaction and the database as the node has them after this command.
  void follow(const std::vector<std::string>& words, const RedisOutcome& outcome) {
    const std::string name = redis_name(words);
    if (name == "EXEC" && transaction_.has_begun) {
      const auto queued = std::exchange(transaction_, {}).queued;
      const auto& replies = outcome.reply.parts;
      for (std::size_t i = 0; i < std::min(queued.size(), replies.size()); ++i) {
        if (!replies[i].is_error()) {
          take_over(queued[i]);
        }
      }
    } else if (outcome.exit != exit_ok) {
      return;
    } else if (name == "DISCARD" || name == "RESET") {
      end_transaction(name);
    } else if (transaction_.has_begun) {
      transaction_.queued.push_back(words);
    } else if (name == "MULTI") {
      transaction_.has_begun = true;
    } else if (name == "WATCH" || name == "UNWATCH") {
      transaction_.watches = name == "WATCH";
    } else {
      take_over(words);
    }
  }

  // `name` is the command that got no reply. The lines behind it count on its effect.
  void note_lost_connection(const std::string& name) {
    if (ends_transaction(name)) {
      end_transaction(name);
      return;
    }
    transaction_.has_begun = transaction_.has_begun || name == "MULTI";
    transaction_.is_lost = transaction_.has_begun || transaction_.watches || name == "WATCH";
  }

  int answer_in_lost_transaction(const std::vector<std::string>& words) {
    const std::string name = redis_name(words);
    const bool ends = ends_transaction(name);
    if (ends) {
      end_transaction(name);
    } else if (name == "MULTI") {
      transaction_.has_begun = true;
    }
    if (ends && name != "EXEC") {
      print_line(session_.globals().json ? R"("OK")" : "OK");
      return exit_ok;
    }
    return fail(session_.globals(),
                {.exit = exit_failed,
                 .code = "transaction_lost",
                 .what = fmt::format(
                     "redis: {} was not sent: the transaction was lost with its connection", name),
                 .where = session_.where(),
                 .cause = {},
                 .advice = ends ? "none of its queued commands has run; begin it again"
                                : "end it with DISCARD, and begin it again"});
  }

  bool ends_transaction(const std::string& name) const {
    return name == "EXEC" || name == "DISCARD" || name == "RESET" ||
           (name == "UNWATCH" && !transaction_.has_begun);
  }

  void end_transaction(const std::string& name) {
    transaction_ = {};
    if (name == "RESET") {
      take_over({name});
    }
  }

  // The commands of kvctl and later connections get the database and the user that this command has
  // chosen.
  void take_over(const std::vector<std::string>& words) {
    Globals globals = session_.globals();
    globals.db = redis_name(words) == "RESET" ? 0 : selected_database(words).value_or(globals.db);
    session_.set_globals(std::move(globals));
    if (auto login = login_after(words)) {
      session_.log_in(std::move(login->user), std::move(login->password));
    }
  }

  std::expected<migration::RedisConnection*, Failure> connection() {
    if (redis_ && redis_->is_broken()) {
      redis_.reset();
    }
    if (!redis_) {
      auto opened = TRY(open_node_redis(session_));
      redis_.emplace(std::move(opened));
    }
    return &*redis_;
  }

  Session& session_;
  std::optional<migration::RedisConnection> redis_;
  Transaction transaction_;
  LineEditor editor_;
};

}  // namespace

int run_shell(Session& session, const Invocation&) { return Shell(session).run(); }

}  // namespace starling::cli
