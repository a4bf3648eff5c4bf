// Tells whether a cluster has evicted keys while a restore or an import wrote to it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"

namespace starling::cli {

// Compares `evicted_keys` of one node of each shard before and after the writes. A node that does
// not tell the figure both times counts as having evicted nothing.
class EvictionCheck {
 public:
  // Call it before the first write to the shard of this direct session.
  void watch(const Session& shard);
  // `retry`: how to run the command again.
  [[nodiscard]] std::optional<Failure> failure(std::string_view command,
                                               std::string_view retry) const;

 private:
  struct Watched {
    Globals globals;
    std::string node;  // each node counts from its own start
    std::int64_t evicted_keys = 0;
  };
  std::vector<Watched> shards_;
};

}  // namespace starling::cli
