// Says the changes of newer servers in commands that a node has.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/words.h"

namespace starling::migration {

struct PlainChanges {
  std::vector<Args> changes{};
  std::string_view left_out{};  // the kind of data that the change has besides them
};
// A server passes a change on only if it took effect, so conditions such as NX are dropped. The
// name of the command must be in upper case. Arguments that are not valid stay as they are, and the
// node refuses them.
[[nodiscard]] PlainChanges plain_changes(Args words);

// Two commands that together have the effect of one that writes several keys, fields or elements.
// nullopt for any other command. Example: `HSET h a 1 b 2` gives `HSET h a 1` and `HSET h b 2`.
[[nodiscard]] std::optional<std::pair<Args, Args>> halves_of_change(const Args& words);

// The kind of data that a command changes, if Starling has no counterpart for it. Otherwise empty.
[[nodiscard]] std::string_view foreign_kind_of_change(std::string_view command);

// The commands that write a part of a value. Those of a first part replace the key.
[[nodiscard]] std::vector<Args> commands_of_part(RedisPart part);

// The commands that have the effect of RESTORE key ttl payload …, for a value of any size. nullopt
// if the payload cannot be read.
[[nodiscard]] std::optional<std::vector<Args>> commands_of_restore(const Args& words,
                                                                   std::int64_t now_ms,
                                                                   LeftOut& left_out);

}  // namespace starling::migration
