// Connections between all nodes of a cluster with shards (R11.3).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/fitness_monitor.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/shards/guest_messages.h"

namespace starling::replica {

// A guest link carries the slot map, readiness and published messages, but no data. Two members of
// one shard have one, too, so that they still hear each other when a split parts them.
// Runs on: main thread.
class GuestLinks {
 public:
  GuestLinks(const Config& config, Replicator& replicator, const FitnessMonitor& fitness,
             SlotMap& map)
      : config_(config),
        replicator_(replicator),
        fitness_(fitness),
        map_(map),
        random_(config.random_seed) {}

  // -- inputs; false: the input is one for the replicator --
  [[nodiscard]] bool take(const PeerConnected& input, Now now);
  [[nodiscard]] bool take(const DialFailed& input, Now now);
  [[nodiscard]] bool take(const PeerClosed& input, Now now);
  [[nodiscard]] bool take(const PeerHeard& input, Now now);
  [[nodiscard]] bool take(PeerReceived& input, Now now);

  // -- the tick --
  // Dials, sends heartbeats, and tells changes of `hello`. Call it several times a second.
  void poll(GuestHello hello, Now now);
  void set_report(MemberReport report) { report_ = std::move(report); }  // for the heartbeats
  void close_all(Now now);
  void collect(PeerEffects& effects);

  // -- queries --
  [[nodiscard]] const GuestHello* hello_of(std::uint64_t node) const;  // null: not connected
  [[nodiscard]] std::vector<const GuestHello*> hellos() const;
  [[nodiscard]] Fitness fitness_of(std::uint64_t node) const;
  // Grows when these change.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  // The latest ones of this node and the connected nodes, by node.
  [[nodiscard]] std::map<std::uint64_t, MemberReport> reports() const;
  // Why no address of --meet has given its map yet. Empty if one has, or if there is none.
  [[nodiscard]] std::string meet_problem() const;

 private:
  struct Guest {
    ConnectionId connection = 0;
    std::string dialed;  // the address; empty: the other side has dialled
    std::uint64_t heard_us = 0;
    std::optional<GuestHello> hello{};
    std::optional<GuestHeartbeat> heartbeat{};  // the latest
    std::optional<MemberReport> report{};
    MessageReceiver messages{};
    std::optional<Fitness> fitness{};  // in its latest message; empty before 0.4.0
    bool is_silent = false;
  };
  struct Address {
    bool is_in_use = false;  // by a dial or its connection
    std::uint64_t failures = 0;
    std::uint64_t next_dial_us = 0;
    std::uint64_t node = 0;  // the last one that has answered there
    std::string problem = "it has not answered";
  };

  void on(Guest& guest, GuestHello hello, Now now);
  void on(Guest& guest, SplitHello split, Now now) { on(guest, std::move(split.hello), now); }
  void on(Guest& guest, GuestHeartbeat heartbeat, Now now);
  void on(Guest& guest, MapCopy entries, Now now);
  [[nodiscard]] bool replaces(const Guest& guest, const GuestHello& hello, const Guest& old) const;
  void set_reach(const Guest& guest);
  void send(const Guest& guest, const GuestMessage& message);
  void send_hello(const Guest& guest);
  void drop(const Guest& guest, std::string why, Now now);
  void dial_later(const std::string& address, std::string why, Now now);
  void dial(const std::string& address, Now now);
  void dial_missing(Now now);
  void send_heartbeats(Now now);
  [[nodiscard]] bool is_met(std::uint64_t node) const;

  const Config& config_;
  Replicator& replicator_;
  const FitnessMonitor& fitness_;
  SlotMap& map_;
  std::optional<GuestHello> own_;
  std::optional<MemberReport> report_;
  std::map<ConnectionId, Guest> guests_;
  std::map<std::uint64_t, ConnectionId> greeted_;  // by node
  std::map<std::string, Address> addresses_;
  std::map<DialId, std::string> dials_;
  DialId last_dial_ = DialId{1} << 63;  // apart from those of the replicator
  bool has_met_ = false;
  std::uint64_t next_heartbeat_us_ = 0;
  std::uint64_t revision_ = 0;
  std::uint64_t random_;
  PeerEffects effects_;
};

}  // namespace starling::replica
