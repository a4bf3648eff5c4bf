// The exception that ends a run of kvbench, for example because a server does not start.
#pragma once

#include <stdexcept>
#include <string>
#include <utility>

namespace starling::bench {

// The only exception type of this project. After a failure a measurement is worthless, so no caller
// could handle the error. `main` catches it. The destructors on the way stop the servers and remove
// their directories.
class Failure : public std::runtime_error {
 public:
  explicit Failure(const std::string& what, std::string advice = {})
      : std::runtime_error(what), advice_(std::move(advice)) {}
  [[nodiscard]] const std::string& advice() const { return advice_; }

 private:
  std::string advice_;  // what to do about it
};

}  // namespace starling::bench
