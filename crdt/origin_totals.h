// Class L, the counter cell (R3.3): one absolute sum per origin.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "crdt/origin.h"
#include "crdt/small_vector.h"
#include "crdt/types/total.h"
#include "crdt/version_vector.h"

namespace starling {

// The sum of one origin as a reset (SET, DEL, clear, expiry) had seen it. The reset takes away
// exactly this sum.
struct ObservedTotal {
  Origin origin;
  std::uint64_t life = 0;
  std::uint64_t n = 0;
  Total total;

  friend bool operator==(const ObservedTotal&, const ObservedTotal&) = default;
};

// The part of one origin. Only the origin writes `life`, `n` and `total`; only resets write the
// base. The sums are absolute, so a part that is received twice counts once. Example: after +5 and
// +2, a reset that had seen only the +5 leaves total = 7 and base = 5. The part then reads as 2.
struct TotalPart {
  Origin origin;
  std::uint64_t life = 0;  // n of the increment that began this life
  std::uint64_t n = 0;     // n of the latest increment
  Total total;             // everything added in this life
  std::uint64_t base_n = 0;
  Total base;    // everything that resets took away in this life
  Dot reset_by;  // the reset that set `base`; the tombstone may go once it is stable (R9)

  [[nodiscard]] bool live() const { return n > base_n; }
  void join(const TotalPart& other);

  friend bool operator==(const TotalPart&, const TotalPart&) = default;
};

// The new part of an origin after the op `dot` has added `delta`. `own` is its present part, or
// nullptr. If resets have taken away the whole present part, a new life begins (R3.3).
[[nodiscard]] TotalPart next_part(const TotalPart* own, const Dot& dot, const Total& delta);

// Value = sum over nodes, epochs in order, of (total - base). A reset takes away exactly what it
// had observed, so only the increments that it had not seen survive (this repairs the
// embedded-counter anomaly of Baquero et al. 2016). A part that was reset completely is a counter
// tombstone and reads as nothing.
//
// Invariant: parts are sorted by origin.
class OriginTotals {
 public:
  [[nodiscard]] bool empty() const { return parts_.empty(); }
  [[nodiscard]] std::span<const TotalPart> parts() const { return {parts_.data(), parts_.size()}; }
  [[nodiscard]] const TotalPart* find(const Origin& origin) const;

  [[nodiscard]] bool exists() const;  // true if some part is live
  [[nodiscard]] bool has_tombstones() const;
  // Drops the tombstones whose resets are on the disks of all members.
  void collect(const VersionVector& stable);
  // True if `collect` would leave nothing.
  [[nodiscard]] bool is_obsolete(const VersionVector& stable) const;
  [[nodiscard]] Total value() const;

  // Everything that a reset would take away now: all live parts.
  [[nodiscard]] SmallVector<ObservedTotal, 2> observed() const;

  // The new part of `origin` after its op n has added `delta`.
  [[nodiscard]] TotalPart increment(const Origin& origin, std::uint64_t n,
                                    const Total& delta) const {
    return next_part(find(origin), {origin, n}, delta);
  }

  void join(const TotalPart& part);
  void join(const OriginTotals& other);
  void reset(const ObservedTotal& observed, const Dot& reset_dot);

  friend bool operator==(const OriginTotals&, const OriginTotals&) = default;

 private:
  std::vector<TotalPart> parts_;
};

}  // namespace starling
