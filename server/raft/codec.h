// The bytes of messages, settings, marks and Raft's state: see "Strong keys" in
// docs/internals/peer-protocol.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/raft/messages.h"
#include "server/raft/raft_state.h"
#include "server/raft/settings.h"

namespace starling::strong {

// The part of a log record that belongs to a voter.
struct RaftRecord {
  Dot instance;
  bool is_whole = false;  // a full state, not a change to an earlier record
  RaftWrite write;
};

// `Value` is Message, Settings, Mark or RaftRecord.
template <typename Value>
[[nodiscard]] std::string encode(const Value& value);
// nullopt if the bytes are malformed.
template <typename Value>
[[nodiscard]] std::optional<Value> decode(std::string_view bytes);

}  // namespace starling::strong
