// A client's requests for strong keys: they go to the leader, and its replies come back (R10.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "crdt/types/stream.h"
#include "server/resp/protocol/arguments.h"
#include "server/resp/table/command_table.h"

namespace starling::resp {

class Session;

// A request first runs here like any other. If it meets a strong key, that run is discarded, and
// the client blocks until the leader has answered. Further strong commands of its pipeline go
// along, and take their replies when their turn comes. Statistics, MONITOR and the slow log get
// each command here.
//
// A blocking command goes to the leader as a try, which does not wait. If the try finds nothing,
// the client waits in Waiters of this node, which asks for another try when the local copy of a key
// has an element. So only a try that is on its way can take an element for a client that is gone.
// Runs on: main thread.
class Forwarding {
 public:
  explicit Forwarding(Session& session);
  ~Forwarding();

  // The current request has met a strong key. Call `advance` next.
  void demand();
  [[nodiscard]] bool is_active() const { return exchange_ != nullptr; }
  // Sends, blocks or answers the current request. False if it has to run here after all.
  [[nodiscard]] bool advance(const CommandInfo& command, Args args);

  // True from the moment when the first try has found nothing until the end of the request.
  [[nodiscard]] bool has_found_nothing() const { return has_found_nothing_; }
  // XREAD: the ID behind which that try has read each stream. A leader before 0.4.0 tells none.
  [[nodiscard]] const std::vector<StreamId>& read_after() const { return read_after_; }
  void end_request() {
    has_found_nothing_ = false;
    read_after_.clear();
  }
  // True while the leader may take an element for the client.
  [[nodiscard]] bool is_trying() const;
  // The client sends no more. True if its try was cancelled. Otherwise that is not repeated.
  [[nodiscard]] bool hang_up();
  // Ends the client's watches at the leader.
  void close();

 private:
  struct Exchange;

  void send(const CommandInfo& command, Args args);
  [[nodiscard]] bool deliver(const CommandInfo& command, Args args);
  [[nodiscard]] bool end_try(bool has_run);
  void end_exchange();

  static constexpr std::size_t min_ahead = 16;
  Session& session_;
  std::unique_ptr<Exchange> exchange_;
  std::size_t max_ahead_ = min_ahead;  // follows the number that the leader has answered at once
  bool has_watched_ = false;
  bool has_found_nothing_ = false;
  std::vector<StreamId> read_after_;
};

}  // namespace starling::resp
