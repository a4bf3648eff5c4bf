// Reads the rows of a state that a peer sends (docs/internals/peer-protocol.md).
#pragma once

#include <string>
#include <string_view>

#include "crdt/varint.h"
#include "storage/store.h"

namespace starling::replica {

[[nodiscard]] inline StoreError undecodable_row(const std::string& whose) {
  return {StoreError::Code::corruption,
          "the state of " + whose + " holds a row that does not decode"};
}
[[nodiscard]] inline std::unexpected<StoreError> undecodable_peer_row() {
  return std::unexpected(undecodable_row("the other node"));
}

// Calls `take(key, value)` for each row of a page, until it fails. The keys must ascend from
// `last_key`, which follows them.
template <typename Take>
[[nodiscard]] StoreResult<void> take_peer_rows(std::string_view rows, std::string& last_key,
                                               const Take& take) {
  for (ByteReader in(rows); !in.at_end();) {
    const std::string_view key = in.bytes();
    const std::string_view value = in.bytes();
    if (!in.ok() || key <= last_key || value.empty()) {
      return undecodable_peer_row();
    }
    if (auto taken = take(key, value); !taken) {
      return taken;
    }
    last_key = key;
  }
  return {};
}

}  // namespace starling::replica
