#include "client/kvctl/feed/mqtt/mqtt_cluster.h"

#include <chrono>

namespace starling::cli {
namespace {

// Reads one page of a prefix without keys, and gives the cursor behind it.
Result<std::string> next_cluster_mark(const std::string& mark, const BridgePlan& plan,
                                      BridgeStatus& status) {
  for (;;) {
    Watch watch = Client(plan.node).watch({.prefix = std::string(bridge_state_prefix) + "none",
                                           .db = plan.db,
                                           .cursor = mark,
                                           .from_now = true});
    const auto page = watch.next(std::chrono::milliseconds(0));
    using enum ErrorCode;
    if (!page && (page.error().code == unreachable || page.error().code == timeout ||
                  page.error().code == not_ready || page.error().code == busy)) {
      status.node_failed(page.error());
      continue;
    }
    status.node_works();
    return page ? Result<std::string>(watch.cursor()) : std::unexpected(page.error());
  }
}

}  // namespace

std::string cluster_mark(const BridgePlan& plan, BridgeStatus& status) {
  return next_cluster_mark({}, plan, status).value_or("");
}

bool is_of_other_cluster(const std::string& mark, const BridgePlan& plan, BridgeStatus& status) {
  const auto next = next_cluster_mark(mark, plan, status);
  return !next && next.error().reason == ErrorReason::foreign_cursor;
}

}  // namespace starling::cli
