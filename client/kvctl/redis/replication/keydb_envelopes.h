// Unwraps the changes of a KeyDB with `active-replica yes`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/redis/words.h"

namespace starling::migration {

// An envelope is `RREPLAY author commands [database [timestamp]]`, with the commands in RESP. A
// master wraps the envelopes of other masters once more. It may get them by several paths, so a
// nested envelope counts only if it is the newest of its author.
class KeyDbEnvelopes {
 public:
  // Returns the commands, behind a SELECT of their database; never none. nullopt if the envelope is
  // malformed.
  [[nodiscard]] std::optional<std::vector<Args>> unwrap(const Args& envelope);

 private:
  bool unwrap(const Args& envelope, int depth, std::vector<Args>& commands);
  // False if the author has sent this timestamp before, or a later one.
  bool advance(const Args& envelope);

  std::map<std::string, std::uint64_t> timestamps_;  // by author
};

}  // namespace starling::migration
