// For doctor: finds keys that need one order of writes, and have no strong rule.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/status_view.h"
#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

struct StrongAdvice {
  std::string finding;
  StrongRule rule;
};

// Looks for the keys of queue and lock libraries in a sample of each database.
[[nodiscard]] migration::RedisResult<std::vector<StrongAdvice>> advice_from_keys(
    migration::RedisConnection& redis, const StatusView& status);
// Looks for prefixes with many lines in the answer to `conflicts`.
[[nodiscard]] std::vector<StrongAdvice> advice_from_conflicts(std::string_view json,
                                                              const StatusView& status);

}  // namespace starling::cli
