// The command verify: reads all stored data at every member and compares it.
#include <cstdint>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/health/member_comparison.h"

namespace starling::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string field_text(const Json& line, const char* name) {
  const auto found = line.find(name);
  return found == line.end()  ? std::string()
         : found->is_string() ? found->get<std::string>()
                              : found->dump();
}

struct Findings {
  Json damaged = Json::array();
  Json diverged = Json::array();
  std::set<std::string> lagging;  // members that could not be compared

  [[nodiscard]] bool is_intact() const { return damaged.empty() && diverged.empty(); }
  [[nodiscard]] bool is_valid() const { return is_intact() && lagging.empty(); }
};

void print_as_json(const std::vector<MemberCheck>& members, const Findings& findings) {
  Json read = Json::array();
  for (const MemberCheck& member : members) {
    read.push_back({{"name", member.name()}, {"cells", member.cells()}});
  }
  const Json all{{"sound", findings.is_valid()},
                 {"read", read},
                 {"damaged", findings.damaged},
                 {"diverged", findings.diverged},
                 {"lagging", findings.lagging}};
  print_line(all.dump());
}

void print_as_text(const std::vector<MemberCheck>& members, const Findings& findings) {
  for (const Json& line : findings.damaged) {
    print_line(escaped(fmt::format("{}: {}{}", field_text(line, "member"),
                                   line.contains("key") ? field_text(line, "key") + ": " : "",
                                   field_text(line, "problem"))));
  }
  for (const Json& line : findings.diverged) {
    print_line(
        escaped(fmt::format("{} and {}: {} is different", line["between"][0].get<std::string>(),
                            line["between"][1].get<std::string>(), field_text(line, "key"))));
  }
  for (const MemberCheck& member : members) {
    print_line(escaped(fmt::format("{}: {} cells read", member.name(), member.cells())));
  }
  if (findings.is_valid()) {
    print_line(members.size() > 1 ? "no corruption, and all are equal" : "no corruption");
  }
}

// Requires that the findings are not sound.
Failure failure_of(const Findings& findings, Session& session) {
  if (findings.is_intact()) {
    return {.exit = exit_unhealthy,
            .code = "behind",
            .what = "verify: no corruption, but " + *findings.lagging.begin() +
                    " lacks writes of another member and cannot be compared",
            .where = session.where(),
            .cause = "it is catching up, its disk is full, or it runs an older version",
            .advice =
                "`kvctl health` at that node says why; verify again after `kvctl wait converged`"};
  }
  return {.exit = exit_unhealthy,
          .code = "damaged",
          .what = "verify: stored data is corrupt or has diverged",
          .where = session.where(),
          .cause = "a faulty disk or faulty memory",
          .advice =
              "a node that detects corruption copies the state of another member automatically; "
              "for any other node, run `kvctl -n NODE repair`"};
}

}  // namespace

int run_verify(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  std::int64_t rate = usual_verify_rate;
  if (call.has("--rate")) {
    const auto rate_option = parse_count(call.option("--rate"));
    if (!rate_option || *rate_option == 0 || *rate_option > 4096) {
      return fail(globals, usage_failure("verify: --rate requires MiB per second, from 1 to 4096",
                                         "kvctl help verify"));
    }
    rate = *rate_option;
  }
  const auto answer = session.client().call<std::string>({.code = CommandCode::status});
  if (!answer) {
    return fail(globals, session, "verify", answer.error());
  }
  const auto view = parse_status(*answer);
  if (!view) {
    return fail(globals, malformed_reply("verify", view.error().message, session.where()));
  }
  std::vector<MemberCheck> members = checks_of(session, *view, rate);
  if (const auto read = read_members(members); !read) {
    return fail(globals, read.error().member->session(), "verify", read.error().error);
  }
  Findings findings;
  for (MemberCheck& other : members | std::views::drop(1)) {
    const auto found = compare_members(members.front(), other);
    if (!found) {
      return fail(globals, found.error().member->session(), "verify", found.error().error);
    }
    if (!found->lagging.empty()) {
      findings.lagging.insert(found->lagging);
    }
    for (const std::string& key : found->diverged) {
      Json line = Json::parse(key);
      line["between"] = {members.front().name(), other.name()};
      findings.diverged.push_back(std::move(line));
    }
  }
  for (const MemberCheck& member : members) {
    for (Json problem : member.problems()) {
      problem["member"] = member.name();
      findings.damaged.push_back(std::move(problem));
    }
  }
  if (globals.json) {
    print_as_json(members, findings);
    return findings.is_valid() ? exit_ok : exit_unhealthy;
  }
  print_as_text(members, findings);
  return findings.is_valid() ? exit_ok : fail(globals, failure_of(findings, session));
}

}  // namespace starling::cli
