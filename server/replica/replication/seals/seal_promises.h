// The promises of this node to accept no more entries of ended origins (R8.1).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/origin.h"
#include "crdt/version_vector.h"

namespace starling::replica {

// After its promise, a node accepts no more entries of these origins, except those that another
// promising node already has. So once all members have promised, the last entry of each origin is
// fixed, and the origins can be sealed.
// There is one promise for each node: the latest, which includes the earlier ones.
// Runs on: main thread.
class SealPromises {
 public:
  struct SealPromise {
    std::uint32_t epoch = 0;  // the promise is about origins of the node up to this epoch
    VersionVector upto;       // the last accepted op of each of these origins
  };

  // False if a promise forbids this op.
  [[nodiscard]] bool allows(const Dot& dot) const;
  [[nodiscard]] bool closed(const Origin& origin) const;
  [[nodiscard]] const SealPromise* find(std::uint64_t node) const;

  // Makes a promise, or extends `upto` with ops that another promising node has. Returns true if
  // anything changed: then the promise must be on the disk before it is sent.
  bool close(std::uint64_t node, std::uint32_t epoch, const VersionVector& upto);
  // Forgets the ends of origins whose seal is on the disk of this node. The promise stays.
  void drop_sealed(std::uint64_t node, const VersionVector& durable);

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<SealPromises> decode(std::string_view bytes);

 private:
  std::map<std::uint64_t, SealPromise> by_node_;
};

}  // namespace starling::replica
