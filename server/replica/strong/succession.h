// Keeps the leadership away from voters that cannot commit (R10.7).
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/raft/raft_messages.h"
#include "server/replica/base/clock.h"

namespace starling::replica {

// Raft replaces a leader only when its heartbeats stop. So a voter that could not commit for a
// second is ineligible: it tells the others, does not campaign, and hands over if it leads. If the
// handover fails, it stops its heartbeats. It still leads if no other voter can, because it may be
// able to serve reads and deletes.
// Runs on: main thread.
class Succession {
 public:
  // The state of this voter at the end of a tick. A wait has ended when its number changes.
  struct Progress {
    bool is_stalled = false;         // it cannot store or apply a batch
    std::uint64_t awaited_sync = 0;  // a position of the log; 0: none
    std::uint64_t awaited_dot = 0;   // of S, in a batch of its Raft log; 0: none
    bool knows_leader = false;
  };
  // `connected`: the other voters that this node reaches, of `voters` in all.
  void update(const Progress& progress, std::vector<std::uint64_t> connected, std::size_t voters,
              Now now);
  void note_ineligible(std::uint64_t voter, Now now) { ineligible_us_[voter] = now.monotonic_us; }

  [[nodiscard]] bool is_eligible() const { return is_eligible_; }
  // The connected voters that are eligible.
  [[nodiscard]] const std::vector<std::uint64_t>& successors() const { return successors_; }
  // False for the messages that would make or keep this voter the leader when it should not be.
  [[nodiscard]] bool may_send(const strong::RaftMessage& message) const;
  [[nodiscard]] bool may_receive(const strong::RaftMessage& message) const;

 private:
  struct Wait {
    // How long it has waited for this, beyond `normal_us`.
    std::uint64_t overdue_us(std::uint64_t awaited, std::uint64_t normal_us, Now now);

    std::uint64_t number = 0;
    std::uint64_t since_us = 0;
  };

  Wait stall_;
  Wait sync_;
  Wait commit_;
  Wait election_;
  std::map<std::uint64_t, std::uint64_t> ineligible_us_;  // the last such message of each voter
  std::vector<std::uint64_t> successors_;
  bool is_eligible_ = true;
  bool campaigns_ = true;
  bool sends_heartbeats_ = true;
};

}  // namespace starling::replica
