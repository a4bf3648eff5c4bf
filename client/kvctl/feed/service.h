// Shared by commands that run until they are killed. They store their state so that a kill loses
// nothing, and so they need no handler for signals.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/base/output.h"

namespace starling::cli {

// Ends the process from any thread.
[[noreturn]] void exit_with(const Globals& globals, const Failure& failure);

// Reports the beginning and the end of an outage, instead of each attempt.
class Outage {
 public:
  Outage(const Globals& globals, std::string subject)
      : globals_(globals), subject_(std::move(subject)) {}

  // Also pauses before the next attempt.
  void failed(const std::string& problem);
  void ended();

 private:
  const Globals& globals_;
  std::string subject_;
  std::string problem_;  // empty: there is no outage
};

// The opcode `redis` takes only commands with keys, so this is a pipeline of one command.
[[nodiscard]] Command keyless_command(const RedisCommand& words);

// "a,b" gives two words.
[[nodiscard]] std::vector<std::string> comma_list(std::string_view text);
[[nodiscard]] inline bool prefixes_overlap(std::string_view one, std::string_view other) {
  return one.starts_with(other) || other.starts_with(one);
}

}  // namespace starling::cli
