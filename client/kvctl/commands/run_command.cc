// Runs a command once, or with --all-shards once for each shard.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

int run_at_shard(Shard& shard, const Invocation& call) {
  const Globals& globals = shard.session.globals();
  const shard::Claim& claim = shard.route.claim;
  print_line(globals.json ? fmt::format(R"({{"shard":{},"slots":"{}"}})", json_bytes(claim.name),
                                        claim.slots.text())
                          : styled(Style::bold, escaped(claim.name) + ":"));
  const auto unchanged = check_unchanged(shard);
  return unchanged ? call.command->run(shard.session, call)
                   : fail(globals, shard.session, call.command->name, unchanged.error());
}

// A shard that fails does not keep the command from the other ones.
int run_at_all_shards(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  auto shards = known_shards(session, session.client());
  if (!shards) {
    return fail(globals, session, call.command->name, shards.error());
  }
  if (shards->front().route.claim.id == 0) {
    return call.command->run(session, call);
  }
  Failure failure;
  std::vector<std::string> missed;
  for (Shard& shard : *shards) {
    if (const int exit = run_at_shard(shard, call); exit != exit_ok) {
      failure.exit = missed.empty() ? exit : failure.exit;
      missed.push_back(shard.route.claim.name);
    }
  }
  if (missed.empty()) {
    const auto covered = check_coverage(*shards);
    return covered ? exit_ok : fail(globals, session, call.command->name, covered.error());
  }
  failure.code = "shards_missed";
  failure.what = fmt::format("{}: failed at {} of {} shards: {}", call.command->name, missed.size(),
                             shards->size(), fmt::join(missed, ", "));
  failure.advice = "remove the cause, and run the command again";
  return fail(globals, failure);
}

void note_other_shards(Session& session, const Invocation& call) {
  const shard::Routes routes = ask_routes(session.client()).value_or(shard::Routes());
  if (routes.size() > 1) {
    const std::string node = session.client().connected_to();
    const shard::Route* const own = route_of_member(routes, node);
    note_single_shard(session.globals(), call.command->name,
                      own != nullptr ? own->claim.name : "of " + node);
  }
}

}  // namespace

int run_command(Session& session, const Invocation& call) {
  const CommandSpec& command = *call.command;
  const bool has_key = !call.args.empty() && command.positionals.front().kind == ArgKind::key;
  const Scope scope = has_key && command.scope == Scope::shard ? Scope::fixed : command.scope;
  if (call.has("--all-shards") && scope != Scope::cluster) {
    return scope != Scope::fixed
               ? run_at_all_shards(session, call)
               : fail(session.globals(),
                      usage_failure(fmt::format("{}: --all-shards does not apply to this command",
                                                command.name),
                                    has_key ? "leave it out: kvctl finds the shard of the key"
                                            : "leave it out"));
  }
  const int exit =
      command.run != nullptr ? command.run(session, call) : run_data_command(session, call);
  if (exit == exit_ok && scope == Scope::shard) {
    note_other_shards(session, call);
  }
  return exit;
}

}  // namespace starling::cli
