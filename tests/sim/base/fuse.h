// A countdown to the step at which a fault happens.
#pragma once

#include <cstdint>

namespace starling::sim {

class Fuse {
 public:
  void light(std::uint64_t steps) { left_ = steps; }  // 0 cancels it
  // Counts one step. True if the fault happens at this step; always false without a countdown.
  [[nodiscard]] bool burns_down() {
    if (left_ == 0) {
      return false;
    }
    --left_;
    return left_ == 0;
  }

 private:
  std::uint64_t left_ = 0;
};

}  // namespace starling::sim
