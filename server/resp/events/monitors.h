// MONITOR: connections that receive a line for every command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace starling::resp {

struct Call;
class Session;

// A connection that reads too slowly is closed. A line hides passwords and has at most
// `max_line_bytes` of its command. Commands that change the server itself are not shown.
// Runs on: main thread.
class Monitors {
 public:
  static constexpr std::size_t max_line_bytes = 4096;
  // The limit for all lines of one tick in memory, with a copy for each connection.
  static constexpr std::size_t max_unsent_bytes = 16u << 20;

  void enter(Session& session);
  void leave(const Session& session);
  [[nodiscard]] bool has(std::uint64_t session) const { return sessions_.contains(session); }
  [[nodiscard]] bool any() const { return !sessions_.empty(); }

  // The line for a command; empty if it is not shown. `from`: the address of the client, or "lua".
  [[nodiscard]] static std::string line(const Call& call, std::uint64_t unix_ms,
                                        std::string_view from);
  // Sends a line to all monitors.
  void notify(std::string_view line);
  void sent() { unsent_bytes_ = 0; }

 private:
  std::map<std::uint64_t, Session*> sessions_;
  std::size_t unsent_bytes_ = 0;
};

}  // namespace starling::resp
