// The client ID of an MQTT bridge, and the record of its persistent session at the node
// (docs/internals/decisions/0080-mqtt-sessions.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/feed/mqtt/mqtt_store.h"

namespace starling::cli {

// The ID of all bridges without --client-id in 0.3.0.
inline constexpr std::string_view former_default_client_id = "starling";

// An ID that follows from this host, the nodes and `purpose`, as "starling-5f2b9c01d4".
[[nodiscard]] std::string derived_client_id(const BridgePlan& plan, std::string_view purpose);

// MQTT cannot list the subscriptions of a session, so the bridge has to remember them.
struct SessionRecord {
  std::string broker;
  std::string client_id;
  bool is_default_id = false;
  std::string host{};
  std::string nodes{};    // the endpoints of -n
  std::string cluster{};  // see cluster_mark
  std::string key_prefix{};
  TopicFilters filters{};  // all that the session may have
  // The filters that are known to have "Retain As Published".
  std::vector<std::string> flagged_filters{};
  bool exists = false;         // the broker has had the session
  bool checks_former = false;  // the session of former_default_client_id may have messages for it
  bool is_mosquitto = false;
  friend bool operator==(const SessionRecord&, const SessionRecord&) = default;
};

// Finds the session of an earlier run, or a new one. No other process on this host can have it
// until this one ends. Waits while a bridge runs whose session this one has to use.
[[nodiscard]] SessionRecord claim_session(const BridgePlan& plan, MessageStore& store,
                                          BridgeStatus& status);
void save_session(const SessionRecord& record, MessageStore& store);

}  // namespace starling::cli
