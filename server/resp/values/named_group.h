// The consumer group that a command names, for all commands on groups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/dotted_cell.h"
#include "crdt/types/stream.h"
#include "server/replica/objects/object.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/replica/objects/types/stream.h"
#include "server/resp/call.h"

namespace starling::resp {

// The group of a command such as XACK: its key comes first, then its name. An Object and its group
// must stay at one place.
struct NamedGroup {
  explicit NamedGroup(Call& call)
      : object(call.object(call[1])), group(object, std::string(call[2])) {}
  NamedGroup(const NamedGroup&) = delete;
  NamedGroup& operator=(const NamedGroup&) = delete;
  ~NamedGroup() = default;

  // Answers the error if there is no such group.
  [[nodiscard]] bool is_there(const Call& call) const;

  replica::Object object;
  replica::ConsumerGroup group;
};

// Answers that the key or the group is missing. `where` ends the sentence.
void no_such_group(const Call& call, std::string_view key, std::string_view group,
                   std::string_view where = {});
[[nodiscard]] std::string in_quotes(std::string_view name);

// Call this before a read or a claim, which creates its consumer.
void notify_if_new_consumer(const Call& call, const replica::Object& stream,
                            const replica::ConsumerGroup& group, std::string_view consumer);

// The time of the command, by the clock that stamps entries.
[[nodiscard]] std::uint64_t now_ms(const Call& call);
[[nodiscard]] std::int64_t idle_ms(std::uint64_t now, std::uint64_t since);

}  // namespace starling::resp
