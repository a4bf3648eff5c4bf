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
  std::vector<Words> changes{};
  std::string_view left_out{};  // the kind of data that the change has besides them
};
// A server passes a change on only if it took effect, so conditions such as NX are dropped. The
// name of the command must be in upper case. Words that are not valid stay as they are, and the
// node refuses them.
[[nodiscard]] PlainChanges plain_changes(Words words);

// Two commands that together have the effect of one that writes several keys, fields or elements.
// nullopt for any other command. Example: `HSET h a 1 b 2` gives `HSET h a 1` and `HSET h b 2`.
[[nodiscard]] std::optional<std::pair<Words, Words>> halves_of_change(const Words& words);

// The kind of data that a command changes, if Starling has no counterpart for it. Otherwise empty.
[[nodiscard]] std::string_view foreign_kind_of_change(std::string_view command);

// The commands that write a part of a value. Those of a first part replace the key.
[[nodiscard]] std::vector<Words> commands_of_part(RedisPart part);

// The commands that have the effect of RESTORE key ttl payload …, for a value of any size. nullopt
// if the payload cannot be read.
[[nodiscard]] std::optional<std::vector<Words>> commands_of_restore(const Words& words,
                                                                    std::int64_t now_ms,
                                                                    LeftOut& left_out);

}  // namespace starling::migration
