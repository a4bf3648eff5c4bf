// Collects large structures, so that another thread frees them.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace starling::replica {

// Freeing a million nodes takes about 200 ms. The main thread would serve nobody during that time.
class LazyFree {
 public:
  static constexpr std::size_t many = 1000;

  // `nodes`: the approximate number of allocations. Small structures are freed at once.
  template <typename T>
  void add(T&& dropped, std::size_t nodes) {
    if (nodes >= many) {
      dropped_.push_back(std::make_shared<std::decay_t<T>>(std::forward<T>(dropped)));
    }
  }
  [[nodiscard]] std::vector<std::shared_ptr<void>> take() { return std::exchange(dropped_, {}); }

 private:
  std::vector<std::shared_ptr<void>> dropped_;
};

}  // namespace starling::replica
