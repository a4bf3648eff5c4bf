// The messages that nodes exchange about strong keys, and the mark of a batch (R10).
// docs/internals/peer-protocol.md has their bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/raft/raft_messages.h"
#include "wire/messages.h"

namespace starling::strong {

// A Raft instance and a term in it, with at most one leader. Later ones compare greater.
struct Leadership {
  Dot instance;
  std::uint64_t term = 0;
  friend auto operator<=>(const Leadership&, const Leadership&) = default;
};

// The leader sends this to all members with each heartbeat.
struct Announcement {
  Leadership leadership;
  std::uint64_t commit_us = 0;  // the mean of its recent batches
  bool is_stalled = false;      // it cannot run batches
};

// The sender has the settings on its disk, so it writes no key of their rules any more (R10.6).
struct Confirmation {
  Dot settings;
  VersionVector applied;
  std::uint64_t members_hash = 0;
  bool abstains = false;  // it is a voter that has lost its RaftState
};

// A voter sends this to all members with each heartbeat while it could not commit as their leader.
struct Ineligible {};

// The Raft position of a voter. It only grows, also over restarts.
struct VoterPosition {
  Leadership term;
  std::uint64_t last_index = 0;
  friend auto operator<=>(const VoterPosition&, const VoterPosition&) = default;
};

// The sender knows that earlier processes of the receiver, a voter, had this on their disk (R10.9).
struct VoterHistory {
  VoterPosition position;
  VersionVector durable;
};

// A voter sends this to the leader once a second, while the leader follows the callers (R10.12).
struct RoundTrips {
  struct To {
    std::uint64_t node = 0;
    std::uint64_t us = 0;
  };
  std::vector<To> members;  // the connected ones
};

// ---------------------------------------------------------------- requests for the leader

using Words = std::vector<std::string>;

// Consecutive commands of one Redis client. The leader may answer only the first ones.
struct RedisRequest {
  std::string user;
  std::uint8_t db = 0;
  bool speaks_resp3 = false;
  bool is_watching = false;     // an earlier WATCH at a leader still holds
  bool is_transaction = false;  // the commands of one EXEC
  std::vector<Words> commands;
};

// Ends the watches or the wait of a Redis client at the leader. Only version 0.3.0 sends the last
// two.
enum class Interrupt : std::uint8_t { disconnect, timeout, error };

// Left out for a leader of version 0.3.0.
struct CallOptions {
  bool is_try = false;        // of a blocking command, which must not wait at the leader
  bool tracks_reads = false;  // the caller needs the keys that scripts read
  std::string remote{};       // the address of a client that may write, for the audit log
  friend bool operator==(const CallOptions&, const CallOptions&) = default;
};

struct Call {
  std::uint64_t number = 0;  // grows with each call of a process; a repetition has a new one
  Leadership leadership;     // only its leader may run the call
  VersionVector seen;        // V of the caller
  std::uint64_t client = 0;  // the id of a Redis client at the caller
  bool may_write = false;
  std::variant<RedisRequest, wire::Request, Interrupt> body;
  CallOptions options = {};
};

struct RedisReply {
  std::string bytes;
  std::uint64_t took_us = 0;
};

struct Answer {
  static constexpr std::string_view audit_tag = "audit";
  enum class Outcome : std::uint8_t {
    done,     // without replies or results: nothing ran, and the caller begins the request again
    blocked,  // a client of version 0.3.0 waits for an element; another answer follows
    not_run,  // try again
    unknown,  // it may have taken effect
  };
  Outcome outcome = Outcome::done;
  std::vector<RedisReply> replies = {};
  // The results of a native request. With `tracks_reads`: the database and the name of each key in
  // turn. After a try of XREAD that has found nothing: both numbers of the ID at which each stream
  // ends. After an audited command: `audit_tag` and its action, a pair that 0.3.0 skips.
  std::vector<wire::Result> results = {};
  bool repeated = false;  // as in wire::Response
};

struct CallAnswer {
  std::uint64_t number = 0;
  Dot after;  // the caller passes the answer on when its V covers this dot
  Answer answer;
};

using Message = std::variant<RaftMessage, Announcement, Confirmation, Call, CallAnswer, Ineligible,
                             VoterHistory, RoundTrips>;

// ---------------------------------------------------------------- the mark

// Tells the caller of a write that its call is part of a batch, even if the leader dies (R10.4).
struct Receipt {
  std::uint64_t process = 0;  // OriginHash of the caller
  std::uint64_t number = 0;
  std::optional<Answer> answer;  // a large one comes only as a CallAnswer
};

// As Entry::op_id and Entry::outcome, for each native request of the batch.
struct RetryAnswer {
  OpId id;
  std::string outcome;
};

// The value of `strong_mark_key`, which every batch writes.
struct Mark {
  Leadership leadership;
  std::int64_t time_ms = 0;  // on the clock of S (R10.5)
  std::vector<Receipt> receipts = {};
  std::vector<RetryAnswer> retry_answers = {};
  bool follows_callers = false;  // R10.12; each batch keeps the value of the one before it
};

// The messages that a batch publishes travel as receipts for process 0, which version 0.3.0
// ignores. Each member delivers them when it applies the mark.
[[nodiscard]] inline Receipt as_receipt(const wire::Message& message) {
  return {0, message.to_shard ? 1U : 0U, Answer{.replies = {{message.channel}, {message.text}}}};
}
[[nodiscard]] inline std::optional<wire::Message> message_in(const Receipt& receipt) {
  if (receipt.process != 0 || !receipt.answer || receipt.answer->replies.size() != 2) {
    return std::nullopt;
  }
  const auto& parts = receipt.answer->replies;
  return wire::Message{parts[0].bytes, parts[1].bytes, receipt.number == 1};
}

// Mark::follows_callers is also stored as a receipt for process 0, with this number and no answer.
inline constexpr std::uint64_t follows_callers_receipt = 2;

}  // namespace starling::strong
