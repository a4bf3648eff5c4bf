// Publishes the Pub/Sub messages of a followed server at the node.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/redis/redis_connection.h"
#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/words.h"

namespace starling::cli {

// True for PUBLISH and SPUBLISH, except for the heartbeats of Sentinel.
[[nodiscard]] bool is_application_message(const migration::Args& args);

// Sends each message at most once, through the RESP port. `left_out` names those that fail.
class MessageRelay {
 public:
  explicit MessageRelay(Session& session) : session_(session) {}

  void add(migration::Args message) { messages_.push_back(std::move(message)); }
  [[nodiscard]] bool has_messages() const { return !messages_.empty(); }
  void publish();
  [[nodiscard]] const migration::LeftOut& left_out() const { return left_out_; }

 private:
  void leave_out(const migration::Args& message, const std::string& cause);

  Session& session_;
  std::optional<migration::RedisConnection> node_;
  std::vector<migration::Args> messages_;
  migration::LeftOut left_out_;
};

}  // namespace starling::cli
