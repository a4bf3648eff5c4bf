#include "crdt/origin_totals.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling {

void TotalPart::join(const TotalPart& other) {
  if (other.life != life) {
    if (other.life > life) {
      *this = other;  // a new life replaces the whole part, base included
    }
    return;
  }
  if (other.n > n) {
    n = other.n;
    total = other.total;
  }
  // Two resets may have seen the same n. All replicas choose the one with the least dot.
  if (other.base_n > base_n || (other.base_n == base_n && other.reset_by < reset_by)) {
    base_n = other.base_n;
    base = other.base;
    reset_by = other.reset_by;
  }
}

TotalPart next_part(const TotalPart* own, const Dot& dot, const Total& delta) {
  if (own == nullptr || !own->live()) {
    return {.origin = dot.origin,
            .life = dot.n,
            .n = dot.n,
            .total = delta,
            .base_n = 0,
            .base = {},
            .reset_by = {}};
  }
  TotalPart next = *own;
  next.n = dot.n;
  next.total = own->total + delta;
  return next;
}

const TotalPart* OriginTotals::find(const Origin& origin) const {
  const auto it =
      std::lower_bound(parts_.begin(), parts_.end(), origin,
                       [](const TotalPart& part, const Origin& o) { return part.origin < o; });
  return it != parts_.end() && it->origin == origin ? &*it : nullptr;
}

bool OriginTotals::exists() const { return std::ranges::any_of(parts_, &TotalPart::live); }

bool OriginTotals::has_tombstones() const { return !std::ranges::all_of(parts_, &TotalPart::live); }

namespace {

bool is_stable_tombstone(const TotalPart& part, const VersionVector& stable) {
  return !part.live() && stable.covers({part.origin, part.n}) &&
         (mutant("gc_any_reset") || stable.covers(part.reset_by));
}

}  // namespace

void OriginTotals::collect(const VersionVector& stable) {
  std::erase_if(parts_, [&](const TotalPart& part) { return is_stable_tombstone(part, stable); });
}

bool OriginTotals::is_obsolete(const VersionVector& stable) const {
  return std::ranges::all_of(
      parts_, [&](const TotalPart& part) { return is_stable_tombstone(part, stable); });
}

Total OriginTotals::value() const {
  Total sum;
  // All replicas add in the same order: the epochs of a node, then the nodes. So float sums have
  // the same bits everywhere (R3.3).
  for (std::size_t i = 0; i < parts_.size();) {
    const std::uint64_t node = parts_[i].origin.node;
    Total of_node;
    for (; i < parts_.size() && parts_[i].origin.node == node; ++i) {
      if (parts_[i].live()) {
        of_node = of_node + (parts_[i].total - parts_[i].base);
      }
    }
    sum = sum + of_node;
  }
  return sum;
}

SmallVector<ObservedTotal, 2> OriginTotals::observed() const {
  SmallVector<ObservedTotal, 2> seen;
  for (const TotalPart& part : parts_) {
    if (part.live()) {
      seen.push_back({part.origin, part.life, part.n, part.total});
    }
  }
  return seen;
}

void OriginTotals::join(const TotalPart& part) {
  const auto it =
      std::lower_bound(parts_.begin(), parts_.end(), part.origin,
                       [](const TotalPart& p, const Origin& o) { return p.origin < o; });
  if (it == parts_.end() || it->origin != part.origin) {
    parts_.insert(it, part);
  } else {
    it->join(part);
  }
}

void OriginTotals::join(const OriginTotals& other) {
  for (const TotalPart& part : other.parts_) {
    join(part);
  }
}

void OriginTotals::reset(const ObservedTotal& observed, const Dot& reset_dot) {
  join(TotalPart{.origin = observed.origin,
                 .life = observed.life,
                 .n = observed.n,
                 .total = observed.total,
                 .base_n = observed.n,
                 .base = observed.total,
                 .reset_by = reset_dot});
  const auto part = std::ranges::find(parts_, observed.origin, &TotalPart::origin);
  if (mutant("oblivious_counter") && !part->live()) {
    parts_.erase(part);
  } else if (mutant("blind_reset") && part->live()) {
    part->base_n = part->n;
    part->base = part->total;
    part->reset_by = reset_dot;
  }
}

}  // namespace starling
