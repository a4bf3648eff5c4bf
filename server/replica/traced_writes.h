// Follows the writes of recorded traces.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Returns a TracedStep when an own write is on the disk, when a member has applied it, and when
// this node has applied a write of another one. Without traced writes it only looks whether there
// are any. Each queue is bounded: if one is full, its oldest step ends as `out_of_sight`.
// Runs on: main thread.
class TracedWrites {
 public:
  TracedWrites(Group& group, const Replicator& replicator)
      : group_(group), replicator_(replicator) {}

  // Call this after each input.
  void look(Now now) {
    if (group_.has_traced()) {
      take_new(now);
    }
  }
  void synced(std::uint64_t position, Now now);
  // Call this when all other effects of the tick are known.
  void end_tick(Effects& effects, Now now);

 private:
  // All queues share one text, because its baggage may have 8 KiB.
  using Trace = std::shared_ptr<const std::string>;
  struct Write {
    std::uint64_t n = 0;  // the last dot of the entry
    Trace trace;
  };
  // A step that has not ended.
  struct Step {
    std::uint64_t goal = 0;  // the log position that is synced, or the dot that has arrived
    Trace trace;
    std::string member;
    std::uint64_t begin_us = 0;
  };
  using Steps = std::deque<Step>;

  void take_new(Now now);
  void note_record(const Effects& effects, Now now);
  void note_sends(const Effects& effects, Now now);
  void note_arrivals(Now now);
  void begin(Steps& steps, TracedStep::Kind kind, Step step, Now now);
  // Ends the steps that have reached their goal.
  void end(Steps& steps, TracedStep::Kind kind, std::uint64_t reached, TracedStep::End how,
           Now now);
  void end_first(Steps& steps, TracedStep::Kind kind, TracedStep::End how, Now now);

  Group& group_;
  const Replicator& replicator_;
  std::vector<Write> fresh_;  // own writes that no record has yet
  std::deque<Write> recent_;  // the latest own writes, for sends
  Steps syncs_;
  std::map<ConnectionId, Steps> sends_;
  std::vector<TracedStep> ended_;
  // The time of the latest tick, if its sends wait for a sync of the log; else 0.
  std::uint64_t held_since_us_ = 0;
};

}  // namespace starling::replica
