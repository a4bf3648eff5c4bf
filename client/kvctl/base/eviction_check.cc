#include "client/kvctl/base/eviction_check.h"

#include <algorithm>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/status_view.h"

namespace starling::cli {
namespace {

// Uses a new connection, because the node may have restarted since the last call.
StatusView current_status(const Globals& globals) {
  const auto status = Session(globals).client().call<std::string>(overview_command());
  return parse_status(status.value_or("")).value_or(StatusView());
}

}  // namespace

void EvictionCheck::watch(const Session& shard) {
  if (const StatusView status = current_status(shard.globals()); status.evicted_keys >= 0) {
    shards_.push_back({shard.globals(), status.node, status.evicted_keys});
  }
}

std::optional<Failure> EvictionCheck::failure(std::string_view command,
                                              std::string_view retry) const {
  std::int64_t evicted = 0;
  for (const Watched& before : shards_) {
    if (const StatusView now = current_status(before.globals); now.node == before.node) {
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
                          command, evicted, evicted == 1 ? "key" : "keys"),
      .where = {},
      .cause = "the data has reached --max-data",
      .advice = fmt::format("raise --max-data, and {}", retry)};
}

}  // namespace starling::cli
