// Slows an import or a backup down (--rate).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <thread>

namespace starling::cli {

class Pace {
 public:
  using Seconds = std::chrono::duration<double>;

  explicit Pace(std::uint64_t a_second) : a_second_(a_second) {}  // 0: as fast as possible

  // Sleeps until so many keys or bytes are due since the beginning, but for at most `longest`.
  void wait(std::uint64_t done, Seconds longest = Seconds::max()) const {
    if (a_second_ > 0) {
      const Seconds due(static_cast<double>(done) / static_cast<double>(a_second_));
      std::this_thread::sleep_for(
          std::min<Seconds>(longest, due - (std::chrono::steady_clock::now() - begin_)));
    }
  }

 private:
  std::uint64_t a_second_;
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
};

}  // namespace starling::cli
