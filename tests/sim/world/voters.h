// The voters of strong keys on simulated links and disks. Version vectors stand for the data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/raft/voter.h"
#include "tests/sim/base/random.h"
#include "tests/sim/base/timeline.h"

namespace starling::sim {

// Five members with the node ids 1 to 5. Each sends its V to the others ten times a second, and
// takes over theirs. All committed batches must form one sequence.
class Voters {
 public:
  using Node = std::uint64_t;
  using Nodes = std::vector<Node>;
  static constexpr Node members = 5;
  static constexpr Origin strong_origin{.node = 99, .epoch = 1};

  // Links and syncs take a millisecond unless `is_rough`: then they are slow at times, and links
  // lose, repeat and reorder messages.
  struct Conditions {
    bool is_rough = false;
    bool replicates = true;  // false: only Raft's messages travel
    std::size_t kept_bytes = 1'000;
  };

  Voters(std::uint64_t seed, Nodes voters);

  // -- action --
  void start(Node node);  // no effect if it runs
  void start_all();
  void start_with(Node node, const strong::RaftState& stored);
  void kill(Node node);
  void cut_power(Node node);
  void pause(Node node, std::uint64_t us);
  void hold_syncs(Node node, bool holds);
  void cut(Node from, Node to) { cuts_.emplace(from, to); }
  void isolate(Node node);
  void heal() { cuts_.clear(); }
  void write(Node node);  // an ordinary write
  // A batch from the node's V. With `next_voters` it is the last one of its instance.
  bool propose(Node node, const Nodes& next_voters = {});
  bool hand_over(Node node);
  void run(std::uint64_t us);
  // Runs until `holds` does, or for so long. Returns `holds()`.
  bool run_until(const std::function<bool()>& holds, std::uint64_t us);

  // -- queries --
  [[nodiscard]] bool is_up(Node node) const { return members_.at(node).is_up; }
  [[nodiscard]] Node leader() const;                     // of the latest instance and term; 0: none
  [[nodiscard]] std::uint64_t applied(Node node) const;  // its last dot of S
  [[nodiscard]] std::uint64_t last_committed() const { return last_committed_; }
  [[nodiscard]] std::uint64_t instances() const { return voters_.size(); }
  [[nodiscard]] std::uint64_t snapshots_sent() const { return snapshots_sent_; }
  [[nodiscard]] std::uint64_t entries_sent_to(Node node) const {
    return members_.at(node).entries_sent_to;
  }
  [[nodiscard]] std::uint64_t now_us() const { return timeline_.now_us(); }
  [[nodiscard]] std::uint64_t trace_hash() const { return trace_hash_; }     // of Raft's messages
  [[nodiscard]] const std::string& violation() const { return violation_; }  // the first; or empty

  Conditions conditions;

 private:
  struct Disk {
    VersionVector applied;
    std::optional<strong::RaftState> raft;
  };
  struct Record {
    std::uint64_t position = 0;
    VersionVector applied;
    Dot instance = {};
    std::optional<strong::RaftWrite> write = {};
  };
  struct Member {
    bool is_up = false;
    std::uint32_t starts = 0;
    std::uint64_t paused_until_us = 0;
    std::uint64_t wake_us = 0;
    VersionVector applied;
    std::unique_ptr<strong::Voter> voter;

    Disk synced;
    std::deque<Record> unsynced;
    std::uint64_t position = 0;
    bool needs_sync = false;
    bool is_syncing = false;
    bool holds_syncs = false;
    std::uint64_t entries_sent_to = 0;
  };

  static void replay(const Record& record, Disk& disk);
  // Runs `input` and a tick after the delay, unless the process has ended by then.
  void later(Node node, std::uint64_t delay_us, const std::function<void()>& input);
  void send(Node from, Node to, const std::function<void()>& arrival);
  void replicate(Node node);
  void heartbeat(Node node);
  void sync(Node node);
  void tick(Node node);
  void follow_instance(Node node, const std::optional<strong::RaftState>& stored);
  void apply_committed(Node node);
  void check_sequence(const strong::Batch& batch);
  void send_raft(Node node);
  [[nodiscard]] std::uint64_t now_ms() const { return now_us() / ms; }

  Random random_;
  Timeline timeline_;
  std::map<Node, Member> members_;
  std::set<std::pair<Node, Node>> cuts_;
  std::map<std::uint64_t, Nodes> voters_;           // of each instance, by its dot
  std::map<std::string, Nodes> proposed_voters_;    // by the entry of the batch
  std::map<std::uint64_t, std::string> committed_;  // entries by their base
  std::uint64_t last_committed_ = 0;
  std::uint64_t proposals_ = 0;
  std::uint64_t snapshots_sent_ = 0;
  std::uint64_t trace_hash_ = 0;
  std::string violation_;
};

}  // namespace starling::sim
