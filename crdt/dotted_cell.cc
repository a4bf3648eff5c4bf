#include "crdt/dotted_cell.h"

#include <algorithm>
#include <utility>

namespace starling {

const Sibling* DottedCell::winner() const {
  const auto all = siblings();
  if (all.size() == 1) {
    return all.data();
  }
  const auto it = std::ranges::max_element(all, [](const Sibling& a, const Sibling& b) {
    return std::pair(a.hlc, a.dot) < std::pair(b.hlc, b.dot);
  });
  return it == all.end() ? nullptr : &*it;
}

void DottedCell::assign(Sibling sibling) {
  if (empty()) {
    siblings_ = std::move(sibling);
    return;
  }
  if (auto* one = std::get_if<Sibling>(&siblings_)) {
    if (one->dot.origin == sibling.dot.origin) {
      if (one->dot.n < sibling.dot.n) {
        *one = std::move(sibling);
      }
      return;
    }
    Several two;
    two.reserve(2);
    two.push_back(std::move(*one));
    siblings_ = std::move(two);
  }
  auto& several = std::get<Several>(siblings_);
  const auto it = std::ranges::lower_bound(several, sibling.dot.origin, {},
                                           [](const Sibling& s) { return s.dot.origin; });
  if (it == several.end() || it->dot.origin != sibling.dot.origin) {
    several.insert(it, std::move(sibling));
  } else if (it->dot.n < sibling.dot.n) {
    *it = std::move(sibling);
  }
}

void DottedCell::replace(Sibling&& sibling, const VersionVector& context) {
  auto* const one = std::get_if<Sibling>(&siblings_);
  if (one != nullptr ? !context.covers(one->dot) : !empty()) {
    kill(context);
    assign(std::move(sibling));
    return;
  }
  // The old bytes are seldom in the processor's cache. A copy over them need not wait for memory,
  // but the allocator would, when it hands them out again.
  constexpr std::size_t most_copied = 256;
  if (const std::size_t size = sibling.bytes.size();
      one != nullptr && size == one->bytes.size() && size <= most_copied) {
    one->dot = sibling.dot;
    one->hlc = sibling.hlc;
    sibling.bytes.view().copy(one->bytes.data(), size);
  } else {
    siblings_ = std::move(sibling);
  }
}

void DottedCell::kill(const VersionVector& context) {
  const auto dead = [&](const Sibling& s) { return context.covers(s.dot); };
  if (const auto* one = std::get_if<Sibling>(&siblings_)) {
    if (dead(*one)) {
      siblings_ = Several();
    }
    return;
  }
  auto& several = std::get<Several>(siblings_);
  std::erase_if(several, dead);
  if (several.size() == 1) {
    siblings_ = Sibling(std::move(several.front()));
  }
}

}  // namespace starling
