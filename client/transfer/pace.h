// Slows an import or a backup down (--rate).
#pragma once

#include <chrono>
#include <cstdint>
#include <thread>

namespace starling::cli {

class Pace {
 public:
  explicit Pace(std::uint64_t a_second) : a_second_(a_second) {}  // 0: as fast as possible

  // Sleeps until so many keys or bytes are due since the beginning.
  void wait(std::uint64_t done) const {
    if (a_second_ > 0) {
      const std::chrono::duration<double> due(static_cast<double>(done) /
                                              static_cast<double>(a_second_));
      std::this_thread::sleep_until(
          begin_ + std::chrono::duration_cast<std::chrono::steady_clock::duration>(due));
    }
  }

 private:
  std::uint64_t a_second_;
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
};

}  // namespace starling::cli
