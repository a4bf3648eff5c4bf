// For doctor: the state of the mirrors and MQTT bridges that report to a node.
#pragma once

#include <string>
#include <vector>

#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

struct ServiceFinding {
  std::string text;
  std::string fix;  // empty: the service is healthy
};

// `services` is the reply to CRDT.SERVICES.
[[nodiscard]] std::vector<ServiceFinding> service_findings(const migration::RedisReply& services);

}  // namespace starling::cli
