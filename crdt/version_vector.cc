#include "crdt/version_vector.h"

#include <algorithm>
#include <cstring>
#include <type_traits>

namespace starling {
namespace {

template <typename Components>
auto lower_bound_origin(Components& components, const Origin& origin) {
  return std::lower_bound(
      components.begin(), components.end(), origin,
      [](const VersionVector::Component& c, const Origin& o) { return c.origin < o; });
}

template <typename Seals>
auto lower_bound_node(Seals& seals, std::uint64_t node) {
  return std::lower_bound(seals.begin(), seals.end(), node,
                          [](const VersionVector::Seal& s, std::uint64_t n) { return s.node < n; });
}

bool have_same_bytes(std::span<const VersionVector::Component> a,
                     std::span<const VersionVector::Component> b) {
  static_assert(std::has_unique_object_representations_v<VersionVector::Component>);
  return a.size() == b.size() &&
         (a.empty() || std::memcmp(a.data(), b.data(), a.size_bytes()) == 0);
}

}  // namespace

std::uint64_t VersionVector::at(const Origin& origin) const {
  const auto it = lower_bound_origin(components_, origin);
  return it != components_.end() && it->origin == origin ? it->n : 0;
}

std::uint32_t VersionVector::sealed_epoch(std::uint64_t node) const {
  const auto it = lower_bound_node(seals_, node);
  return it != seals_.end() && it->node == node ? it->epoch : 0;
}

bool VersionVector::sealed(const Origin& origin) const {
  if (seals_.empty()) {
    return false;
  }
  const auto it = lower_bound_node(seals_, origin.node);
  return it != seals_.end() && it->node == origin.node && origin.epoch <= it->epoch;
}

bool VersionVector::covers(const Dot& dot) const {
  return dot.n <= at(dot.origin) || sealed(dot.origin);
}

bool VersionVector::leq(const VersionVector& other) const {
  for (const Seal& seal : seals_) {
    if (other.sealed_epoch(seal.node) < seal.epoch) {
      return false;
    }
  }
  // The gate calls this for each entry, often with equal vectors. Otherwise one pass suffices,
  // because both lists are sorted.
  if (have_same_bytes(components(), other.components())) {
    return true;
  }
  auto theirs = other.components_.begin();
  for (const Component& c : components_) {
    while (theirs != other.components_.end() && theirs->origin < c.origin) {
      ++theirs;
    }
    const bool covered =
        theirs != other.components_.end() && theirs->origin == c.origin && c.n <= theirs->n;
    if (!covered && !other.sealed(c.origin)) {
      return false;
    }
  }
  return true;
}

void VersionVector::advance(const Dot& dot) {
  const std::span<Component> all(components_.data(), components_.size());
  const auto it = lower_bound_origin(all, dot.origin);
  if (it != all.end() && it->origin == dot.origin) {
    it->n = std::max(it->n, dot.n);
  } else if (dot.n > 0 && !sealed(dot.origin)) {
    insert(static_cast<std::size_t>(it - all.begin()), dot);
  }
}

// Rare, so `advance` should not pay for its registers.
[[gnu::noinline]] void VersionVector::insert(std::size_t place, const Dot& dot) {
  components_.insert(components_.begin() + static_cast<std::ptrdiff_t>(place),
                     Component{dot.origin, dot.n});
}

bool VersionVector::append(const Dot& dot) {
  const bool is_last = components_.empty() || components_.back().origin < dot.origin;
  if (dot.n == 0 || !is_last || sealed(dot.origin)) {
    return false;
  }
  components_.push_back({dot.origin, dot.n});
  return true;
}

void VersionVector::seal(std::uint64_t node, std::uint32_t epoch) {
  const auto it = lower_bound_node(seals_, node);
  if (it == seals_.end() || it->node != node) {
    seals_.insert(it, Seal{node, epoch});
  } else if (it->epoch < epoch) {
    it->epoch = epoch;
  } else {
    return;
  }
  const auto covered = [&](const Component& c) {
    return c.origin.node == node && c.origin.epoch <= epoch;
  };
  components_.erase(std::remove_if(components_.begin(), components_.end(), covered),
                    components_.end());
}

void VersionVector::join(const VersionVector& other) {
  for (const Seal& seal : other.seals_) {
    this->seal(seal.node, seal.epoch);
  }
  for (const Component& c : other.components_) {
    advance({c.origin, c.n});
  }
}

void VersionVector::meet(const VersionVector& other) {
  auto end = components_.begin();
  auto theirs = other.components_.begin();
  for (const Component& c : components_) {
    while (theirs != other.components_.end() && theirs->origin < c.origin) {
      ++theirs;
    }
    const bool both = theirs != other.components_.end() && theirs->origin == c.origin;
    const std::uint64_t n = other.sealed(c.origin) ? c.n : both ? std::min(c.n, theirs->n) : 0;
    if (n > 0) {
      *end++ = {c.origin, n};
    }
  }
  components_.erase(end, components_.end());
  // Where only this vector has a seal, the component of the other vector is the minimum.
  const std::size_t own_size = components_.size();
  for (const Component& c : other.components_) {
    if (sealed(c.origin)) {
      components_.push_back(c);
    }
  }
  if (components_.size() > own_size) {
    std::ranges::sort(components_, {}, &Component::origin);
  }
  SmallVector<Seal, 1> seals;
  for (const Seal& seal : seals_) {
    const auto same = lower_bound_node(other.seals_, seal.node);
    if (same != other.seals_.end() && same->node == seal.node) {
      seals.push_back({seal.node, std::min(seal.epoch, same->epoch)});
    }
  }
  seals_ = std::move(seals);
}

void VersionVector::clear() {
  components_.clear();
  seals_.clear();
}

}  // namespace starling
