// The history of the cluster: who wrote each entry, and which logs and disks have it. The history
// only has facts; the checkers judge them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "crdt/entry.h"
#include "server/replica/effects.h"
#include "tests/sim/oracle/oracle.h"
#include "tests/sim/oracle/reference_state.h"

namespace starling::sim {

// An entry as its origin wrote it. Its dependencies have no seals (History::full).
struct Written {
  Entry entry;
  std::string bytes;
  EntryId id = no_entry;      // the oracle's id, once its request is known
  bool committed = false;     // true once the log of its origin has it
  std::uint64_t born_us = 0;  // virtual time, and …
  std::int64_t clock_ms = 0;  // … the time then on the origin's clock for deadlines

  [[nodiscard]] Dot first() const { return entry.dot(0); }
  [[nodiscard]] Dot last() const { return {entry.origin, entry.last()}; }
};

// A node, with all its processes.
struct NodeHistory {
  std::string name;
  bool founder = false;  // joins no other node
  std::uint64_t id = 0;  // 0: never started
  Origin self;
  std::uint64_t started_us = 0;
  std::uint64_t latest_wall_ms = 0;  // latest time that its clock ever showed, or would show now
  std::uint64_t latest_wall_us = 0;  // when that was, in virtual time
  // For each other node id: by how much that clock was ahead of virtual time at most, according to
  // the messages that this process has heard.
  std::map<std::uint64_t, std::int64_t> clocks_ahead_ms;

  VersionVector applied;  // V at the end of its log
  std::uint64_t position = 0;
  ReferenceState state;                               // the state that follows from its log
  std::map<std::uint64_t, VersionVector> applied_at;  // by log position, from the checkpoint on
  std::uint64_t synced = 0;                           // the log is durable up to here

  std::set<std::uint64_t> frozen;  // log positions of possible checkpoints
  std::uint64_t ingested = 0;      // log position of the state on disk
  ReferenceState ingested_state;   // the state that follows from the log up to there
  struct Logged {
    std::uint64_t position = 0;
    const Written* written = nullptr;
  };
  std::vector<Logged>
      behind_ingested;  // entries since that checkpoint, in the order in which they were applied

  struct Asked {
    wire::Request request;
    ExpiryTime expiry;       // the time for expiry when the request came
    std::uint64_t tick = 0;  // number of the tick in which the request came
  };
  std::unordered_map<replica::RequestId, Asked> asked;  // and not answered yet
  std::uint64_t tick = 0;
  std::uint64_t answered = 0;  // last own dot that belongs to a request or to expiry

  // V at the synced end of its log: a power cut leaves at least this.
  [[nodiscard]] const VersionVector& durable() const;
  // The state on the disk now has this log position.
  void ingest(std::uint64_t position);
};

class History {
 public:
  [[nodiscard]] NodeHistory& node(std::size_t index) { return nodes_[index]; }
  [[nodiscard]] const std::map<std::size_t, NodeHistory>& nodes() const { return nodes_; }
  [[nodiscard]] Oracle& oracle() { return oracle_; }

  // The stream at the last op that this origin ever wrote.
  [[nodiscard]] const OriginStream& head(const Origin& origin) { return heads_[origin]; }
  // The entry with this first dot, last dot, or any dot.
  [[nodiscard]] Written* beginning_at(const Dot& first);
  [[nodiscard]] Written* ending_at(const Dot& last);
  [[nodiscard]] Written* holding(const Dot& dot);  // any of its dots
  // Adds the next entry of this origin. Returns null if the bytes do not decode as one.
  Written* write(const Origin& origin, std::string_view bytes);
  // The same version vector without seals: with a component for each sealed origin.
  [[nodiscard]] VersionVector full(const VersionVector& vector) const;
  // The same as `full(vector).leq(there)`, but faster, because checkers ask it for every message.
  [[nodiscard]] bool is_within(const VersionVector& vector, const VersionVector& there) const;
  // True if `applied` covers `seen`, except for ops behind the end of an origin that is sealed in
  // `applied`: no node accepts those any more.
  [[nodiscard]] bool has_all(const VersionVector& applied, const VersionVector& seen) const;
  // True if the origin of the dot is sealed and ends before it.
  [[nodiscard]] bool beyond_its_end(const Dot& dot) const;
  // True if the origin has written entries, but `applied` has neither any of them nor its seal.
  [[nodiscard]] bool is_lost(const Origin& origin, const VersionVector& applied) const;
  // The state that follows from all entries that `seen` covers, applied in the order in which they
  // were written.
  [[nodiscard]] ReferenceState state_at(const VersionVector& seen) const;
  // The log of this node now has the entry at this position.
  void log(NodeHistory& node, Written& written, std::uint64_t position, bool by_its_origin);

  // The entries with one op id. There are several if nodes accepted the request before they saw
  // each other.
  [[nodiscard]] const std::vector<EntryId>& under(const OpId& id) { return by_op_id_[id]; }
  // For a salvaged entry: the original entry under the old origin, if it exists.
  [[nodiscard]] const Written* original(const Written& salvaged) const;
  // An entry that `seen` covers and `there` does not, not even in its salvaged form; null if there
  // is none.
  [[nodiscard]] const Written* lacking(const VersionVector& seen, const VersionVector& there) const;
  // Tells the oracle that this entry belongs to a request with these results.
  void link(Written& written, const std::vector<wire::Result>& results);

  [[nodiscard]] std::string shown(const Dot& dot) const;

 private:
  using Stream = std::map<std::uint64_t, Written>;  // by first dot

  std::map<std::size_t, NodeHistory> nodes_;
  std::map<Origin, Stream> streams_;
  std::vector<const Written*> in_order_;
  std::map<Origin, OriginStream> heads_;
  struct Ended {
    std::uint64_t n = 0;  // n of the last op
    Dot seal;
  };
  [[nodiscard]] std::optional<Ended> end_of(const Origin& origin) const;
  std::map<Origin, Ended> ends_;                                 // of sealed origins
  std::map<std::uint64_t, std::map<std::uint32_t, Dot>> seals_;  // by node and epoch
  std::map<OpId, std::vector<EntryId>> by_op_id_;
  Oracle oracle_;
};

}  // namespace starling::sim
