// Remembers which faults this node had and when they ended.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

struct Fault {
  std::string text{};  // "the link to b is cut on purpose"
  std::int64_t began_ms = 0;
  std::optional<std::int64_t> ended_ms{};  // Unix time; empty while it lasts
};

// True for the reasons that name a wrong clock.
[[nodiscard]] bool is_about_clock(std::string_view text);

class FaultLog {
 public:
  static constexpr std::size_t most = 100;

  // Takes all reasons of this moment. A reason that is new begins a fault, and one that is missing
  // ends it. Its first clause names the fault: "b is away: 3 KiB wait" and later "b is away: 4 KiB
  // wait" are one fault, with the latest text.
  struct Changes {
    std::vector<std::string> begun;
    std::vector<std::string> ended;
  };
  Changes note(const std::vector<std::string>& reasons, std::int64_t unix_ms);
  // The latest first.
  [[nodiscard]] const std::deque<Fault>& faults() const { return faults_; }

 private:
  std::deque<Fault> faults_;
};

// [{"text":…,"began_ms":…,"ended_ms":…|null}]
[[nodiscard]] std::string to_json(const std::deque<Fault>& faults);

}  // namespace starling
