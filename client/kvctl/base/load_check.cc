#include "client/kvctl/base/load_check.h"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"

namespace starling::cli {
namespace {

// Uses a new connection, because the node may have restarted since the last call.
Result<StatusView> current_overview(const Globals& globals) {
  return ask_overview(Session(globals).client());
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
  shards_.push_back({shard.globals(), current_overview(shard.globals())});
  const Result<StatusView>& before = shards_.back().before;
  return before && before->is_corrupt ? std::optional(corrupt_target(command_, before->name))
                                      : std::nullopt;
}

std::optional<Failure> LoadCheck::finish(std::string_view retry) const {
  std::int64_t evicted = 0;
  for (const auto& [globals, before] : shards_) {
    const auto now = current_overview(globals);
    const bool is_same_node = now && before && now->node == before->node;
    if (now && (now->is_corrupt || (is_same_node && now->corruptions > before->corruptions))) {
      return late_corruption(command_, now->name, retry);
    }
    if (is_same_node && before->evicted_keys >= 0) {
      evicted += std::max<std::int64_t>(now->evicted_keys - before->evicted_keys, 0);
    }
    if (!is_same_node || now->epoch != before->epoch) {
      print_note(globals, command_,
                 fmt::format("warning: the node {} has restarted or did not answer. If it has "
                             "repaired corrupt data{} meanwhile, {}",
                             before ? before->name : "at " + Session(globals).where(),
                             evictions_ == Evictions::fail ? " or evicted keys" : "", retry));
    }
  }
  return evicted > 0 && evictions_ == Evictions::fail
             ? std::optional(eviction(command_, evicted, retry))
             : std::nullopt;
}

}  // namespace starling::cli
