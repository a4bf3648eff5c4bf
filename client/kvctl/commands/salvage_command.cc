// The command salvage: sends the writes that only a refused node has to the members.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

using Json = nlohmann::ordered_json;

// The address for clients of the member with this name. Other text is an address already.
std::string address_of(const StatusView& view, const std::string& member) {
  const auto found = std::ranges::find_if(view.members, [&](const MemberView& known) {
    return known.name == member && !known.client.empty();
  });
  return found != view.members.end() ? found->client : member;
}

// Works in pages, so that neither side has to keep everything in memory.
int salvage_to(Session& session, Session& member) {
  const Globals& globals = session.globals();
  const auto coverage = ask(member, {.code = CommandCode::taken});
  if (!coverage) {
    return fail(globals, member, "salvage", coverage.error());
  }
  std::uint64_t bytes = 0;
  for (std::vector<std::string> args{*coverage};; args.clear()) {
    const auto page = session.client().call<std::vector<std::string>>(
        {.code = CommandCode::salvage, .db = 0, .key = {}, .args = args, .number = 0});
    if (!page) {
      return fail(globals, session, "salvage", page.error());
    }
    if (page->empty()) {
      break;
    }
    for (const std::string& run : *page) {
      bytes += run.size();
    }
    const auto adopted = member.client().execute(
        {{.code = CommandCode::adopt, .db = 0, .key = {}, .args = *page, .number = 0}});
    if (!adopted) {
      return fail(globals, member, "salvage", adopted.error());
    }
  }
  // An older node takes this for a request of the next page, which is empty.
  for (const std::string& key :
       session.client()
           .call<std::vector<std::string>>({.code = CommandCode::salvage, .number = 1})
           .value_or(std::vector<std::string>())) {
    print_note(globals, "salvage", "left out, because only the leader writes strong keys: " + key);
  }
  print_line(globals.json ? Json{{"bytes", bytes}}.dump()
             : bytes == 0 ? std::string("there is nothing that only this node has")
                          : fmt::format("{} has taken {} bytes of entries that only this node had",
                                        member.where(), bytes));
  return exit_ok;
}

}  // namespace

int run_salvage(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto status = ask(session, {.code = CommandCode::status});
  if (!status) {
    return fail(globals, session, "salvage", status.error());
  }
  const StatusView view = parse_status(*status).value_or(StatusView());
  Globals of_member = globals;
  of_member.nodes = {address_of(view, call.args.front())};
  Session member(std::move(of_member));
  auto heirs = known_shards(member, member.client());
  if (!heirs) {
    return fail(globals, member, "salvage", heirs.error());
  }
  // Each shard that comes from the node's own takes all entries, and sweeps the foreign keys.
  std::erase_if(*heirs, [&](const Shard& shard) {
    return view.shard && !shard.route.claim.is_or_descends_from(view.shard->id);
  });
  int exit = heirs->empty() ? salvage_to(session, member) : exit_ok;
  for (Shard& heir : *heirs) {
    exit = exit == exit_ok ? salvage_to(session, heir.session) : exit;
  }
  return exit;
}

}  // namespace starling::cli
