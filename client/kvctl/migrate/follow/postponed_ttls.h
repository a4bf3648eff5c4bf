// Keeps keys and fields from expiring while an append-only file is loaded.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <starling/client.h>

#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/words.h"

namespace starling::cli {

// The file has deadlines that are long over, and later commands that extend or remove them. So a
// near deadline reaches the node with some centuries added, and `restore` takes these off again.
// The node meanwhile keeps, moves and clears the deadlines as the source did.
// Databases have the numbers of the node.
class PostponedTtls {
 public:
  void postpone(std::uint8_t db, migration::RedisPart& part);
  void postpone(std::uint8_t db, migration::Args& args);
  // The value of a key is copied or moved to another one.
  void copy(std::uint8_t db, const std::string& key, std::uint8_t to_db, const std::string& to_key);

  // Gives keys and fields their real deadlines. Returns the number of keys that expire by that.
  [[nodiscard]] Result<std::uint64_t> restore(Client& client);

 private:
  // Each key that may have a postponed deadline, with the fields that may have one.
  std::map<std::pair<std::uint8_t, std::string>, std::set<std::string>> keys_;
};

}  // namespace starling::cli
