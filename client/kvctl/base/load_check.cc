#include "client/kvctl/base/load_check.h"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"

namespace starling::cli {
namespace {

// Uses a new connection, because the node may have restarted since the last call.
StatusView current_status(const Globals& globals) {
  return ask_overview(Session(globals).client()).value_or(StatusView());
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
  shards_.push_back({shard.globals(), current_status(shard.globals())});
  const StatusView& status = shards_.back().before;
  return status.is_corrupt ? std::optional(corrupt_target(command_, status.name)) : std::nullopt;
}

std::optional<Failure> LoadCheck::corruption(std::string_view retry) const {
  for (const auto& [globals, before] : shards_) {
    const StatusView now = current_status(globals);
    if (now.node == before.node && (now.is_corrupt || now.corruptions > before.corruptions)) {
      return Failure{
          .exit = exit_refused,
          .code = "refused",
          .what = fmt::format("{}: the node {} has found corrupt data meanwhile, so counters and "
                              "lists may be doubled",
                              command_, now.name),
          .where = {},
          .cause = "its repair brings back values that it had lost, beside the new ones",
          .advice = fmt::format("wait for the repair, and {}", retry)};
    }
  }
  return std::nullopt;
}

std::optional<Failure> LoadCheck::eviction(std::string_view retry) const {
  std::int64_t evicted = 0;
  for (const auto& [globals, before] : shards_) {
    if (before.evicted_keys < 0) {
      continue;
    }
    if (const StatusView now = current_status(globals); now.node == before.node) {
      evicted += std::max<std::int64_t>(now.evicted_keys - before.evicted_keys, 0);
    }
  }
  if (evicted == 0) {
    return std::nullopt;
  }
  return Failure{
      .exit = exit_refused,
      .code = "evicted",
      .what = fmt::format("{}: the cluster evicted {} {} meanwhile, so keys may be missing and "
                          "large ones incomplete",
                          command_, evicted, evicted == 1 ? "key" : "keys"),
      .where = {},
      .cause = "the data has reached --max-data",
      .advice = fmt::format("raise --max-data, and {}", retry)};
}

}  // namespace starling::cli
