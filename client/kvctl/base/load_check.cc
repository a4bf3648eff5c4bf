#include "client/kvctl/base/load_check.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/self_check.h"

namespace starling::cli {
namespace {

using std::chrono::system_clock;

constexpr std::chrono::days recent(7);  // as long as a node keeps the resume point of --follow

bool was_corrupt_recently(const StatusView& node) {
  return node.corrupt_at_ms / 1000 > system_clock::to_time_t(system_clock::now() - recent);
}

// Looks at the node, and then at the members that it reaches.
std::optional<StatusView> find_recently_corrupt(const StatusView& node, Globals globals) {
  if (was_corrupt_recently(node)) {
    return node;
  }
  globals.timeout = std::chrono::seconds(2);
  for (const MemberView& member : node.members) {
    if (member.self || !member.reachable() || member.client.empty()) {
      continue;
    }
    globals.nodes = {member.client};
    Session session(globals);
    // The address may lead to another node, if it is valid only on the member's machine.
    if (const auto peer = ask_overview(session.client());
        peer && peer->node == member.node && was_corrupt_recently(*peer)) {
      return *peer;
    }
  }
  return std::nullopt;
}

Failure late_corruption(std::string_view command, std::string_view node, std::string_view retry) {
  return {.exit = exit_refused,
          .code = "refused",
          .what = fmt::format("{}: the node {} has found corrupt data meanwhile, so counters and "
                              "lists may be doubled",
                              command, node),
          .where = {},
          .cause = "its repair brings back values that it had lost, beside the new ones",
          .advice = fmt::format("wait for the repair, and {}", retry)};
}

Failure eviction(std::string_view command, std::int64_t keys, std::string_view retry) {
  return {.exit = exit_refused,
          .code = "evicted",
          .what = fmt::format("{}: the cluster evicted {} {} meanwhile, so keys may be missing and "
                              "large ones incomplete",
                              command, keys, keys == 1 ? "key" : "keys"),
          .where = {},
          .cause = "the data has reached --max-data",
          .advice = fmt::format("raise --max-data, and {}", retry)};
}

}  // namespace

// A node cannot replace or keep a value that it has lost, and its repair brings that value back.
Failure corrupt_target(std::string_view command, std::string_view node) {
  return {
      .exit = exit_refused,
      .code = "refused",
      .what = fmt::format("{}: the node {} has found corrupt data", command, node),
      .where = {},
      .cause = "counters and lists that it has lost would be doubled after its repair",
      .advice =
          "name another member with -n ADDR, or wait for the repair; replace a sole member by a "
          "new node"};
}

std::optional<Failure> LoadCheck::watch(const Session& shard) {
  Session session(shard.globals());
  shards_.push_back({shard.globals(), ask_overview(session.client())});
  const Result<StatusView>& node = shards_.back().before;
  if (!node) {
    return std::nullopt;
  }
  if (node->is_corrupt) {
    return corrupt_target(options_.command, node->name);
  }
  begin_first_check(session.client());  // it runs beside the load
  if (!options_.may_resume) {
    return std::nullopt;
  }
  if (const auto corrupt = find_recently_corrupt(*node, shard.globals())) {
    const std::time_t found = corrupt->corrupt_at_ms / 1000;
    warn(shard.globals(),
         fmt::format("the node {} found corrupt data at {:%FT%TZ}, which can double "
                     "counters and lists. If this run resumes one from before that",
                     corrupt->name, fmt::gmtime(found)));
  }
  return std::nullopt;
}

std::optional<Failure> LoadCheck::finish() const {
  std::int64_t evicted = 0;
  for (const auto& [globals, before] : shards_) {
    Session session(globals);  // a new connection, because the node may have restarted
    const auto checked = await_first_check(session, options_.command);
    const auto now = checked || checked.error().code == ErrorCode::storage
                         ? ask_overview(session.client())
                         : std::unexpected(checked.error());
    const bool is_same_node = now && before && now->node == before->node;
    if (now && (now->is_corrupt || (is_same_node && now->corrupt_at_ms > before->corrupt_at_ms))) {
      return late_corruption(options_.command, now->name, options_.retry);
    }
    if (!is_same_node || !checked) {
      warn(globals,
           fmt::format("could not check the node {}. If it has repaired corrupt data{} meanwhile",
                       before ? before->name : "at " + session.where(),
                       options_.ignores_evictions ? "" : " or evicted keys"));
    }
    if (is_same_node && before->evicted_keys >= 0 && !options_.ignores_evictions) {
      evicted += std::max<std::int64_t>(now->evicted_keys - before->evicted_keys, 0);
      if (now->epoch != before->epoch) {  // each process counts its evictions from 0
        warn(globals,
             fmt::format("the node {} has restarted. If it has evicted keys meanwhile", now->name));
      }
    }
  }
  return evicted > 0 ? std::optional(eviction(options_.command, evicted, options_.retry))
                     : std::nullopt;
}

void LoadCheck::warn(const Globals& globals, std::string_view doubt) const {
  print_note(globals, options_.command, fmt::format("warning: {}, {}", doubt, options_.retry));
}

}  // namespace starling::cli
