// The output of scripts besides their writes: messages, lines for MONITOR and the log, and counts
// for INFO.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/access/denial_log.h"
#include "server/resp/backend.h"
#include "server/resp/events/pubsub.h"
#include "server/resp/statistics.h"

namespace starling::resp {

class Server;

// redis.log: passes lines on to the log of the node, at a bounded rate.
// Runs on: main thread.
class ScriptLog {
 public:
  static constexpr std::size_t max_per_second = 10;

  explicit ScriptLog(Backend& backend) : backend_(backend) {}
  void write(bool warns, std::string_view line);
  void leave_out(std::size_t lines) { left_out_ += lines; }

 private:
  Backend& backend_;
  std::uint64_t second_ = 0;
  std::size_t written_ = 0;  // in that second
  std::size_t left_out_ = 0;
};

// The output of one request's scripts. It waits until a script has ended, because the script may
// have to run again. Then nothing of the first run may be seen.
// Runs on: main thread.
class ScriptOutput {
 public:
  // `is_in_batch`: messages also wait for the commit of the open batch.
  ScriptOutput(Server& server, bool is_in_batch) : server_(server), is_in_batch_(is_in_batch) {}

  void publish(wire::Message message);
  [[nodiscard]] std::size_t message_bytes() const { return message_bytes_; }
  void monitor(std::string line);
  void log(bool warns, std::string_view line);
  void deny(DenialLog::Entry denial);
  // The state of Lua has changes that `end_transaction` must keep or take back.
  void note_lua_changes() { has_lua_changes_ = true; }
  // A command of the script has run. `error` is its reply, or empty.
  void count_call(const CommandInfo& info, std::string_view error);
  // A command could not run. `info` is null if it is unknown.
  void count_rejection(const CommandInfo* info, std::string_view error);
  // True if this error of the script only passes on the latest error of one of its commands.
  [[nodiscard]] bool has_counted(std::string_view error) const {
    return !last_error_.empty() && error.starts_with(last_error_);
  }

  // A script has ended. If it runs again, its counts and its lines for MONITOR and ACL LOG are
  // discarded.
  void end_script(bool runs_again) {
    if (!counts_.empty()) {
      take_lines(runs_again);
      take_counts(runs_again);
    }
  }
  // Messages, log lines and changes inside Lua are kept only with the writes of the request.
  void end_transaction(bool kept) {
    if (has_lua_changes_) {
      take_lua_changes(kept);
    }
    if (!messages_.empty()) {
      take_messages(kept);
    }
  }

 private:
  struct LogLine {
    bool warns;
    std::string text;
  };

  struct Counts {
    const CommandInfo* info;
    std::uint64_t calls = 0;
    std::uint64_t rejected = 0;
    std::uint64_t failed = 0;
  };

  Counts& counts_of(const CommandInfo* info);
  void count_error(std::string_view error);
  void take_lines(bool runs_again);
  void take_counts(bool runs_again);
  void take_lua_changes(bool kept);
  void take_messages(bool kept);

  Server& server_;
  bool is_in_batch_;
  bool has_lua_changes_ = false;
  std::vector<DenialLog::Entry> denials_;
  std::vector<wire::Message> messages_;
  std::size_t message_bytes_ = 0;
  std::vector<std::string> monitored_;
  std::size_t monitored_bytes_ = 0;
  std::vector<LogLine> logged_;
  std::size_t unlogged_ = 0;    // lines beyond the rate of the log
  std::vector<Counts> counts_;  // one for each command that the scripts have used
  ErrorCounts errors_;
  std::string last_error_;  // its beginning
};

}  // namespace starling::resp
