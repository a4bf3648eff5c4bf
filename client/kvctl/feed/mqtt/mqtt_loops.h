// Recognizes the messages that a bridge of the same cluster has published
// (docs/internals/decisions/0080-mqtt-sessions.md).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/kvctl/feed/mqtt/mqtt_store.h"

namespace starling::cli {

// The command that records a publishing bridge at its node. `publisher` is in each of its messages.
[[nodiscard]] RedisCommand publisher_record(const std::string& publisher, const BridgePlan& plan,
                                            BridgeStatus& status);

// An echo is a message that would be stored below the prefix from which it was published. It would
// undo later writes of its key.
class EchoFilter {
 public:
  EchoFilter(const BridgePlan& plan, MessageStore& store, BridgeStatus& status)
      : plan_(plan), store_(store), status_(status) {}

  void remove_echoes(std::vector<InboundMessage>& messages);

 private:
  struct Publisher {
    std::string prefix;
    bool is_of_other_cluster = false;
  };

  void load_publishers();
  void warn_if_published_again(const InboundMessage& message);

  const BridgePlan& plan_;
  MessageStore& store_;
  BridgeStatus& status_;
  std::map<std::string, Publisher> publishers_;
  bool has_warned_ = false;
  bool has_warned_of_loop_ = false;
};

}  // namespace starling::cli
