// The processes whose clock for deadlines was behind the wall clock (R4.4).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/origin.h"
#include "wire/messages.h"

namespace starling::replica {

// A node that took such a clock for the wall clock would delete the keys of that process early. The
// keys may outlive the process and every node that has heard it. So all members store this list and
// pass it on. It has differences and no times, so it stays valid if a wall clock is set.
// Runs on: main thread.
class SlowClocks {
 public:
  void recover(std::string_view bytes);  // the result of `encode`, or empty
  [[nodiscard]] std::string encode() const;

  // These two return true if the list has changed. A measurement replaces an earlier value; a
  // report of a peer only increases it.
  [[nodiscard]] bool note_measured(const Origin& process, std::int64_t behind_ms);
  [[nodiscard]] bool note_reported(const wire::SlowClock& clock);

  [[nodiscard]] const std::map<Origin, std::int64_t>& behind_ms() const { return behind_ms_; }
  [[nodiscard]] std::vector<wire::SlowClock> to_send() const;

 private:
  std::map<Origin, std::int64_t> behind_ms_;  // at most wire::max_process_clocks
};

}  // namespace starling::replica
