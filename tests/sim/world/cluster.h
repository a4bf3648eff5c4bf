// A cluster in one thread. It runs the shipping core and codec with virtual time, a simulated
// network and disks that fail on purpose.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/replica.h"
#include "tests/sim/base/fuse.h"
#include "tests/sim/base/random.h"
#include "tests/sim/base/timeline.h"
#include "tests/sim/base/trace.h"
#include "tests/sim/checkers/coverage.h"
#include "tests/sim/checkers/judge.h"
#include "tests/sim/world/faulty_store.h"
#include "tests/sim/world/network.h"
#include "tests/sim/world/redis_port.h"
#include "tests/sim/world/talk.h"

namespace starling::sim {

enum class SeedKind : std::uint8_t { ordinary, strong_keys, splits };

struct NodeClock {
  std::int64_t skew_ms = 0;
  double rate = 1.0;
};

// Does the work of the shell (server/runtime): runs ticks, performs effects in order, syncs, runs
// jobs. A node can crash between any two steps. The judge sees all of them.
class Cluster final : private Endpoints {
 public:
  struct Options {
    std::uint64_t seed = 1;
    bool keep_lines = false;  // keeps the trace in memory
    SeedKind kind = SeedKind::ordinary;
  };
  explicit Cluster(const Options& options);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  ~Cluster() override;

  // -- nodes --
  // Adds a node without starting it. The first one has the index 0.
  std::size_t add(replica::Config config, NodeClock clock = {});
  void start(std::size_t node);
  // Ends the process. The operating system keeps everything that was written.
  void kill(std::size_t node);
  // Ends the machine. Everything that was not synced is lost.
  void cut_power(std::size_t node);
  void stop(std::size_t node);  // like `kill -TERM`
  // Like `kill -STOP`, and `kill -CONT` after this time. Send it no request meanwhile.
  void pause(std::size_t node, std::uint64_t for_us);
  [[nodiscard]] std::uint64_t pause_left_us(std::size_t node) const {
    return nodes_[node]->paused_until_us - std::min(nodes_[node]->paused_until_us, now_us());
  }
  [[nodiscard]] std::uint64_t lifetime(std::size_t node) const override {
    return nodes_[node]->lifetime;
  }
  [[nodiscard]] bool up(std::size_t node) const { return nodes_[node]->replica != nullptr; }
  // True while a long command of a Redis client runs.
  [[nodiscard]] bool works(std::size_t node) const {
    return nodes_[node]->redis != nullptr && nodes_[node]->redis->works();
  }
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  [[nodiscard]] const std::string& name(std::size_t node) const override {
    return nodes_[node]->config.name;
  }
  // The steps of traced writes since the last call.
  [[nodiscard]] std::vector<replica::TracedStep> take_traced(std::size_t node) {
    return std::exchange(nodes_[node]->traced, {});
  }
  [[nodiscard]] FaultyStore& disk(std::size_t node) { return nodes_[node]->disk; }
  // A change counts from the next start.
  [[nodiscard]] replica::Config& config(std::size_t node) { return nodes_[node]->config; }
  [[nodiscard]] NodeClock& clock(std::size_t node) { return nodes_[node]->clock; }
  [[nodiscard]] replica::View view(std::size_t node) const;
  [[nodiscard]] wire::Standing standing(std::size_t node) {
    return nodes_[node]->replica->standing(now(*nodes_[node]));
  }
  [[nodiscard]] std::uint64_t ticks(std::size_t node) const { return nodes_[node]->ticks; }
  // The node crashes at its n-th step from now on, between any two effects.
  void crash_at_step(std::size_t node, std::uint64_t steps, bool power);
  void crash_with_power(std::size_t node, bool power) { nodes_[node]->crash_power = power; }
  void keep_alive(std::size_t node);  // cancels the planned crash
  // A crashed node restarts after at most this time; 0: never.
  void restart_within(std::uint64_t delay_us) { restart_within_us_ = delay_us; }
  void delay_checkpoints(std::size_t node, std::uint64_t delay_us) {
    nodes_[node]->checkpoint_us = delay_us;
  }
  // Each page of a preload arrives so much later.
  void delay_preloads(std::uint64_t delay_us) { preload_delay_us_ = delay_us; }
  // Replaces the directory of a stopped node by an older copy.
  void restore(std::size_t node, std::unique_ptr<MemoryStore> backup);
  // Empties the disk of a node. The node will join the cluster again.
  void wipe(std::size_t node);
  // Requires that the node runs.
  [[nodiscard]] replica::Replica& replica(std::size_t node) { return *nodes_[node]->replica; }
  void hold_syncs(std::size_t node, bool hold) { nodes_[node]->hold_syncs = hold; }

  // The longest time that a disk takes for a sync or a checkpoint.
  std::uint64_t sync_max_us = 20 * ms;
  std::uint64_t checkpoint_max_us = 100 * ms;
  // How Redis commands run cooperatively at nodes that start from now on; empty: they do not.
  std::optional<InTurns> in_turns;
  // Two empty nodes that reach no member with data begin a cluster of their own, which is a known
  // risk. If this is set, nodes that have not joined cannot dial each other.
  bool separates_empty_nodes = false;

  // The time by which a running node takes keys as expired.
  [[nodiscard]] ExpiryTime expiry(std::size_t node) const {
    const replica::Replica& replica = *nodes_[node]->replica;
    return {replica.expiry_ms(now(*nodes_[node])), replica.deadline_offsets()};
  }

  // -- clients --
  using OnResponse = std::function<void(const wire::Response&)>;
  // Delivers a request to a running node. `done` is called when the answer leaves the node, which
  // may never happen.
  replica::RequestId request(std::size_t node, wire::Request request, OnResponse done);
  // True until the request is answered or given up, or its node crashes.
  [[nodiscard]] bool is_unanswered(replica::RequestId id) const { return waiting_.contains(id); }
  // See RedisPort. Empty if the node does not run.
  [[nodiscard]] std::vector<resp::Reply> ask_at_once(std::size_t node,
                                                     const std::vector<Words>& reads);
  void give_up(std::size_t node, replica::RequestId id);
  // Names the node with the oldest request that is unanswered for longer than this; empty if there
  // is none.
  [[nodiscard]] std::string oldest_unanswered(std::uint64_t older_than_us) const;

  // -- time --
  [[nodiscard]] std::uint64_t now_us() const { return timeline_.now_us(); }
  void after(std::uint64_t delay_us, std::function<void()> what) {
    timeline_.after(delay_us, std::move(what));
  }
  // Runs for this time, or until a checker reports a violation.
  void run_for(std::uint64_t us) {
    timeline_.run_until(now_us() + us, [this] { return failed(); });
  }
  [[nodiscard]] bool failed() const { return judge_.violation().has_value(); }

  // -- results --
  [[nodiscard]] Judge& judge() { return judge_; }
  void leave_data_unjudged() { judge_.leave_data_unjudged(); }
  [[nodiscard]] const Talk& talk() const { return talk_; }
  [[nodiscard]] Coverage& coverage() { return coverage_; }
  [[nodiscard]] const Trace& trace() const { return trace_; }
  void note(const std::string& line) { trace_.note(now_us(), line); }

 private:
  struct Node {
    std::size_t index = 0;
    replica::Config config;
    NodeClock clock;
    FaultyStore disk;
    std::unique_ptr<replica::Replica> replica;  // null while the node is down
    std::unique_ptr<RedisPort> redis;           // for Redis clients; null while the node is down
    std::uint64_t lifetime = 0;                 // events of earlier lifetimes are ignored
    std::uint64_t monotonic_offset_us = 0;
    bool tick_pending = false;
    std::uint64_t wake_us = 0;  // virtual time of the next wake-up
    bool syncing = false;
    std::uint64_t synced = 0;  // the position that the shell knows
    std::uint64_t appended = 0;
    std::uint64_t wanted = 0;  // the core waits for the sync of this position
    std::uint64_t paused_until_us = 0;
    std::uint64_t last_sync_us = 0;
    Fuse crash_fuse;
    bool crash_power = false;
    std::optional<std::uint64_t> checkpoint_us;
    bool hold_syncs = false;
    std::uint64_t ticks = 0;
    std::uint64_t duplicates = 0;  // the last values of its view
    std::uint64_t dropped = 0;
    std::uint64_t conflicts = 0;
    std::vector<replica::TracedStep> traced;
  };
  struct Waiting {
    std::size_t node = 0;
    std::uint64_t since_us = 0;
    std::string what;
    OnResponse done;
  };

  // -- Endpoints --
  [[nodiscard]] std::size_t endpoints() const override { return nodes_.size(); }
  [[nodiscard]] bool reachable(std::size_t node) const override { return up(node); }
  void feed(std::size_t node, replica::Input input) override;
  void heard(std::size_t node, std::size_t from, replica::ConnectionId connection,
             const wire::PeerMessage& message) override {
    count_waiting(*nodes_[node], message);
    judge_.heard(node, {from, connection, message}, now_us());
  }
  void broken(std::string complaint) override { judge_.complain("wire", std::move(complaint)); }

  [[nodiscard]] replica::Now now(const Node& node) const;
  void schedule_tick(Node& node);
  void tick(Node& node);
  void look(Node& node);
  // These functions return false if the node has crashed meanwhile.
  bool perform(Node& node, replica::Effects& effects, const std::vector<RedisAnswer>& answers);
  bool commit(Node& node, const replica::Effects& effects);
  bool answer(Node& node, const replica::Effects& effects, const std::vector<RedisAnswer>& answers);
  bool deliver_reply(Node& node, replica::RequestId id, const wire::Response& response);
  void count_waiting(const Node& node, const wire::Request& request);
  void count_waiting(const Node& node, const wire::PeerMessage& message);
  bool talk(Node& node, const replica::Effects& effects);
  void begin_jobs(Node& node, replica::Effects& effects);
  bool lives(Node& node);  // counts one step; false if the node crashes at it
  bool done(Node& node, const StoreResult<void>& change);
  void crash(Node& node, bool power);
  void sync_if_due(Node& node);
  bool sync(Node& node);
  void run_checkpoint(Node& node, const std::shared_ptr<const replica::CheckpointJob>& job);
  void run_state_job(Node& node, const std::shared_ptr<const replica::StateJob>& job);
  bool install_state(Node& node);
  void run_cut_job(Node& node, const std::shared_ptr<const replica::SnapshotJob>& job);
  void set_alarm(Node& node, std::uint64_t core_wake_us);
  // Runs `what` only if the node is still the same process.
  template <typename What>
  void later(Node& node, std::uint64_t delay_us, What what);
  [[nodiscard]] std::size_t find(const std::string& address) const;

  Random random_;
  Coverage coverage_;
  std::uint64_t& talks_checked_ = coverage_.counter(std::string("checker ") + Talk::property);
  Trace trace_;
  Timeline timeline_;
  Judge judge_{coverage_};
  Talk talk_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<replica::RequestId, Waiting> waiting_;
  replica::RequestId last_request_ = 0;
  std::uint64_t restart_within_us_ = 0;
  std::uint64_t preload_delay_us_ = 0;

 public:
  SimNetwork network{*this, timeline_, random_, coverage_, trace_};
};

template <typename What>
void Cluster::later(Node& node, std::uint64_t delay_us, What what) {
  after(delay_us, [this, &node, lifetime = node.lifetime, what = std::move(what)]() mutable {
    if (node.lifetime == lifetime && node.replica != nullptr) {
      const std::uint64_t pause_us = pause_left_us(node.index);
      pause_us > 0 ? later(node, pause_us, std::move(what)) : (void)what();
    }
  });
}

}  // namespace starling::sim
