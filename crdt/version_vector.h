// Version vectors: for every origin, the contiguous prefix of its ops that a replica has applied
// (R1.5, R1.6).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "crdt/origin.h"
#include "crdt/small_vector.h"

namespace starling {

// A map origin -> n, for example {A: 7, B: 3}: the first 7 ops of A and the first 3 of B. It also
// has, per node, the epoch up to which all origins of the node are sealed: they are complete on all
// members and have no component.
//
// This type serves as applied vector, dependencies, kill context, range tombstone and session
// token. All of them mean "everything this write had seen", which is exactly the version vector at
// its origin (Parker et al. 1983; the observed set of an add-wins set, cf. Bieniusa et al. 2012).
//
// Invariant: components are sorted by origin, have n > 0, and none belongs to a sealed epoch. A
// plain value: copies, compares, no locks.
class VersionVector {
 public:
  struct Component {
    Origin origin;
    std::uint64_t n = 0;
    friend bool operator==(const Component&, const Component&) = default;
  };
  struct Seal {
    std::uint64_t node = 0;
    std::uint32_t epoch = 0;
    friend bool operator==(const Seal&, const Seal&) = default;
  };

  // The n of the newest covered op of this origin; 0 if there is none. Sealed origins have no
  // component, so code that may meet them uses `covers`.
  [[nodiscard]] std::uint64_t at(const Origin& origin) const;
  [[nodiscard]] std::uint32_t sealed_epoch(
      std::uint64_t node) const;  // 0 if none: epochs count from 1
  [[nodiscard]] bool covers(const Dot& dot) const;
  [[nodiscard]] bool sealed(const Origin& origin) const;  // a seal covers all its ops
  [[nodiscard]] bool empty() const { return components_.empty() && seals_.empty(); }

  // True if `other` covers everything that this vector covers. A vector with a seal is never <= one
  // without it, because the other replica may lack ops that the seal covers (decision 0026).
  [[nodiscard]] bool leq(const VersionVector& other) const;

  // at(dot.origin) := max(at(dot.origin), dot.n). No effect on a sealed epoch.
  void advance(const Dot& dot);
  // Does the same for an origin that sorts after all components, as when a sorted list is read.
  // Returns false and has no effect if the origin does not sort last, is sealed, or n is 0.
  [[nodiscard]] bool append(const Dot& dot);
  // Covers all origins of `node` with an epoch up to `epoch`, and drops their components.
  void seal(std::uint64_t node, std::uint32_t epoch);
  void join(const VersionVector& other);  // pointwise max
  void meet(const VersionVector& other);  // pointwise min; an absent component is 0
  void clear();

  // Views, but copies if the vector is a temporary object: a loop over them may outlive it.
  [[nodiscard]] std::span<const Component> components() const& {
    return {components_.data(), components_.size()};
  }
  [[nodiscard]] std::span<const Seal> seals() const& { return {seals_.data(), seals_.size()}; }
  [[nodiscard]] SmallVector<Component, 4> components() const&& { return components_; }
  [[nodiscard]] SmallVector<Seal, 1> seals() const&& { return seals_; }

  friend bool operator==(const VersionVector& a, const VersionVector& b) {
    return a.components_ == b.components_ && a.seals_ == b.seals_;
  }

 private:
  void insert(std::size_t place, const Dot& dot);

  SmallVector<Component, 4> components_;
  SmallVector<Seal, 1> seals_;
};

}  // namespace starling
