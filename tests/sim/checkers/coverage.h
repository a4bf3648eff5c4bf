// Counts events. A run without a partition proves nothing about partitions, so CI requires a
// minimum for every event.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace starling::sim {

class Coverage {
 public:
  using Counts = std::map<std::string, std::uint64_t, std::less<>>;

  void hit(std::string_view what, std::uint64_t times = 1) {
    if (times > 0) {
      counter(what) += times;
    }
  }
  [[nodiscard]] std::uint64_t& counter(std::string_view what);
  [[nodiscard]] std::uint64_t count(std::string_view what) const;
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  Counts counts_;
};

// 2,000 seeds must have each of these events `enough` times: every type of message, every fault,
// every branch of the protocol, every checker.
inline constexpr std::uint64_t enough = 100;
[[nodiscard]] std::vector<std::string> everything_to_cover();

}  // namespace starling::sim
