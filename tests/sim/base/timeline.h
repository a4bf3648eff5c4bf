// Virtual time: a queue of future events.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace starling::sim {

inline constexpr std::uint64_t ms = 1'000;  // virtual microseconds
inline constexpr std::uint64_t second = 1'000'000;

// Events at the same time happen in the order in which they were scheduled, so that a seed always
// runs the same way.
class Timeline {
 public:
  [[nodiscard]] std::uint64_t now_us() const { return now_us_; }

  void at(std::uint64_t when_us, std::function<void()> what) {
    if (free_.empty()) {
      free_.push_back(what_.size());
      what_.emplace_back();
    }
    what_[free_.back()] = std::move(what);
    events_.push_back({std::max(when_us, now_us_), next_order_++, free_.back()});
    free_.pop_back();
    std::ranges::push_heap(events_, Later());
  }
  void after(std::uint64_t delay_us, std::function<void()> what) {
    at(now_us_ + delay_us, std::move(what));
  }

  // Runs all events up to `end_us`, or until `stop` returns true.
  template <typename Stop>
  void run_until(std::uint64_t end_us, const Stop& stop) {
    while (!events_.empty() && events_.front().at_us <= end_us && !stop()) {
      std::ranges::pop_heap(events_, Later());
      const Event event = events_.back();
      events_.pop_back();
      now_us_ = event.at_us;
      const std::function<void()> what = std::exchange(what_[event.what], nullptr);
      free_.push_back(event.what);
      what();
    }
    now_us_ = std::max(now_us_, end_us);
  }

 private:
  struct Event {
    std::uint64_t at_us = 0;
    std::uint64_t order = 0;
    std::size_t what = 0;  // index into `what_`, so that the heap does not move functions
  };
  struct Later {
    bool operator()(const Event& a, const Event& b) const {
      return a.at_us != b.at_us ? a.at_us > b.at_us : a.order > b.order;
    }
  };

  std::vector<Event> events_;  // a heap with the next event in front
  std::vector<std::function<void()>> what_;
  std::vector<std::size_t> free_;  // free indexes of `what_`
  std::uint64_t now_us_ = second;
  std::uint64_t next_order_ = 0;
};

}  // namespace starling::sim
