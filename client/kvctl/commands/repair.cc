// The command repair: chooses a member whose data can be trusted, and has the addressed node copy
// its state.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/health/member_comparison.h"

namespace starling::cli {
namespace {

using RepairSource = std::expected<std::string, Failure>;

std::unexpected<Failure> no_majority(const Session& session, std::string cause) {
  return std::unexpected(Failure{
      .exit = exit_refused,
      .code = "refused",
      .what = "repair: no majority of the members is known to have equal data",
      .where = session.where(),
      .cause = std::move(cause),
      .advice = "`kvctl verify` names the keys that differ; name the member with the correct "
                "values: `kvctl repair --from NAME`"});
}

// Digests cannot be compared while clients write. This reads all data, as `verify` does.
RepairSource source_by_keys(Session& session, const StatusView& view) {
  std::vector<MemberCheck> members = checks_of(session, view, usual_verify_rate);
  const std::string addressed = members.empty() ? "" : members.front().name();
  const auto failed = [&](const CheckError& error) {
    return no_majority(session,
                       error.member->name() + " could not be compared: " + error.error.message);
  };
  if (const auto read = read_members(members); !read) {
    return failed(read.error());
  }
  std::erase_if(members, [](const MemberCheck& member) { return !member.problems().empty(); });
  std::vector<ComparedPair> pairs;
  for (std::size_t one = 0; one < members.size(); ++one) {
    for (std::size_t other = one + 1; other < members.size(); ++other) {
      auto found = compare_members(members[one], members[other]);
      if (!found) {
        return failed(found.error());
      }
      pairs.push_back({one, other, std::move(*found)});
    }
  }
  if (const auto compared = compare_during_pause(members, pairs); !compared) {
    return failed(compared.error());
  }
  std::vector<std::size_t> equals(members.size(), 1);
  for (const auto& [one, other, found] : pairs) {
    equals[one] += found.is_equal() ? 1 : 0;
    equals[other] += found.is_equal() ? 1 : 0;
    if (!view.has_join && members[one].name() != addressed && !found.diverged.empty()) {
      return no_majority(
          session,
          "the other members differ, and a node before 0.4.0 copies any of them; upgrade it first");
    }
  }
  for (std::size_t member = 0; member < members.size(); ++member) {
    if (members[member].name() != addressed && 2 * equals[member] > members.size()) {
      return members[member].name();
    }
  }
  return no_majority(session, "the members differ, are corrupt, or are catching up");
}

// Another member that is equal to more than half of the reachable ones. Empty if there is no other
// member; the node refuses the repair then.
RepairSource source_by_majority(Session& session, const StatusView& view) {
  const auto is_source = [](const MemberView& member) {
    return !member.self && member.reachable();
  };
  if (std::ranges::none_of(view.members, is_source)) {
    return "";
  }
  if (!view.has_join) {  // a node before 0.4.0 ignores the name, so all others must be equal
    return source_by_keys(session, view);
  }
  const auto answer = ask(session, {.code = CommandCode::status, .number = 1});
  const StatusView compared = parse_status(answer.value_or("")).value_or(StatusView());
  for (const MemberView& member : compared.members) {
    if (is_source(member) && member.version_equal && member.digest == compared.majority_digest()) {
      return member.name;
    }
  }
  return source_by_keys(session, view);
}

}  // namespace

int run_repair(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto status = ask(session, {.code = CommandCode::status});
  if (!status && !(session.greeted() && call.has("--from"))) {
    return fail(globals, session, "repair", status.error());
  }
  const StatusView view = parse_status(status.value_or("")).value_or(StatusView());
  const auto source =
      call.has("--from") ? RepairSource(call.option("--from")) : source_by_majority(session, view);
  if (!source) {
    return fail(globals, source.error());
  }
  const bool is_older = status && !view.has_join;  // it ignores the name
  if (is_older && call.has("--from")) {
    return fail(globals, usage_failure("repair: --from needs a node of 0.4.0 or later",
                                       "kvctl help repair"));
  }
  Command command{.code = CommandCode::repair};
  if (call.has("--from") || !source->empty()) {
    command.args = {*source};
  }
  const auto done = session.client().execute({command});
  if (!done && done.error().reason == ErrorReason::no_repair_source) {
    Failure failure = describe(done.error(), "repair", session.where());
    failure.cause = "a repair needs the state of another member";
    failure.advice =
        "start another member, or let it catch up; a sole member needs `kvctl restore` of a backup "
        "into an empty directory";
    return fail(globals, failure);
  }
  if (!done) {
    return fail(globals, session, "repair", done.error());
  }
  print_line(globals.json ? nlohmann::json{{"repairing", true}}.dump()
                          : fmt::format("replacing this node's state with that of {}; "
                                        "`kvctl status` shows the progress",
                                        is_older ? "another member" : escaped(*source)));
  return exit_ok;
}

}  // namespace starling::cli
