// The command wait: waits until the members have the same data or, while clients write, until each
// has all writes from before the call.
#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

// Follows the writes from before its first `check`. A node before 0.4.0 never lets it pass.
class WriteBarrier {
 public:
  // True if all connected members have these writes, and the node has applied newer ones since.
  // Without newer writes the digests can be compared, which proves more.
  bool check(Session& session, const StatusView& view, const CallOptions& options) {
    const auto answer =
        ask(session, {.code = CommandCode::status, .args = {"barrier", token_}}, options);
    const Json state = Json::parse(answer.value_or(""), nullptr, false);
    if (!state.is_object()) {
      return false;
    }
    token_ = state.value("token", "");
    if (!state.value("passed", false) || !view.ready || !view.stalled.empty()) {
      version_.reset();
      return false;
    }
    return std::exchange(version_, view.version).value_or(view.version) != view.version;
  }

 private:
  std::string token_;
  std::optional<std::string> version_;  // of the node at the last check, if that has passed
};

bool has_other_digest(const StatusView& view, const MemberView& member) {
  return member.version_equal && !member.digest.empty() && !view.digest.empty() &&
         member.digest != view.digest;
}

bool has_different_digests(const StatusView& view) {
  return std::ranges::any_of(view.members,
                             [&](const MemberView& one) { return has_other_digest(view, one); });
}

// Lists the reachable members that are not known to be equal, each with its difference.
std::string laggards(const StatusView& view) {
  std::string list;
  for (const MemberView& member : view.members) {
    if (member.self || !member.reachable() || member.converged) {
      continue;
    }
    list += fmt::format("{}{}", list.empty() ? "" : "; ", member.name);
    if (member.behind_ops > 0 || member.ahead_ops > 0) {
      list += fmt::format(" (lacks {} ops of {}, has {} it lacks)", member.behind_ops, view.name,
                          member.ahead_ops);
    } else if (has_other_digest(view, member)) {
      list += " (equal version, DIFFERENT digest)";
    } else {
      list += " (has the same writes; its digest was not ready in time)";
    }
  }
  return list;
}

bool knows_of_nothing_missing(const StatusView& view) {
  return std::ranges::all_of(view.members, [](const MemberView& member) {
    return !member.reachable() || member.version_equal;
  });
}

// `last` is the latest status that the node has sent, or one whose digests differ.
Failure not_converged(Session& session, const StatusView& last) {
  const std::string why = last.reasons.empty() ? "" : ": " + escaped(last.reasons.front());
  const std::string who = last.stalled.empty() ? laggards(last) : escaped(last.stalled);
  return {.exit = exit_unhealthy,
          .code = "not_converged",
          .what = fmt::format("wait: not converged after {} ms: {}",
                              session.globals().timeout_or(10s).count(),
                              last.name.empty() ? "the node has not answered"
                              : !last.ready     ? last.name + " is not ready" + why
                              : !who.empty()    ? who
                                                : "no member answered in time"),
          .where = fmt::format("{} ({})", session.where(), last.name),
          .cause = "a link is cut, a node is slow, or stored data differs",
          .advice = "see `kvctl status`; `kvctl heal` restores cut links"};
}

int report_convergence(const Globals& globals, const Invocation& call, const StatusView& last,
                       std::chrono::milliseconds took) {
  std::vector<std::string> equal;
  std::vector<std::string> away;
  for (const MemberView& member : last.members) {
    if (member.state != "left") {
      (member.reachable() ? equal : away).push_back(member.name);
    }
  }
  const int exit = !away.empty() && call.has("--all") ? exit_member_unreachable : exit_ok;
  if (globals.json) {
    print_line(Json{
        {"converged", true},
        {"after_ms", took.count()},
        {"digest", last.digest},
        {"members", equal},
        {"unreachable",
         away}}.dump());
    return exit;
  }
  const auto listed = [](const std::vector<std::string>& list) {
    return escaped(fmt::format("{}", fmt::join(list, ", ")));
  };
  print_line(fmt::format("converged after {} ms: {}{}", took.count(), listed(equal),
                         away.empty() ? "" : "; not reachable: " + listed(away)));
  if (last.digest.empty()) {
    print_line(
        "newer writes keep coming, so the digests were not compared; `kvctl verify` compares "
        "beside writes");
  }
  return exit;
}

}  // namespace

int run_wait(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  if (call.args.front() != "converged") {
    return fail(globals, usage_failure(fmt::format("wait: cannot wait for '{}'", call.args.front()),
                                       "kvctl wait converged --timeout 30s"));
  }
  const auto begin = Clock::now();
  const auto end = begin + globals.timeout_or(10s);
  const auto elapsed = [&] {
    return std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - begin);
  };
  const auto until_end = [&] {
    return CallOptions{.deadline = std::max(globals.timeout_or(10s) - elapsed(), 1ms)};
  };
  StatusView last;
  StatusView compared;  // the last status with digests
  WriteBarrier barrier;
  Session for_digests(globals);  // they may take long, and the barrier may pass meanwhile
  decltype(for_digests.client().start({})) digests;
  for (auto pause = 20ms; Clock::now() < end; pause = std::min(pause * 2, 200ms)) {
    const auto answer = ask(session, {.code = CommandCode::status}, until_end());
    if (!answer && answer.error().code != ErrorCode::timeout && last.members.empty()) {
      return fail(globals, session, "wait", answer.error());
    }
    if (answer) {
      auto view = parse_status(*answer);
      if (!view) {
        return fail(globals, malformed_reply("wait", view.error().message, session.where()));
      }
      last = std::move(*view);
      if (barrier.check(session, last, until_end()) && !has_different_digests(compared)) {
        return report_convergence(globals, call, last, elapsed());
      }
      // A digest costs each member a checkpoint and a read of all cells, which delays the missing
      // operations. So it is requested only when nothing seems to be missing.
      if (!digests.valid() && last.ready && knows_of_nothing_missing(last)) {
        digests =
            for_digests.client().start({{.code = CommandCode::status, .number = 1}}, until_end());
      }
    }
    const auto next = std::min(Clock::now() + pause, end);
    if (digests.valid() && digests.wait_until(next) == std::future_status::ready) {
      if (auto reply = digests.get()) {
        const auto text = decode<std::string>(std::move(reply->values.front()));
        compared = parse_status(text.value_or("")).value_or(StatusView());
      }
      if (compared.ready && compared.converged) {
        return report_convergence(globals, call, compared, elapsed());
      }
    }
    std::this_thread::sleep_until(next);
  }
  return fail(globals, not_converged(session, has_different_digests(compared) ? compared : last));
}

}  // namespace starling::cli
