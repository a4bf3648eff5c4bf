// The positions at which the log may be truncated (R5.7, R7.4).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>
#include <utility>

#include "crdt/version_vector.h"

namespace starling::replica {

// One point for each checkpoint: a log position, and V after all records up to it. The log is
// truncated only at these points, so no record has to be read to know which entries go.
// Invariant: positions ascend, and so do the version vectors.
class TruncationPoints {
 public:
  struct Mark {
    std::uint64_t position = 0;
    VersionVector applied;
    std::uint64_t time_us = 0;  // monotonic; no record up to the position is younger
  };

  void add(std::uint64_t position, VersionVector applied, std::uint64_t time_us = 0) {
    if (!marks_.empty() && marks_.back().position >= position) {
      return;  // nothing was written since
    }
    marks_.push_back({position, std::move(applied), time_us});
    if (marks_.size() > max_marks) {  // truncations then take larger steps, of about equal times
      const auto span = [](const auto& mark) { return mark[1].time_us - mark[-1].time_us; };
      auto densest = marks_.begin() + 1;
      for (auto mark = densest; mark + 1 != marks_.end(); ++mark) {
        densest = span(mark) < span(densest) ? mark : densest;
      }
      marks_.erase(densest);
    }
  }
  // The last position whose records are all at least so old; 0 if there is none.
  [[nodiscard]] std::uint64_t older_than(std::uint64_t age_us, std::uint64_t now_us) const {
    const auto behind = std::ranges::partition_point(
        marks_, [&](const Mark& mark) { return mark.time_us + age_us <= now_us; });
    return behind == marks_.begin() ? 0 : std::prev(behind)->position;
  }
  void forget_below(std::uint64_t position) {
    while (!marks_.empty() && marks_.front().position < position) {
      marks_.pop_front();
    }
  }

  // The last point up to `end` whose entries are all covered by `durable`. Null if there is none.
  [[nodiscard]] const Mark* covered(std::uint64_t end, const VersionVector& durable) const {
    const auto behind = std::ranges::partition_point(marks_, [&](const Mark& mark) {
      return mark.position <= end && mark.applied.leq(durable);
    });
    return behind == marks_.begin() ? nullptr : &*std::prev(behind);
  }
  // The first point up to `end` with at most `budget` bytes of log behind it. If all have more, the
  // last point up to `end`.
  using BytesBehind = std::function<std::uint64_t(std::uint64_t position)>;
  [[nodiscard]] const Mark* within(std::uint64_t end, std::uint64_t budget,
                                   const BytesBehind& bytes_behind) const {
    const Mark* found = nullptr;
    for (const Mark& mark : marks_) {
      if (mark.position > end) {
        break;
      }
      found = &mark;
      if (bytes_behind(mark.position) <= budget) {
        break;
      }
    }
    return found;
  }

 private:
  static constexpr std::size_t max_marks = 256;
  std::deque<Mark> marks_;
};

}  // namespace starling::replica
