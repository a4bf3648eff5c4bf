// Remembers which faults this node had and when they ended.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/problem.h"

namespace starling {

struct Fault {
  replica::Problem problem;  // with its latest text
  std::int64_t began_ms = 0;
  std::optional<std::int64_t> ended_ms{};  // Unix time; empty while it lasts
};

class FaultLog {
 public:
  static constexpr std::size_t max = 100;

  struct Changes {
    std::vector<replica::Problem> begun;
    std::vector<replica::Problem> ended;
  };
  // Takes all problems of this moment. A new one begins a fault, and a missing one ends it.
  Changes note(const std::vector<replica::Problem>& problems, std::int64_t unix_ms);
  // The latest first.
  [[nodiscard]] const std::deque<Fault>& faults() const { return faults_; }

 private:
  std::deque<Fault> faults_;
};

// [{"text":…,"began_ms":…,"ended_ms":…|null}]
[[nodiscard]] std::string to_json(const std::deque<Fault>& faults);

}  // namespace starling
