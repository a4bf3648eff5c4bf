// The command shard: the slot map, and its changes.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <ranges>
#include <set>
#include <thread>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

Result<ShardView> ask_shard_view(Session& session) {
  const auto answer = TRY(ask(session, {.code = CommandCode::status}));
  return parse_status(answer).value_or(StatusView()).shard.value_or(ShardView());
}

Session session_at(Globals globals, const shard::Member& member) {
  globals.nodes = {member.client_address};
  return direct_session(std::move(globals));
}

// Why the shard may still serve clients, although the addressed node does not reach it. Empty if
// most other nodes confirm its loss. The addressed node checks its own links.
std::string sign_of_life(Globals globals, const shard::Routes& routes, const shard::Route& lost) {
  globals.timeout = 2s;
  std::size_t others = 0;
  std::size_t confirmations = 0;
  for (const shard::Route& route : routes) {
    for (const shard::Member& member : route.members) {
      Session session = session_at(globals, member);
      const auto seen = ask_routes(session.client());
      if (!seen && member.is_ready) {
        return member.name + " runs but cannot be asked, and may be connected to it";
      }
      for (const shard::Route& there : seen.value_or(shard::Routes())) {
        if (there.claim.is_or_descends_from(lost.claim.id) &&
            std::ranges::any_of(there.members, &shard::Member::is_ready)) {
          return member.name + (&route == &lost ? " answers" : " is connected to it");
        }
      }
      others += &route != &lost ? 1 : 0;
      confirmations += &route != &lost && seen ? 1 : 0;
    }
  }
  return 2 * confirmations > others
             ? ""
             : fmt::format("only {} of the {} other nodes answer, so they may be partitioned",
                           confirmations, others);
}

// Asks every ready member, because only the one that sweeps knows how far it is.
Result<ShardView> ask_members(Shard& shard) {
  auto view = ask_shard_view(shard.session);
  for (const shard::Member& member : shard.route.members) {
    if (view && member.is_ready && !member.client_address.empty() && view->split &&
        view->split->step == "sweep") {
      Session session = session_at(shard.session.globals(), member);
      if (const auto other = ask_shard_view(session); other && other->split) {
        view->split->permille = std::max(view->split->permille, other->split->permille);
      }
    }
  }
  return view;
}

Json json_of_shard(const shard::Route& route, const std::optional<SplitView>& split) {
  Json json{{"name", route.claim.name},
            {"id", fmt::format("{:016x}", route.claim.id)},
            {"slots", route.claim.slots.text()},
            {"epoch", route.claim.epoch()},
            {"members", Json::array()}};
  for (const shard::Member& member : route.members) {
    json["members"].push_back({{"name", member.name},
                               {"ready", member.is_ready},
                               {"client", member.client_address},
                               {"redis", member.resp_address},
                               {"peer", member.peer_address}});
  }
  if (split) {
    json["split"] = {{"step", split->step},
                     {"other", split->other},
                     {"waits_for", split->waits_for},
                     {"permille", split->permille}};
  }
  return json;
}

void print_shard(shard::Route route, const std::optional<SplitView>& split) {
  print_line(fmt::format("{}  slots {}{}", styled(Style::bold, escaped(route.claim.name)),
                         route.claim.slots.text(), split ? "  " + escaped(split->text()) : ""));
  std::ranges::sort(route.members, {}, &shard::Member::name);
  for (const shard::Member& member : route.members) {
    print_line(fmt::format(
        "  {}  {}  {}", escaped(member.name), escaped(member.client_address),
        member.is_ready ? styled(Style::good, "ready") : styled(Style::bad, "not ready")));
  }
}

std::set<std::string> missing_rules(const std::vector<ShardView>& shards) {
  std::set<std::string> all;
  for (const ShardView& shard : shards) {
    all.insert(shard.rules.begin(), shard.rules.end());
  }
  std::set<std::string> problems;
  for (const ShardView& shard : shards) {
    for (const std::string& rule : all) {
      if (!shard.rules.contains(rule)) {
        problems.insert(fmt::format(
            "strong rules differ between shards: {} lacks one; run `kvctl strong add {}` there",
            shard.name, rule));
      }
    }
  }
  return problems;
}

std::string shard_misuse(const Invocation& call) {
  const std::map<std::string, std::set<std::string_view>> options_of{
      {"status", {}},
      {"init", {"--slots", "--wait"}},
      {"split", {"--new", "--slots", "--members", "--yes", "--no-wait"}},
      {"assign", {}},
      {"forget", {"--force"}}};
  const std::string& action = call.args.front();
  if (!options_of.contains(action)) {
    return "the first argument is status, init, split, assign or forget";
  }
  if ((call.args.size() == 1) != (action == "status")) {
    return call.args.size() == 1 ? "the name of the shard is missing"
                                 : "'" + call.args.back() + "' is not needed";
  }
  for (const OptionSpec& option : call.command->options) {
    if (call.has(option.name) && !options_of.at(action).contains(option.name)) {
      return fmt::format("{} does not apply here", option.name);
    }
    if (!option.value.empty() && call.option(option.name).empty() &&
        (action == "split" || call.has(option.name))) {
      return fmt::format("requires {} {}", option.name, option.value);
    }
  }
  const auto slots = shard::Slots::parse(call.option("--slots"));
  return slots ? "" : "--slots: " + slots.error().message;
}

// Without a terminal the node refuses, and names --yes.
bool user_confirms_split() {
  if (::isatty(STDIN_FILENO) != 1 || !stderr_is_terminal()) {
    return false;
  }
  fmt::print(stderr,
             "Clients will get MOVED and CROSSSLOT, so all of them must speak Redis Cluster.\n"
             "This cannot be undone. Split? [y/N] ");
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

class ShardCommand {
 public:
  ShardCommand(const Session& session, const Invocation& call)
      : call_(call),
        name_("shard " + call.args.front()),
        shard_(call.args.back()),
        timeout_(session.globals().timeout),
        session_(with_request_timeout(session.globals())) {}

  int run() {
    if (const std::string problem = shard_misuse(call_); !problem.empty()) {
      return fail(globals(), usage_failure(name_ + ": " + problem, "kvctl help shard"));
    }
    const std::string& action = call_.args.front();
    return action == "status" ? status() : action == "split" ? split() : change(action);
  }

 private:
  static Globals with_request_timeout(Globals globals) {
    globals.timeout = std::min<std::chrono::milliseconds>(globals.timeout_or(5s), 20s);
    return globals;
  }
  [[nodiscard]] const Globals& globals() const { return session_.globals(); }

  [[nodiscard]] int failed(const Session& at, const Error& error) const {
    Failure failure = describe(error, name_, at.where(), at.greeted());
    if (error.code == ErrorCode::unsupported) {
      failure.advice = "upgrade every node to 0.3.0 or later";
    } else if (at.greeted() && failure.exit == exit_refused) {
      failure.cause = failure.advice = "";  // the message has the remedy
    }
    return fail(globals(), failure);
  }

  [[nodiscard]] int report(std::string_view result, const std::string& sentence) const {
    print_line(globals().json ? json_line(Json{{"result", result}, {"shard", shard_}})
                              : escaped(sentence));
    return exit_ok;
  }

  int status() {
    auto shards = known_shards(session_, session_.client());
    if (!shards) {
      return failed(session_, shards.error());
    }
    Json list = Json::array();
    const auto of_node = ask_shard_view(session_).value_or(ShardView()).problems;
    std::set<std::string> problems(of_node.begin(), of_node.end());
    std::erase_if(*shards, [](const Shard& shard) { return shard.route.claim.id == 0; });
    std::vector<ShardView> views;
    for (Shard& shard : *shards) {
      const auto answer = ask_members(shard);
      if (answer && !answer->slots.empty()) {
        views.push_back(*answer);
      } else if (!answer) {
        problems.insert(fmt::format("no status of shard {}: {}", shard.route.claim.name,
                                    answer.error().message));
      }
      const ShardView view = answer.value_or(ShardView());
      problems.insert(view.problems.begin(), view.problems.end());
      globals().json ? list.push_back(json_of_shard(shard.route, view.split))
                     : print_shard(shard.route, view.split);
    }
    problems.merge(missing_rules(views));
    if (globals().json) {
      print_line(json_line(Json{{"shards", list}, {"problems", problems}}));
    } else if (shards->empty() && problems.empty()) {
      print_line("this cluster has no shards; `kvctl shard init NAME` makes it the first one");
    } else {
      for (const std::string& problem : problems) {
        print_line(styled(Style::warn, "warn") + "  " + escaped(problem));
      }
    }
    return problems.empty() ? exit_ok : exit_unhealthy;
  }

  Result<void> check_lost() {
    const auto routes = TRY(ask_routes(session_.client()));
    for (const shard::Route& route : routes) {
      const bool seems_lost = route.claim.name == shard_ &&
                              std::ranges::none_of(route.members, &shard::Member::is_ready);
      if (const std::string sign = seems_lost ? sign_of_life(globals(), routes, route) : "";
          !sign.empty()) {
        return std::unexpected(
            Error{ErrorCode::refused,
                  fmt::format("shard {} may still serve clients: {}; repair the network or stop "
                              "its nodes first, or end it for good with --force",
                              shard_, sign)});
      }
    }
    return {};
  }

  int change(const std::string& action) {
    Command command{.code = CommandCode::shard, .args = call_.args};
    if (action == "init") {
      command.args.push_back(call_.option("--slots"));
    }
    if (action == "forget" && !call_.has("--force")) {
      if (const auto lost = check_lost(); !lost) {
        return failed(session_, lost.error());
      }
    }
    auto done = session_.client().execute({command});
    while (!done && call_.has("--wait") && Clock::now() < begin_ + timeout_.value_or(300s) &&
           done.error().code != ErrorCode::bad_request &&
           done.error().code != ErrorCode::unsupported) {
      std::this_thread::sleep_for(200ms);
      done = session_.client().execute({command});
    }
    if (!done) {
      return failed(session_, done.error());
    }
    return report("ok", action == "forget"
                            ? fmt::format("shard {} is forgotten, and its slots are free", shard_)
                            : fmt::format("{} belongs to shard {}",
                                          session_.client().connected_to(), shard_));
  }

  static Shard* find(Shards& shards, const std::string& name) {
    const auto found =
        std::ranges::find(shards, name, [](const Shard& shard) { return shard.route.claim.name; });
    return found == shards.end() ? nullptr : &*found;
  }

  int split() {
    auto shards = known_shards(session_, session_.client());
    if (!shards) {
      return failed(session_, shards.error());
    }
    Shard* const parent = find(*shards, shard_);
    if (parent == nullptr) {
      return failed(session_, {ErrorCode::refused,
                               fmt::format("there is no shard {}; `kvctl shard status` lists the "
                                           "shards, and `kvctl shard init` makes the first one",
                                           shard_)});
    }
    Command command{.code = CommandCode::shard,
                    .args = {"split", shard_, call_.option("--new"), call_.option("--slots")}};
    const std::string members = call_.option("--members");
    for (const auto name : std::views::split(members, ',')) {
      command.args.emplace_back(name.begin(), name.end());
    }
    const bool is_first = parent->route.claim.slots == shard::Slots::all();
    command.number = call_.has("--yes") || (is_first && user_confirms_split()) ? 1 : 0;
    if (const auto planned = parent->session.client().execute({command}); !planned) {
      return failed(parent->session, planned.error());
    }
    return call_.has("--no-wait")
               ? report("begun", "the split has begun; `kvctl shard status` shows its progress")
               : await_split();
  }

  // The state of a half; empty when it has ended its sweep.
  static std::string progress_of(Shard& half) {
    const auto view = ask_members(half);
    if (!view) {
      return view.error().message;
    }
    return view->split                       ? view->split->text()
           : view->id == half.route.claim.id ? ""
                                             : "waits for the plan";
  }

  // Empty at the end. A node that restarts does not end the wait.
  std::string progress() {
    const std::string other = call_.option("--new");
    if (find(halves_, shard_) == nullptr || find(halves_, other) == nullptr) {
      halves_ = known_shards(session_, session_.client()).value_or(Shards());
    }
    for (const std::string& name : {shard_, other}) {
      Shard* const half = find(halves_, name);
      if (const std::string state =
              half != nullptr ? progress_of(*half) : "not in the slot map yet";
          !state.empty()) {
        return name + ": " + state;
      }
    }
    return {};
  }

  int await_split() {
    std::string shown;
    for (std::string state = progress(); !state.empty(); state = progress()) {
      if (timeout_ && Clock::now() >= begin_ + *timeout_) {
        return fail(
            globals(),
            {.exit = exit_timeout,
             .code = "timeout",
             .what = name_ + ": not finished yet; " + state,
             .where = session_.where(),
             .cause = {},
             .advice = "the split continues; watch `kvctl shard status`, or repeat this command"});
      }
      if (std::exchange(shown, state) != state) {
        print_note(globals(), name_, state);
      }
      std::this_thread::sleep_for(250ms);
    }
    return report("ok", fmt::format("the split is complete: shard {} has the slots {}",
                                    call_.option("--new"), call_.option("--slots")));
  }

  const Invocation& call_;
  std::string name_;
  std::string shard_;
  std::optional<std::chrono::milliseconds> timeout_;  // of the whole command
  Clock::time_point begin_ = Clock::now();
  Session session_;
  Shards halves_;  // of a split, among the other shards
};

}  // namespace

int run_shard(Session& session, const Invocation& call) {
  return ShardCommand(session, call).run();
}

}  // namespace starling::cli
