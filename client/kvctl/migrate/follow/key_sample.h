// Some keys of a source, to see whether they are on the node, too.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/redis_connection.h"
#include "client/kvctl/redis/redis_part.h"

namespace starling::cli {

class KeySample {
 public:
  // Asks the source for keys that are chosen. The sample stays empty if it does not answer.
  void take(migration::RedisConnection& redis, const Selection& selection);
  // Names the keys that the source still has, and the node has not.
  [[nodiscard]] migration::LeftOut missing(migration::RedisConnection& redis,
                                           const Selection& selection, Client& node) const;

 private:
  struct Key {
    std::uint32_t db = 0;
    std::string name;
  };
  std::vector<Key> keys_;
};

}  // namespace starling::cli
