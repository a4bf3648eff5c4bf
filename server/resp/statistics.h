// Counts and durations of commands, and counts of errors, for INFO.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/resp/latency_histogram.h"
#include "server/resp/table/command_table.h"

namespace starling::resp {

// Counts errors by their first word, such as WRONGTYPE. All these words are constants of this
// server, so they are few; the table is bounded all the same.
class ErrorCounts {
 public:
  void note(std::string_view text, std::uint64_t times = 1);
  [[nodiscard]] std::uint64_t total() const { return total_; }
  [[nodiscard]] const std::map<std::string, std::uint64_t, std::less<>>& by_code() const {
    return by_code_;
  }

 private:
  static constexpr std::size_t max_codes = 128;
  std::uint64_t total_ = 0;
  std::map<std::string, std::uint64_t, std::less<>> by_code_;
};

struct CommandCounts {
  std::uint64_t calls = 0;
  std::uint64_t us = 0;
  std::uint64_t rejected = 0;  // refused before it ran
  std::uint64_t failed = 0;    // ran and answered an error
  LatencyHistogram latency;
};

// Keys that read-only commands have looked up.
struct KeyspaceLookups {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

// Everything since the start or the last CONFIG RESETSTAT.
struct Statistics {
  std::uint64_t commands_processed = 0;
  std::uint64_t connections_received = 0;
  KeyspaceLookups looks;
  ErrorCounts errors;
  // The key is the address of the facts, not the name. The table is used for each command, and
  // comparing names once cost a fifth of the time of a SET, because a literal lay across two pages.
  std::map<const CommandInfo*, CommandCounts> commands;
  // Figures of the node at the last CONFIG RESETSTAT, which are subtracted from the present ones.
  struct Before {
    std::uint64_t bytes_received = 0;
    std::uint64_t bytes_sent = 0;
    std::uint64_t reads = 0;
    std::uint64_t writes = 0;
    std::uint64_t connections_rejected = 0;
    std::uint64_t native_requests_shed = 0;
    std::uint64_t commands_shed = 0;
    std::uint64_t expired_keys = 0;
    std::uint64_t evicted_keys = 0;
  };
  Before before;
};

}  // namespace starling::resp
