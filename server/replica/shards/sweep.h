// Deletes the keys that a split has given to the other half (R11.7).
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <optional>

#include "server/replica/state_machine/group.h"

namespace starling::replica {

// One walk over all keys, because rows are not in the order of slots. The deletes are ordinary
// entries. After a restart the walk begins again.
// Runs on: main thread.
class Sweep {
 public:
  explicit Sweep(Group& group) : group_(group), began_at_(group.applied()) {}

  // Works for about a millisecond, and writes at most one entry. A failed step may be repeated.
  [[nodiscard]] std::expected<void, wire::Error> step(Now now);
  [[nodiscard]] bool is_complete() const { return !place_ && found_.empty(); }
  [[nodiscard]] unsigned permille() const;
  [[nodiscard]] const VersionVector& began_at() const { return began_at_; }

 private:
  [[nodiscard]] StoreResult<void> find_keys();

  Group& group_;
  VersionVector began_at_;
  std::optional<std::uint64_t> place_ = 0;  // the key hash at which the walk continues
  std::deque<ObjectKey> found_;
  std::optional<CellName> rest_;  // of the first key, if it takes several entries
};

}  // namespace starling::replica
