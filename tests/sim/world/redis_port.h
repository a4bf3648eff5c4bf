// The Redis port of a simulated node. It runs the shipping sessions and commands, without sockets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/replica.h"
#include "tests/sim/base/random.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/oracle/oracle.h"
#include "wire/messages.h"
#include "wire/resp/reply_parser.h"

namespace starling::sim {

// The limits for long commands (decision 0008), low enough for small collections.
struct InTurns {
  std::size_t long_cells = 4;                  // a command that looks at more cells is long
  std::size_t ops_per_part = 4;                // number of ops in an entry
  std::uint64_t longest_pause_us = 1'500'000;  // between two turns; may change
  // For scenarios: each pause is the longest, each turn is short, and transactions become scripts.
  bool is_steady = false;
};

// The progress of a long command.
struct LongRun {
  replica::RequestId id = 0;
  VersionVector begun_at;         // V when its keys were locked
  std::vector<ExpiryTime> times;  // the time for expiry in each turn
  std::uint64_t before = 0;       // number of own ops before its latest turn
  std::size_t parts = 0;          // entries that it has written so far
  bool abandoned = false;         // the client has disconnected
  bool ended = false;
};

// The answer to a request. It must not leave the node before the record of its tick is committed.
struct RedisAnswer {
  replica::RequestId id = 0;
  wire::Response response;   // its token is V right after the request
  std::uint64_t before = 0;  // own ops before the request; if the token has more, it wrote
  ExpiryTime expiry;         // the time for expiry
  std::shared_ptr<const LongRun> run{};  // null if it was no long command
  bool is_part = false;  // no answer, but one entry of `run`; the token ends with it
  bool by_script = false;
};

// Requests with several commands become MULTI and EXEC, or a script. A request with an id uses the
// connection of that number, which stays open. Others use a new connection.
class RedisPort {
 public:
  struct Shell {
    std::function<replica::Now()> now;
    std::function<void(std::uint64_t delay_us)> wake;  // calls `resume` after this time
  };
  // `in_turns` must outlive the port. If it is empty, no command runs cooperatively.
  RedisPort(replica::Replica& replica, Shell shell, const std::optional<InTurns>& in_turns,
            std::uint64_t seed);
  ~RedisPort();
  RedisPort(const RedisPort&) = delete;
  RedisPort& operator=(const RedisPort&) = delete;

  void ask(replica::RequestId id, const wire::Request& request);
  // The replies to reads, up to the first one that has to wait. The judge does not see them.
  [[nodiscard]] std::vector<resp::Reply> ask_at_once(const std::vector<Words>& reads);
  void give_up(replica::RequestId id);
  // Resumes sessions that wait for memory or for their turn.
  void resume();
  [[nodiscard]] std::vector<RedisAnswer> take_answers();
  [[nodiscard]] bool has_answers() const { return !answers_.empty(); }
  // True if the request writes a key that a long command has locked.
  [[nodiscard]] bool writes_locked_key(const wire::Request& request) const;
  [[nodiscard]] bool works() const;  // true while a long command runs
  [[nodiscard]] bool works_for(replica::RequestId id) const;

 private:
  class Node;  // the node as the port sees it
  class LongCommand;
  struct Connection;
  struct PendingRequest {
    std::shared_ptr<Connection> connection;
    std::vector<wire::Command> commands;
    std::size_t replies = 0;  // replies to come; the last one has the result
    std::uint64_t before = 0;
    std::shared_ptr<LongRun> run;  // set once it is known to be long
    bool by_script = false;
  };

  void look();  // collects new answers
  [[nodiscard]] bool fits_a_script(const wire::Request& request) const;
  void bury();
  [[nodiscard]] std::shared_ptr<LongRun> begin_long();
  void wrote_part(const std::shared_ptr<LongRun>& run);
  [[nodiscard]] std::uint64_t own() const { return replica_.applied().at(self_); }

  replica::Replica& replica_;
  Origin self_;
  Shell shell_;
  const std::optional<InTurns>& in_turns_;
  Random random_;
  std::unique_ptr<Node> node_;
  std::map<std::uint64_t, std::shared_ptr<Connection>> kept_;
  std::map<replica::RequestId, PendingRequest> pending_;
  std::vector<std::shared_ptr<Connection>> graveyard_;  // may still have a running command
  std::vector<RedisAnswer> answers_;
};

}  // namespace starling::sim
