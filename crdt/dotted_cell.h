// Class D, the dotted cell (R3.1): registers, flags, set elements, hash fields.
#pragma once

#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "crdt/hybrid_clock.h"
#include "crdt/origin.h"
#include "crdt/short_string.h"
#include "crdt/version_vector.h"

namespace starling {

// A dot with the value that its op assigned. The payload of a dot never changes.
struct Sibling {
  Dot dot;
  Hlc hlc = 0;    // of the entry that wrote it; 0 in cells that carry no payload
  Payload bytes;  // empty for set elements and flags

  friend bool operator==(const Sibling&, const Sibling&) = default;
};

// A sibling that does not own its bytes.
struct SiblingView {
  Dot dot;
  Hlc hlc = 0;
  std::string_view bytes;
};

// The live content of one element, field or register: at most one dot per origin, each with its
// payload. Only concurrent writes leave more than one. It is enough to keep the newest dot of each
// origin, because a replica that has seen (o, n) has seen all (o, m < n).
//
// The cell stores no version vector. The group has one for all cells and passes it in (optimised
// OR-set, Bieniusa et al. 2012). Invariant: siblings are sorted by origin.
class DottedCell {
 public:
  [[nodiscard, gnu::always_inline]] bool empty() const { return siblings().empty(); }
  [[nodiscard, gnu::always_inline]] std::span<const Sibling> siblings() const {
    const auto* one = std::get_if<Sibling>(&siblings_);
    return one != nullptr ? std::span(one, 1) : std::span(*std::get_if<Several>(&siblings_));
  }
  // The sibling that a single-valued read shows: the latest HLC, with ties broken by dot. nullptr
  // if the cell is empty. The other siblings stay in the cell. If they were dropped, replicas would
  // diverge (mutant lww_drop).
  [[nodiscard]] const Sibling* winner() const;

  void assign(Sibling sibling);             // keeps the newer sibling of that origin
  void kill(const VersionVector& context);  // drops the siblings that the context covers
  // Makes this the only sibling. Reuses the memory of the old one if it can.
  void set(const SiblingView& sibling);

  friend bool operator==(const DottedCell&, const DottedCell&) = default;

 private:
  // Nearly every cell has exactly one sibling, which needs no allocation.
  using Several = std::vector<Sibling>;  // or no sibling
  std::variant<Several, Sibling> siblings_;
};

}  // namespace starling
