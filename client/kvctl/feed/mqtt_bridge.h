// The two directions of `kvctl mqtt`. Each has a connection to the broker and a thread of its own,
// and runs until the process ends.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/feed/broker.h"

namespace starling::cli {

struct BridgePlan {
  Options node;
  BrokerSettings broker;
  // From the broker. The key is `key_prefix` and the topic.
  std::vector<std::string> key_filters{};
  std::vector<std::string> stream_filters{};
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
