// The load of one node, for `kvctl top`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "client/kvctl/base/command.h"
#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

// Reads INFO at the port for Redis clients. Stores a reference.
class LoadMeter {
 public:
  explicit LoadMeter(Session& session) : session_(session) {}

  // "1200 keys, 21 MB resident; 300 reads/s, 8 µs a command", with the rates since the last call.
  // Empty if the node does not tell.
  [[nodiscard]] std::string line();

 private:
  struct Totals {
    std::chrono::steady_clock::time_point at;
    double reads = 0;
    double calls = 0;
    double busy_us = 0;
  };

  Session& session_;
  std::optional<migration::RedisConnection> redis_;
  bool is_denied_ = false;  // each further attempt would be a line in ACL LOG
  std::optional<Totals> last_;
};

}  // namespace starling::cli
