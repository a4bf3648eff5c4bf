#include "wire/shard/slots.h"

#include <charconv>
#include <optional>

namespace starling::shard {
namespace {

std::optional<Slot> parse_slot(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  const char* const end = text.data() + (text.find_last_not_of(' ') + 1);
  Slot slot = 0;
  const auto parsed = std::from_chars(text.data(), end, slot);
  return parsed.ec == std::errc() && parsed.ptr == end && slot <= last_slot ? std::optional(slot)
                                                                            : std::nullopt;
}

}  // namespace

Expected<Slots> Slots::parse(std::string_view text) {
  std::vector<Range> ranges;
  for (std::size_t at = 0; !text.empty() && at <= text.size();) {
    const std::string_view range = text.substr(at, text.find(',', at) - at);
    const std::size_t dash = range.find('-');
    const auto first = parse_slot(range.substr(0, dash));
    const auto last = dash == std::string_view::npos ? first : parse_slot(range.substr(dash + 1));
    if (!first || !last || *first > *last) {
      return errors::invalid("\"" + std::string(range.substr(0, 40)) +
                             "\" is no range of slots; write numbers from 0 to 16383, such as "
                             "0-8191 or 0-99,200");
    }
    ranges.push_back({*first, *last});
    at += range.size() + 1;
  }
  std::ranges::sort(ranges, {}, &Range::first);
  Slots slots;
  for (const Range& range : ranges) {
    if (slots.empty() || slots.ranges_.back().last + 1 < range.first) {
      slots.ranges_.push_back(range);
    } else {
      slots.ranges_.back().last = std::max(slots.ranges_.back().last, range.last);
    }
  }
  return slots;
}

std::string Slots::text() const {
  std::string text;
  for (const auto& [first, last] : ranges_) {
    text += (text.empty() ? "" : ",") + std::to_string(first);
    text += first == last ? "" : "-" + std::to_string(last);
  }
  return text;
}

std::size_t Slots::size() const {
  std::size_t count = 0;
  for (const auto& [first, last] : ranges_) {
    count += std::size_t{last} - first + 1;
  }
  return count;
}

Slots Slots::operator~() const {
  Slots gaps;
  Slot next = 0;
  for (const auto& [first, last] : ranges_) {
    if (next < first) {
      gaps.ranges_.push_back({next, static_cast<Slot>(first - 1)});
    }
    next = static_cast<Slot>(last + 1);
  }
  if (next <= last_slot) {
    gaps.ranges_.push_back({next, last_slot});
  }
  return gaps;
}

Slots Slots::operator&(const Slots& other) const {
  Slots common;
  for (auto ours = ranges_.begin(), theirs = other.ranges_.begin();
       ours != ranges_.end() && theirs != other.ranges_.end();
       ++(ours->last < theirs->last ? ours : theirs)) {
    const Range both{std::max(ours->first, theirs->first), std::min(ours->last, theirs->last)};
    if (both.first <= both.last) {
      common.ranges_.push_back(both);
    }
  }
  return common;
}

}  // namespace starling::shard
