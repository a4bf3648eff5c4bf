// LATENCY LATEST and LATENCY HISTORY: the seconds in which a command took long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string_view>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// Has two of Redis's events: "fast-command" for commands with the flag `fast`, and "command" for
// all others. The others are about forks, eviction and files of Redis.
// Runs on: main thread.
class LatencyMonitor {
 public:
  static constexpr std::size_t max_samples = 160;  // of one event, as in Redis

  struct Sample {
    std::uint64_t unix_s = 0;
    std::uint64_t ms = 0;  // the longest delay in that second
  };
  struct Event {
    std::deque<Sample> samples;    // oldest first; never empty
    std::uint64_t longest_ms = 0;  // since the last reset
  };
  using Events = std::map<std::string_view, Event, std::less<>>;

  std::uint64_t threshold_ms = 0;  // 0: nothing is noted

  void note(const CommandInfo& info, std::uint64_t took_us, std::uint64_t unix_ms) {
    if (threshold_ms > 0 && took_us / 1000 >= threshold_ms) {
      add(info.has(flag::fast) ? "fast-command" : "command", {unix_ms / 1000, took_us / 1000});
    }
  }
  [[nodiscard]] const Events& events() const { return events_; }
  // These return the number of events that had samples.
  std::size_t reset(std::string_view event) { return events_.erase(event); }
  std::size_t reset_all();

 private:
  void add(std::string_view name, const Sample& sample);

  Events events_;
};

}  // namespace starling::resp
