// Sends the strong requests of this node's clients to the leader, and learns their outcome (R10.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/strong/links.h"

namespace starling::replica {

class Group;
class PendingEffects;

// Invariant: a call that may write is sent again only if it is certain that it has not run.
// Runs on: main thread.
class Forwarder {
 public:
  // An answer with the outcome `done`. An error has the reason `no_quorum` or `outcome_unknown`.
  using Result = std::expected<strong::Answer, wire::Error>;
  using Done = std::function<void(Result)>;

  struct Leader {
    std::uint64_t node = 0;
    ConnectionId connection = 0;
    strong::Announcement announcement;
  };
  struct Figures {
    std::uint64_t answered = 0;
    std::uint64_t refused = 0;  // no quorum
    std::uint64_t unknown = 0;
  };

  // `window_bytes` bounds the calls that are on their way.
  Forwarder(Group& group, StrongLinks& links, PendingEffects& pending, std::size_t window_bytes)
      : group_(group), links_(links), pending_(pending), window_bytes_(window_bytes) {}

  // -- for clients --
  // Fills in the first three fields of the call. `done` may be empty; it is called within a tick.
  // Returns an id for `abandon`.
  std::uint64_t forward(strong::Call call, Done done, Now now);
  // The client is gone, so its call is not repeated.
  void abandon(std::uint64_t id);
  // Drops the call if it has not been sent. False if it is on its way.
  [[nodiscard]] bool withdraw(std::uint64_t id);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  // -- for the tick --
  void receive(ConnectionId from, std::uint64_t node, const strong::Announcement& announcement,
               Now now);
  void receive(ConnectionId from, strong::CallAnswer answer, Now now);
  // Returns true if a call went to another node.
  bool send(Now now);
  // Passes on the answers that V covers, and those of tries that have waited too long for that.
  void deliver(Now now);

  [[nodiscard]] const std::optional<Leader>& leader() const { return leader_; }
  // 0 while there is one.
  [[nodiscard]] std::uint64_t without_leader_us(Now now) const {
    return leader_ ? 0 : now.monotonic_us - heard_us_.value_or(now.monotonic_us);
  }
  [[nodiscard]] bool awaits_answers() const { return sent_bytes_ > 0 || !answered_.empty(); }
  // True while the leader may have taken an element for a client that lacks the reply.
  [[nodiscard]] bool awaits_element() const;
  [[nodiscard]] const Figures& figures() const { return figures_; }

 private:
  struct Forwarded {
    std::uint64_t id = 0;
    strong::Call call;
    Done done;
    std::size_t bytes = 0;
    std::uint64_t since_us = 0;  // of its wait for a leader, for an answer, or for V
    std::optional<std::uint64_t> orphaned_us = {};
    ConnectionId connection = 0;
    bool is_abandoned = false;
    bool may_have_run = false;          // although no receipt has its answer
    bool is_dropped_by_leader = false;  // only its receipt can still bring the answer

    [[nodiscard]] bool may_take_element() const { return call.options.is_try && call.may_write; }
  };
  struct Answered {
    Forwarded forwarded;
    strong::CallAnswer answer;
  };
  using Calls = std::map<std::uint64_t, Forwarded>;

  [[nodiscard]] static bool awaits_receipt(const Forwarded& forwarded);
  void take_receipts();
  void check_sent(Now now);
  [[nodiscard]] Forwarded take_sent(Calls::iterator sent);
  void send_again(Forwarded forwarded);
  void finish(Forwarded forwarded, Result result);
  void give_up(Forwarded forwarded, bool may_have_run);
  void lose_leader();

  Group& group_;
  StrongLinks& links_;
  PendingEffects& pending_;
  std::size_t window_bytes_;

  std::optional<Leader> leader_;
  strong::Leadership latest_;              // that was announced
  std::optional<std::uint64_t> heard_us_;  // the last announcement, or the first tick
  std::uint64_t next_check_us_ = 0;        // of the sent calls
  std::uint64_t gaps_ = 0;                 // StrongState::gaps at the last tick

  std::uint64_t last_number_ = 0;                   // of ids, too
  Calls unsent_;                                    // by id
  Calls sent_;                                      // by number
  std::map<std::uint64_t, std::uint64_t> numbers_;  // of the sent calls, by id
  std::vector<Answered> answered_;
  std::size_t bytes_ = 0;
  std::size_t sent_bytes_ = 0;
  Figures figures_;
};

[[nodiscard]] wire::Error no_quorum_error();

}  // namespace starling::replica
