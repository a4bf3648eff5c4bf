// Connects the parts of strong keys with each other and with the tick (R10).
#pragma once

#include <cstdint>
#include <optional>

#include "server/replica/command_runner.h"
#include "server/replica/state_machine/expiry.h"
#include "server/replica/state_machine/removal_collector.h"
#include "server/replica/strong/administration.h"
#include "server/replica/strong/call_queue.h"
#include "server/replica/strong/consensus.h"
#include "server/replica/strong/forwarder.h"
#include "server/replica/strong/leader_placement.h"
#include "server/replica/strong/rollback_check.h"
#include "server/replica/strong/strong_view.h"

namespace starling::replica {

//   client -> Forwarder -> CallQueue -> Batches -> Consensus -> Group
//             any node     |------- the leader -------|         every node
//
// The calls of Redis clients run in server/resp/strong/, between two ticks. Those of native clients
// run here. A cluster without voters uses none of this.
// Runs on: main thread.
class StrongKeys {
 public:
  struct Parts {
    const Config& config;
    Group& group;
    Replicator& replicator;
    PendingEffects& pending;
    StrongLinks& links;
    Consensus& consensus;
    Batches& batches;
    CommandRunner& runner;
    Expiry& expiry;
    RemovalCollector& removals;
  };
  explicit StrongKeys(const Parts& parts);

  // -- native clients --
  // `run_here` is called if the keys of the request turn out to be ordinary.
  using RunHere = std::function<void(ClientRequest, Now)>;
  void forward(ClientRequest request, RunHere run_here, Now now);
  void administer(const ClientRequest& request, Now now);

  // -- the tick --
  // Call it before the record is taken.
  void end_tick(Effects& effects, Now now) {
    if (group_.strong().settings() != nullptr || links_.has_peer_messages()) {
      run(effects, now);
    }
  }
  // True if this tick may have committed batches, which this node then pushes to all members.
  [[nodiscard]] bool has_led() const { return has_led_; }
  [[nodiscard]] bool leads() const { return consensus_.leadership().has_value(); }

  // A leader hands over, and clients get their answers, until `may_disconnect`.
  void stop(Now now);
  [[nodiscard]] bool may_disconnect(Now now);

  [[nodiscard]] Forwarder& forwarder() { return forwarder_; }
  [[nodiscard]] CallQueue& calls() { return calls_; }
  [[nodiscard]] std::optional<StrongView> view(Now now) const;

 private:
  void run(Effects& effects, Now now);
  void receive(Now now);
  void send_heartbeats(Effects& effects, Now now);
  void place_leader(Now now);
  [[nodiscard]] std::uint64_t idle_mark_us() const;
  void run_own_requests(Now now);
  [[nodiscard]] std::optional<strong::Answer> run_native(const wire::Request& request, Now now);

  const Config& config_;
  Group& group_;
  Replicator& replicator_;
  PendingEffects& pending_;
  StrongLinks& links_;
  Consensus& consensus_;
  Batches& batches_;
  CommandRunner& runner_;
  Expiry& expiry_;
  RemovalCollector& removals_;
  Forwarder forwarder_;
  CallQueue calls_;
  Administration administration_;
  RollbackCheck rollback_check_;
  LeaderPlacement placement_;

  Now now_;  // of the tick
  bool has_led_ = false;
  std::optional<strong::Leadership> announced_;
  std::uint64_t next_heartbeat_us_ = 0;
  std::uint64_t next_placement_us_ = 0;
  std::uint64_t announced_us_ = 0;  // when `announced_` has changed
  std::uint64_t stopped_us_ = 0;
};

}  // namespace starling::replica
