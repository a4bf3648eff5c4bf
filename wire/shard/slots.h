// Sets of hash slots.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "wire/resp/key_slot.h"

namespace starling::shard {

using Slot = std::uint16_t;
inline constexpr Slot last_slot = resp::slot_count_of_cluster - 1;

// Example: "0-4095,9000" has two ranges and 4,097 slots.
class Slots {
 public:
  struct Range {
    Slot first = 0;
    Slot last = 0;
    friend bool operator==(const Range&, const Range&) = default;
  };

  Slots() = default;
  // Requires first <= last <= last_slot.
  Slots(Slot first, Slot last) : ranges_{{first, last}} {}
  [[nodiscard]] static Slots all() { return {0, last_slot}; }
  // The inverse of `text`. An error is a sentence for people.
  [[nodiscard]] static Expected<Slots> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  [[nodiscard]] bool contains(Slot slot) const {
    const auto range = std::ranges::lower_bound(ranges_, slot, {}, &Range::last);
    return range != ranges_.end() && range->first <= slot;
  }
  [[nodiscard]] bool has_key(std::string_view key) const { return contains(resp::key_slot(key)); }
  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] const std::vector<Range>& ranges() const { return ranges_; }

  [[nodiscard]] Slots operator~() const;
  [[nodiscard]] Slots operator&(const Slots& other) const;
  [[nodiscard]] Slots operator|(const Slots& other) const { return ~(~*this & ~other); }
  [[nodiscard]] Slots operator-(const Slots& other) const { return *this & ~other; }
  friend bool operator==(const Slots&, const Slots&) = default;

 private:
  std::vector<Range> ranges_;  // ascending, with a gap between any two
};

}  // namespace starling::shard
