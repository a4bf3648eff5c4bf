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

void DottedCell::set(const SiblingView& sibling) {
  auto* one = std::get_if<Sibling>(&siblings_);
  if (one == nullptr) {
    one = &siblings_.emplace<Sibling>();
  }
  one->dot = sibling.dot;
  one->hlc = sibling.hlc;
  if (one->bytes.size() == sibling.bytes.size()) {
    sibling.bytes.copy(one->bytes.data(), sibling.bytes.size());
  } else {
    one->bytes = sibling.bytes;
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
