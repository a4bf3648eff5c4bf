// Tells the records of this cluster's MQTT bridges from those that a backup has brought along
// (docs/internals/decisions/0080-mqtt-sessions.md).
#pragma once

#include <string>

#include "client/kvctl/feed/mqtt/mqtt_status.h"

namespace starling::cli {

// Both functions wait until the node answers.

// A cursor of the change feed, which only this cluster accepts. Empty if the user may not read the
// feed.
[[nodiscard]] std::string cluster_mark(const BridgePlan& plan, BridgeStatus& status);
// False if the node cannot tell.
[[nodiscard]] bool is_of_other_cluster(const std::string& mark, const BridgePlan& plan,
                                       BridgeStatus& status);

}  // namespace starling::cli
