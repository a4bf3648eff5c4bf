// The two directions of `kvctl mqtt`. Each has a connection to the broker and a thread of its own,
// and runs until the process ends.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/feed/mqtt/broker.h"

namespace starling::cli {

// Of the keys in which bridges keep their state. They are neither published nor set by messages.
inline constexpr std::string_view bridge_state_prefix = "starling.mqtt:";

struct TopicFilters {
  std::vector<std::string> keys{};
  std::vector<std::string> streams{};

  [[nodiscard]] std::vector<std::string> all() const {
    std::vector<std::string> filters = keys;
    filters.insert(filters.end(), streams.begin(), streams.end());
    return filters;
  }
  friend bool operator==(const TopicFilters&, const TopicFilters&) = default;
};

struct BridgePlan {
  Options node;
  std::uint8_t db = 0;
  BrokerSettings broker;
  std::string client_id{};  // empty: the bridge chooses one
  // From the broker. The key is `key_prefix` and the topic.
  TopicFilters filters{};
  std::string key_prefix{};
  std::int64_t max_entries = 0;  // of a stream; 0: no limit
  // To the broker. `topic_prefix` takes the place of `published_prefix`; empty: nothing is
  // published.
  std::string published_prefix{};
  std::string topic_prefix{};
};

[[noreturn]] void store_messages(const Globals& globals, const BridgePlan& plan);
[[noreturn]] void publish_changes(const Globals& globals, const BridgePlan& plan);

}  // namespace starling::cli
