// The options of CONFIG GET and CONFIG SET.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"

namespace starling::resp {

class Server;

// Settings of Redis that are flags of kvd, too, so that they outlive a restart.
struct LastingSettings {
  std::string key_events;                  // notify-keyspace-events
  std::int64_t slow_us = 10'000;           // slowlog-log-slower-than; -1: log no command
  std::uint64_t slow_commands = 128;       // slowlog-max-len
  std::uint64_t delay_ms = 0;              // latency-monitor-threshold; 0: off
  std::uint64_t busy_after_ms = 5000;      // busy-reply-threshold
  std::uint64_t tracked_keys = 1'000'000;  // tracking-table-max-keys; 0: no limit
};
void use_settings(Server& server, const LastingSettings& settings);

// The classes of keyspace notifications.
[[nodiscard]] constexpr bool are_event_letters(std::string_view letters) {
  return letters.find_first_not_of("Ag$lshzxetdKEmn") == std::string_view::npos;
}

// All options by name: those of this node, and Redis's parameters that have no effect here.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> settings(Server& server);

// Changes all of the settings or none. The error is a whole sentence, in Redis's words if Redis has
// the same error.
struct NewSetting {
  std::string name;        // in lower case
  std::string_view asked;  // the name as the client wrote it
  std::string_view value;
};
using NewSettings = std::vector<NewSetting>;
[[nodiscard]] Expected<void> change_settings(Server& server, const NewSettings& wanted);

}  // namespace starling::resp
