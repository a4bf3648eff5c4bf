// Members with their scores, as commands on sorted sets collect, answer and store them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/object.h"
#include "server/resp/call.h"

namespace starling::resp {

struct Scored {
  double score = 0;
  std::string member;

  // Compares the score first, then the name.
  friend auto operator<=>(const Scored&, const Scored&) = default;
};
using ScoredMembers = std::vector<Scored>;

[[nodiscard]] inline std::optional<replica::Object> sorted_set_at(Call& call,
                                                                  std::string_view key) {
  return call.object(key, ObjectType::sorted_set);
}

// Writes members, with or without scores. Scores follow their member in RESP2 and form pairs with
// it in RESP3.
void reply_scored(const Call& call, const ScoredMembers& members, bool with_scores);

// ZADD. GEOADD uses it, too, after it has computed the scores.
void add_scored(Call& call);

void remove_scored(replica::Object& object, const ScoredMembers& members);

// Replaces the value of a key by these members and answers their number. Read all sources before:
// the key may be one of them.
void store_scored(const Call& call, std::string_view key, const ScoredMembers& members,
                  std::string_view event);

}  // namespace starling::resp
