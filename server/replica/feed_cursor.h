// The place of a reader in the change feed (R13.1).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/version_vector.h"

namespace starling::replica {

// It holds nothing of one node's log or memory, so every member can continue from it.
// Invariant: position <= seen.
struct FeedCursor {
  std::uint64_t issuer = 0;  // the node; with `seen` it tells the cluster
  std::uint64_t shard = 0;
  VersionVector position{};             // the ops that were delivered
  VersionVector seen{};                 // V of the node when it read the values
  std::uint32_t permissions = 0;        // a hash of the keys that the reader may see; 0: all
  std::optional<std::uint64_t> scan{};  // while the reader gets all keys: the next key hash

  // docs/internals/client-protocol.md has the format.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<FeedCursor> parse(std::string_view text);

  friend bool operator==(const FeedCursor&, const FeedCursor&) = default;
};

}  // namespace starling::replica
