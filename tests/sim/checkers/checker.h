// The base class of checkers. A checker watches the cluster for one property.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/replica/replica.h"
#include "tests/sim/oracle/history.h"
#include "tests/sim/world/faulty_store.h"
#include "tests/sim/world/redis_port.h"

namespace starling::sim {

class Judge;

// An entry in the record of a tick that has just ended. No effect of the tick was performed yet.
struct Birth {
  NodeHistory& node;
  Dot first;
  std::string_view bytes;
  std::uint64_t expected = 0;  // the first free dot of its origin
  const Written* entry;        // null if the dot was taken or the bytes do not decode
  const Written* taken;        // an earlier entry with the same dot
  Hlc hlc_before = 0;          // timestamp of the previous entry of its origin
  const VersionVector& seen;   // V of the node just before the entry
};

// An answer of the core that has not left the node yet.
struct Answer {
  enum class Kind : std::uint8_t {
    refused,   // no command ran: behind, busy, not ready, no space
    repeated,  // the node had applied the op id before
    read,      // the commands ran and wrote nothing
    write,     // the commands ran and wrote `entry`; a long command may write several entries
  };
  NodeHistory& node;
  const wire::Request& request;
  const wire::Response& response;
  Kind kind = Kind::read;
  const Written* entry = nullptr;
  const VersionVector& seen;  // V when the commands ran
  std::vector<const OracleEntry*>
      applied_before;             // entries with its op id that this node had applied
  std::vector<ExpiryTime> times;  // keys were taken as expired by one of these times
  const LongRun* run = nullptr;   // set if it was a long command
  bool by_script = false;
  Oracle::Answer wanted;  // the result of the specification (read, write)
};

// An entry that deletes expired keys.
struct Expired {
  NodeHistory& node;
  const Written& entry;
  std::vector<ObjectKey> keys;
  std::vector<ObjectKey> left_over;  // deadlines without a key
  ExpiryTime expiry;                 // the time by which the node took the keys as expired
  std::uint64_t wall_ms = 0;         // the wall clock of the node
  std::uint64_t now_us = 0;
  const replica::View& view;
};

struct Crash {
  bool power = false;
  std::uint64_t now_us = 0;
  replica::SyncMode sync = replica::SyncMode::everysec;
  std::uint64_t promise_us = 0;  // longest time until an acknowledged write is synced
};

// Gets all events in their order and reports violations to the judge. The history does not include
// the event yet, unless noted otherwise.
class Checker {
 public:
  // `rule` is a number of replication.md, `property` the sentence that the checker proves.
  Checker(std::string rule, std::string property)
      : rule_(std::move(rule)), property_(std::move(property)) {}
  Checker(const Checker&) = delete;
  Checker& operator=(const Checker&) = delete;
  virtual ~Checker() = default;

  [[nodiscard]] const std::string& rule() const { return rule_; }
  [[nodiscard]] const std::string& property() const { return property_; }
  void belongs_to(Judge& judge);

  // -- always --
  virtual void born(const Birth&) {}
  virtual void answered(const Answer&) {}
  virtual void expired(const Expired&) {}
  virtual void logging(NodeHistory&, const Written&) {}  // `committed` is not updated yet
  virtual void logged(NodeHistory&, const Written&) {}   // the history includes the event
  virtual void replied(NodeHistory&, const wire::Response&, const Written*, std::uint64_t) {}
  virtual void sending(NodeHistory&, const std::vector<replica::Send>&,  // all messages of one tick
                       const replica::Config&) {}
  virtual void said(NodeHistory&, const wire::PeerMessage&) {}
  // The network still has so many bytes of entries for a peer.
  virtual void unsent(NodeHistory&, replica::ConnectionId, std::uint64_t /*bytes*/) {}
  virtual void heard(NodeHistory&, replica::ConnectionId, const wire::PeerMessage&) {}
  virtual void digested(NodeHistory&, const VersionVector&, const Digest&) {}
  // A checkpoint is on the disk. The history includes it.
  virtual void ingested(NodeHistory&, std::uint64_t /*position*/, const FaultyStore&) {}
  // The node has joined its state with that of another node. The history includes it.
  virtual void installed(NodeHistory&, const FaultyStore&) {}
  virtual void truncating(NodeHistory&, std::uint64_t /*first_kept*/, const replica::View&,
                          const FaultyStore&) {}
  virtual void crashed(NodeHistory&, const Crash&) {}
  virtual void started(NodeHistory&, const replica::View&, const FaultyStore&) {
  }  // the history includes the start
  virtual void restored(NodeHistory&) {}  // by an operator, from a backup
  virtual void copied(NodeHistory& /*original*/, NodeHistory& /*copy*/) {}
  virtual void forgotten(NodeHistory&) {}  // by an operator; the id stays forgotten
  virtual void looked(NodeHistory&, const replica::View&, const replica::Config&) {}
  virtual void noted(NodeHistory&, const replica::ConflictJournal&) {
  }  // the node's journal has changed
  // -- finally: all nodes are up, connected and quiet --
  virtual void finally(NodeHistory&, const replica::View&) {}

 protected:
  [[nodiscard]] History& history() const;
  void checked() const { ++*checks_; }  // counts for the coverage
  void hit(std::string_view branch, std::uint64_t times = 1) const;
  void complain(std::string sentence) const;

 private:
  std::string rule_;
  std::string property_;
  Judge* judge_ = nullptr;
  std::uint64_t* checks_ = nullptr;
};

}  // namespace starling::sim
