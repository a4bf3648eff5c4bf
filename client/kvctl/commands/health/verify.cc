// The command verify: reads all stored data at every member, compares it, and lets a majority
// repair one member.
#include <algorithm>
#include <cstdint>
#include <expected>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/health/member_comparison.h"
#include "client/kvctl/commands/health/outvoted_repair.h"
#include "client/kvctl/commands/health/vote.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string field_text(const Json& line, const char* name) {
  const auto found = line.find(name);
  return found == line.end()  ? std::string()
         : found->is_string() ? found->get<std::string>()
                              : found->dump();
}

// Names the database, unless it is the first. Users and scripts are keys of database 255.
std::string key_of_line(const Json& line) {
  const unsigned db = line.value("db", 0U);
  return field_text(line, "key") + (db == 0 ? "" : fmt::format(" (db {})", db));
}

struct Findings {
  std::vector<MemberCheck> members;  // that were read
  std::vector<std::string> unreachable;
  Vote vote;
  Json damaged = Json::array();
  Json diverged = Json::array();
  std::map<std::string, KeyPlace> uncompared;  // keys that clients kept changing
  std::set<std::string> lagging;               // members that could not be compared

  [[nodiscard]] bool is_intact() const { return damaged.empty() && diverged.empty(); }
  [[nodiscard]] bool is_valid() const { return is_intact() && lagging.empty(); }
  [[nodiscard]] bool is_repairable() const {
    return !vote.outvoted.empty() && vote.source && members[*vote.source].problems().empty();
  }
};

// `repaired` describes a repair before these findings; null if there was none.
void print_as_json(const Findings& findings, const Json& repaired) {
  Json outvoted = Json::array();
  for (const std::size_t member : findings.vote.outvoted) {
    outvoted.push_back(findings.members[member].name());
  }
  Json read = Json::array();
  for (const MemberCheck& member : findings.members) {
    read.push_back({{"name", member.name()}, {"cells", member.cells()}});
  }
  const Json all{{"sound", findings.is_valid()}, {"read", read},
                 {"damaged", findings.damaged},  {"diverged", findings.diverged},
                 {"lagging", findings.lagging},  {"unreachable", findings.unreachable},
                 {"outvoted", outvoted},         {"uncompared", findings.uncompared.size()},
                 {"repaired", repaired}};
  print_line(all.dump());
}

void print_as_text(const Findings& findings) {
  const std::vector<MemberCheck>& members = findings.members;
  for (const Json& line : findings.damaged) {
    print_line(escaped(fmt::format("{}: {}{}", field_text(line, "member"),
                                   line.contains("key") ? key_of_line(line) + ": " : "",
                                   field_text(line, "problem"))));
  }
  for (const Json& line : findings.diverged) {
    print_line(
        escaped(fmt::format("{} and {}: {} is different", line["between"][0].get<std::string>(),
                            line["between"][1].get<std::string>(), key_of_line(line))));
  }
  for (const MemberCheck& member : members) {
    print_line(escaped(fmt::format("{}: {} cells read", member.name(), member.cells())));
  }
  for (const std::string& name : findings.unreachable) {
    print_line(escaped(name + ": unreachable, and not checked"));
  }
  if (!findings.uncompared.empty()) {
    print_line(fmt::format("{} keys changed all the time, and were not compared",
                           findings.uncompared.size()));
  }
  for (const std::size_t member : findings.vote.outvoted) {
    print_line(escaped(members[member].name() + " is outvoted by a majority of the members"));
  }
  if (findings.is_valid()) {
    print_line(
        members.size() == 1            ? "no corruption"
        : !findings.uncompared.empty() ? "no corruption, and the keys that were compared are equal"
        : findings.unreachable.empty() ? "no corruption, and all are equal"
                                       : "no corruption, and those that were read are equal");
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
  return {
      .exit = exit_unhealthy,
      .code = "damaged",
      .what = "verify: stored data is corrupt or has diverged",
      .where = session.where(),
      .cause = "a faulty disk or faulty memory",
      .advice =
          findings.diverged.empty()
              ? "a node that detects corruption copies the state of another member automatically"
          : findings.is_repairable()
              ? "`kvctl verify --repair` saves the state of one outvoted member, and replaces it"
          : !findings.vote.outvoted.empty() && !findings.uncompared.empty()
              ? "`kvctl verify --repair` pauses the writes to compare the other keys, and repairs "
                "only if a member is in a majority for all"
              : "no intact member is in a majority for all these keys; choose the one with the "
                "correct values, and run `kvctl -n NODE repair --from NAME` at each wrong one"};
}

// Reads all members. Compares the first with all others, and these with each other only if any key
// differs.
std::expected<void, CheckError> compare_all(Findings& findings, bool will_repair) {
  std::vector<MemberCheck>& members = findings.members;
  TRY(read_members(members));
  std::vector<ComparedPair> pairs;
  for (std::size_t one = 0; one < members.size() && (one == 0 || !findings.diverged.empty());
       ++one) {
    for (std::size_t other = one + 1; other < members.size(); ++other) {
      auto found = TRY(compare_members(members[one], members[other]));
      if (!found.lagging.empty()) {
        findings.lagging.insert(found.lagging);
      }
      for (const std::string& key : found.diverged) {
        Json line = Json::parse(key);
        line["between"] = {members[one].name(), members[other].name()};
        findings.diverged.push_back(std::move(line));
      }
      pairs.push_back({one, other, std::move(found)});
    }
  }
  if (will_repair && !findings.diverged.empty()) {
    TRY(compare_during_pause(members, pairs));
  }
  for (const ComparedPair& pair : pairs) {
    findings.uncompared.insert(pair.found.uncompared.begin(), pair.found.uncompared.end());
  }
  findings.vote = count_votes(pairs, members.size(), members.size() + findings.unreachable.size());
  return {};
}

std::expected<Findings, Failure> examine(Session& session, std::int64_t rate, bool will_repair) {
  const StatusView view = TRY(status_for_verify(session));
  Findings findings;
  findings.members = checks_of(session, view, rate);
  for (const MemberView& member : view.members) {
    if (member.is_unreachable() || (!member.self && member.client.empty())) {
      findings.unreachable.push_back(member.name);
    }
  }
  const auto done = compare_all(findings, will_repair);
  if (!done) {
    const Session& failed = done.error().member->session();
    return std::unexpected(
        describe(done.error().error, "verify", failed.where(), failed.greeted()));
  }
  for (const MemberCheck& member : findings.members) {
    for (Json problem : member.problems()) {
      problem["member"] = member.name();
      findings.damaged.push_back(std::move(problem));
    }
  }
  return findings;
}

// Returns the field `repaired` of the JSON output. Requires `is_repairable`.
std::expected<Json, Failure> repair_one(const Findings& findings, const std::string& directory,
                                        bool is_json) {
  const MemberCheck& outvoted = findings.members[findings.vote.outvoted.front()];
  const std::string& source = findings.members[findings.vote.source.value_or(0)].name();
  if (!is_json) {
    print_as_text(findings);
  }
  const std::string saved = TRY(save_outvoted(outvoted, directory));
  if (!is_json) {
    print_line(escaped(fmt::format("repairing {} from {}; its old state is in {}", outvoted.name(),
                                   source, saved)));
    (void)flush_output();
  }
  TRY(repair_outvoted(outvoted, source));
  return Json{{"member", outvoted.name()},
              {"from", source},
              {"saved", saved},
              {"diverged", findings.diverged}};
}

// For starling_last_verify_age_seconds. A report that fails, as at a node before 0.4.0, leaves the
// age as it is.
void report_clean_run(const Findings& findings) {
  if (findings.is_valid() && findings.members.size() > findings.unreachable.size()) {
    for (const MemberCheck& member : findings.members) {
      (void)member.session().client().execute({{.code = CommandCode::verify, .args = {"clean"}}});
    }
  }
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
  if (call.has("--save-to") && (!call.has("--repair") || call.option("--save-to").empty())) {
    return fail(globals, usage_failure("verify: --save-to requires --repair and a directory",
                                       "kvctl help verify"));
  }
  auto findings = examine(session, rate, call.has("--repair"));
  std::expected<Json, Failure> repaired;
  if (findings && findings->is_repairable() && call.has("--repair")) {
    repaired = repair_one(*findings, call.option("--save-to", "outvoted"), globals.json);
    findings = repaired ? examine(session, rate, false) : std::unexpected(repaired.error());
  }
  if (!findings) {
    return fail(globals, findings.error());
  }
  report_clean_run(*findings);
  if (globals.json) {
    print_as_json(*findings, *repaired);
    return findings->is_valid() ? exit_ok : exit_unhealthy;
  }
  print_as_text(*findings);
  return findings->is_valid() ? exit_ok : fail(globals, failure_of(*findings, session));
}

}  // namespace starling::cli
