#include "client/kvctl/backup/node_queries.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/status_view.h"
#include "crdt/varint.h"

namespace starling::backup {

Result<Reply> NodeQueries::await(std::future<Result<Reply>>& answer) const {
  constexpr std::chrono::seconds late{4};
  if (answer.wait_for(late) == std::future_status::timeout) {
    const std::string name = client_.connected_to();
    cli::print_note(session_.globals(), command_,
                    fmt::format("no answer from {} yet; kvctl waits {}",
                                name.empty() ? session_.where() : "the node " + name, timeout_));
  }
  return answer.get();
}

Result<Reply> NodeQueries::ask(std::vector<Command> commands) {
  auto answer = start(std::move(commands));
  return await(answer);
}

bool NodeQueries::is_unanswered(const Error& error) const {
  return !is_greeted() || error.code == ErrorCode::unreachable || error.code == ErrorCode::timeout;
}

cli::Session session_at(const NodeMember& member, cli::Globals globals) {
  globals.nodes = {member.address};
  return cli::direct_session(std::move(globals));
}

Result<NodeFacts> ask_facts(NodeQueries& node) {
  const auto status = node.ask_for<std::string>(cli::overview_command());
  if (!status && node.is_unanswered(status.error())) {
    return std::unexpected(status.error());
  }
  const cli::StatusView view = cli::parse_status(status.value_or("")).value_or(cli::StatusView());
  NodeFacts facts{
      .cluster = view.cluster, .name = view.name, .unreachable_members = {}, .stuck_ops = 0};
  for (const cli::MemberView& member : view.members) {
    facts.members.push_back({member.name, member.node, member.client,
                             !member.self && member.reachable() && !member.client.empty()});
    if (!view.ready_for_writes) {
      facts.stuck_ops = std::max(facts.stuck_ops, member.ahead_ops);
    }
    if (member.is_unreachable()) {
      facts.unreachable_members += (facts.unreachable_members.empty() ? "" : ", ") + member.name;
    }
  }
  for (const std::string& id : view.predecessors) {
    put_be(facts.predecessors, std::uint64_t{std::strtoull(id.c_str(), nullptr, 10)});
  }
  if (view.shard && view.shard->slots != shard::Slots::all()) {
    facts.slots = view.shard->slots.text();
  }
  facts.is_corrupt = view.is_corrupt;
  facts.corrupt_at_ms = view.corrupt_at_ms;
  facts.shard = view.shard ? view.shard->name : "";
  return facts;
}

// An older node ignores the key, and refuses the argument as a bad cursor.
Result<std::string> ask_sealed_ends(NodeQueries& node) {
  auto ends =
      node.ask_for<std::string>({.code = CommandCode::backup, .key = "ends", .args = {"?"}});
  return ends || ends.error().code != ErrorCode::bad_request ? std::move(ends) : std::string();
}

}  // namespace starling::backup
