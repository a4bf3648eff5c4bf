// The command strong: voters, rules, the leader and their status.
#include <algorithm>
#include <chrono>
#include <ranges>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

void print_strong(const std::optional<StrongView>& strong) {
  if (!strong) {
    print_line("no voters, so no key is strong; begin with `kvctl strong voters NAME...`");
    return;
  }
  print_line("leader  " + leader_line(*strong));
  std::vector<std::string> voters;
  for (const auto& [name, is_connected] : strong->voters) {
    voters.push_back(escaped(name) + (is_connected ? "" : styled(Style::bad, " (unreachable)")));
  }
  print_line(fmt::format("voters  {}", fmt::join(voters, ", ")));
  if (strong->rules.empty()) {
    print_line("rules   none; add one with `kvctl strong add`");
  }
  for (const StrongRule& rule : strong->rules) {
    print_line(fmt::format("rule    {}{}", escaped(rule.options()),
                           rule.is_in_force ? "" : styled(Style::warn, "  (pending)")));
  }
  for (const std::string& problem : strong->problems) {
    print_line(styled(Style::warn, "warn") + "    " + escaped(problem));
  }
}

class StrongCommand {
 public:
  StrongCommand(const Session& session, const Invocation& call)
      : call_(call),
        name_("strong " + call.args.front()),
        timeout_(session.globals().timeout_or(call.has("--wait") ? 300s : 60s)),
        session_(with_request_timeout(session.globals())) {}

  int run() {
    const std::string& verb = call_.args.front();
    const std::vector<std::string> names(call_.args.begin() + 1, call_.args.end());
    if (const std::string problem = misuse(verb, names); !problem.empty()) {
      return fail(session_.globals(), usage_failure(name_ + ": " + problem, "kvctl help strong"));
    }
    const Step done = verb == "status"   ? show_status()
                      : verb == "voters" ? set_voters(names)
                      : verb == "lead"   ? set_leader(names.front())
                      : verb == "add"    ? add_rule()
                                         : remove_rule();
    if (!done) {
      return fail(session_.globals(), done.error());
    }
    const auto strong = nlohmann::ordered_json::parse(document_)["strong"];
    session_.globals().json ? (void)print_line(json_line(strong)) : print_strong(view_);
    return verb != "status" || !view_ || (!view_->leader.empty() && view_->problems.empty())
               ? exit_ok
               : exit_unhealthy;
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Step = std::expected<void, Failure>;

  // A node needs five seconds to find that it has no quorum.
  static Globals with_request_timeout(Globals globals) {
    globals.timeout = std::min<std::chrono::milliseconds>(globals.timeout_or(12s), 12s);
    return globals;
  }

  [[nodiscard]] std::string misuse(const std::string& verb,
                                   const std::vector<std::string>& names) const {
    const bool has_rule = verb == "add" || verb == "remove";
    if (!has_rule && verb != "status" && verb != "voters" && verb != "lead") {
      return "the first argument is status, voters, lead, add or remove";
    }
    if (verb == "lead" && names.size() != 1) {
      return "name one voter, or auto";
    }
    if (verb != "lead" && names.empty() == (verb == "voters")) {
      return names.empty() ? "name 1, 3 or 5 members" : "'" + names.front() + "' is not needed";
    }
    if (has_rule != (call_.has("--prefix") || (has_rule && call_.has("--db")))) {
      return has_rule ? "name the keys with --prefix, --db or both"
                      : "--prefix is for add and remove";
    }
    if (call_.has("--accept-loss") && verb != "voters") {
      return "--accept-loss is for voters";
    }
    return call_.has("--voters") && verb != "add" ? "--voters is for add" : "";
  }

  [[nodiscard]] StrongRule rule() const {
    return {call_.has("--db") ? std::optional(session_.globals().db) : std::nullopt,
            call_.option("--prefix")};
  }

  [[nodiscard]] Failure failure_of(const Error& error) const {
    Failure failure = describe(error, name_, session_.where(), session_.greeted());
    if ((session_.greeted() && error.code == ErrorCode::refused) ||
        error.message.contains("libraft")) {
      failure.cause = failure.advice = "";  // the message has the remedy
    } else if (error.code == ErrorCode::unsupported) {
      failure.advice = "upgrade every node to 0.3.0 or later";
    }
    return failure;
  }

  // With --wait, errors that the start of a cluster explains are none yet.
  Result<Value> send(const Command& command) {
    for (;; std::this_thread::sleep_for(200ms)) {
      auto reply = session_.client().execute({command});
      if (reply) {
        return std::move(reply->values.front());
      }
      const ErrorCode code = reply.error().code;
      if (!call_.has("--wait") || Clock::now() >= end_ || code == ErrorCode::bad_request ||
          code == ErrorCode::unsupported) {
        return std::unexpected(reply.error());
      }
    }
  }

  Step show_status() {
    const auto answer = send({.code = CommandCode::status});
    if (!answer) {
      return std::unexpected(failure_of(answer.error()));
    }
    document_ = decode<std::string>(*answer).value_or("");
    auto status = parse_status(document_);
    if (!status) {
      return std::unexpected(malformed_reply(name_, status.error().message, session_.where()));
    }
    view_ = std::move(status->strong);
    return {};
  }

  // `if_late` says what holds if the time runs out.
  Step await(const auto& is_reached, const std::string& if_late) {
    for (;; std::this_thread::sleep_for(20ms)) {
      Step read = show_status();
      if (!read || (view_ && !view_->leader.empty() && is_reached(*view_))) {
        return read;
      }
      if (Clock::now() >= end_) {
        return std::unexpected(
            Failure{.exit = exit_timeout,
                    .code = "timeout",
                    .what = name_ + ": " + if_late,
                    .where = session_.where(),
                    .cause = view_ && !view_->problems.empty() ? view_->problems.front() : "",
                    .advice = "watch `kvctl strong status`, or repeat this command"});
      }
    }
  }

  Step set_voters(const std::vector<std::string>& names) {
    Command command{.code = CommandCode::strong, .args = {"voters"}};
    command.args.insert(command.args.end(), names.begin(), names.end());
    command.number = call_.has("--accept-loss") ? 1 : 0;
    if (const auto sent = send(command); !sent) {
      return std::unexpected(failure_of(sent.error()));
    }
    const auto has_them = [&](const StrongView& view) {
      return std::ranges::is_permutation(view.voters | std::views::keys, names) &&
             std::ranges::count(names, view.leader) > 0 &&
             (command.number == 0 || std::ranges::all_of(view.rules, &StrongRule::is_in_force));
    };
    return await(has_them, "the voters are named, but do not serve yet");
  }

  Step set_leader(const std::string& name) {
    const bool follows = name == "auto";
    Command command{.code = CommandCode::strong, .args = {"lead", name}};
    if (follows) {
      command.args = {"follow"};
    }
    if (const auto sent = send(command); !sent) {
      Failure failure = failure_of(sent.error());
      if (sent.error().message == "this is no command for strong keys") {  // the text of 0.3.0
        failure.advice = "upgrade the leader to 0.4.0 or later";
      }
      return std::unexpected(std::move(failure));
    }
    end_ = std::min(end_, Clock::now() + session_.globals().timeout_or(12s));
    return await([&](const StrongView& view) { return follows || view.leader == name; },
                 follows ? "this node hears no leader" : name + " has not taken over");
  }

  Result<Value> send_rule(const std::string& verb) {
    const StrongRule named = rule();
    return send({.code = CommandCode::strong,
                 .args = {verb, named.db ? std::to_string(*named.db) : "", named.prefix}});
  }

  Step add_rule() {
    if (Step read = show_status(); !read) {
      return read;
    }
    if (call_.has("--voters") && !view_) {
      std::vector<std::string> names;
      const std::string list = call_.option("--voters");
      for (const auto name : std::views::split(list, ',')) {
        names.emplace_back(name.begin(), name.end());
      }
      if (Step named = set_voters(names); !named) {
        return named;
      }
    }
    if (const auto sent = send_rule("add"); !sent) {
      return std::unexpected(failure_of(sent.error()));
    }
    const auto is_in_force = [wanted = rule()](const StrongView& view) {
      return std::ranges::any_of(view.rules, [&](const StrongRule& one) {
        return one.db == wanted.db && one.prefix == wanted.prefix && one.is_in_force;
      });
    };
    return await(is_in_force,
                 "the rule is still pending; its keys answer TRYAGAIN until it is in force, or "
                 "removed");
  }

  Step remove_rule() {
    const auto sent = send_rule("remove");
    if (!sent) {
      return std::unexpected(failure_of(sent.error()));
    }
    if (!decode<bool>(*sent).value_or(true)) {
      return std::unexpected(Failure{.exit = exit_not_found,
                                     .code = "not_found",
                                     .what = name_ + ": there is no rule " + rule().options(),
                                     .where = session_.where(),
                                     .cause = {},
                                     .advice = "`kvctl strong status` lists the rules"});
    }
    return show_status();
  }

  const Invocation& call_;
  std::string name_;
  std::chrono::milliseconds timeout_;
  Clock::time_point end_ = Clock::now() + timeout_;
  Session session_;
  std::string document_;  // of the latest status
  std::optional<StrongView> view_;
};

}  // namespace

int run_strong(Session& session, const Invocation& call) {
  return StrongCommand(session, call).run();
}

}  // namespace starling::cli
