// The last op of each sealed origin.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/entry.h"

namespace starling::replica {

// Sealing drops the last op number of an origin from the version vector (R8.1). The number is kept
// here, so that a node that returns with extra entries can tell which ones the members never got
// (salvage.h). The latest `kept` origins of each node are remembered.
// Runs on: main thread.
class SealedOrigins {
 public:
  static constexpr std::size_t kept = 16;
  // The key of a `backup` command that asks for `upper_bound`.
  static constexpr std::string_view query_key = "ends";

  // Records an applied seal. Origins of its node up to epoch `before` were sealed already. An
  // origin that the seal does not name has no accepted entries.
  void note(const Seal& seal, std::uint32_t before);
  // Adds the facts of another node. Returns true if any of them was new.
  bool join(const SealedOrigins& other);
  // The number of the last op of a sealed origin. nullopt if the origin was sealed too long ago, or
  // before this node joined. Requires that the origin is sealed.
  [[nodiscard]] std::optional<std::uint64_t> of(const Origin& origin) const;
  // The last ops of all remembered origins.
  [[nodiscard]] VersionVector all() const;
  // The same for the nodes that have a seal in `applied`. The result has a seal for the origins
  // whose last op is unknown, so it covers every op that was, or may have been, accepted.
  [[nodiscard]] VersionVector upper_bound(const VersionVector& applied) const;

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<SealedOrigins> decode(std::string_view bytes);

 private:
  struct OfNode {
    std::uint32_t upto = 0;  // the latest epoch in a seal
    VersionVector ends;      // origins sealed in it are forgotten; 0 is a valid end
  };
  static void forget_oldest(std::uint64_t node, VersionVector& ends);
  std::map<std::uint64_t, OfNode> by_node_;
};

}  // namespace starling::replica
