// The messages between the voters of strong keys, and the entries of their log (decision 0063).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "crdt/origin.h"
#include "crdt/version_vector.h"

namespace starling::strong {

// A candidate for the next entry of S, the origin of all writes of strong keys.
struct Batch {
  std::uint64_t base = 0;      // the last dot of S that the leader had applied
  std::uint64_t last = 0;      // the last dot of the entry
  VersionVector dependencies;  // V of the leader, without S
  std::string entry;
};

struct RaftEntry {
  std::uint64_t term = 0;
  std::shared_ptr<const Batch> batch;  // null: the no-op with which a leader begins its term
};

// Names an entry of Raft's log.
struct LogPoint {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
};

// Stands for all entries up to `end`. It has no data: replication brings S up to `last_dot`.
struct RaftSnapshot {
  LogPoint end;
  std::uint64_t last_dot = 0;
};

struct VoteRequest {
  LogPoint last;
  bool is_pre_vote = false;
  bool is_handover = false;  // the leader has asked for this election
};

struct VoteReply {
  bool granted = false;
  bool is_pre_vote = false;
};

struct Append {
  LogPoint previous;
  std::uint64_t commit_index = 0;
  std::optional<RaftEntry> entry = {};  // none: a heartbeat
};

struct AppendReply {
  std::uint64_t rejected = 0;  // the index of `previous`; 0: accepted
  std::uint64_t last_index = 0;
};

// Asks a follower to begin an election at once.
struct Handover {
  LogPoint last;
};

struct RaftMessage {
  // The voters of an instance never change. Its name is the dot of S behind which it begins.
  Dot instance;
  std::uint64_t term = 0;
  std::variant<VoteRequest, VoteReply, Append, AppendReply, RaftSnapshot, Handover> body;
};

struct RaftSend {
  std::uint64_t to = 0;  // a node id
  RaftMessage message;
};

}  // namespace starling::strong
