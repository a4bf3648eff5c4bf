// All messages that cross a socket, as plain structs. codec.h converts them to frames and back.
// peer.capnp and client.capnp have the schema, docs/internals/peer-protocol.md and
// docs/internals/client-protocol.md describe it. This header is free of Cap'n Proto: the replica
// core and the simulator use these types directly.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <starling/codes.h>

#include "crdt/digest.h"
#include "crdt/entry.h"
#include "crdt/run.h"
#include "crdt/version_vector.h"
#include "wire/native_commands.h"
#include "wire/shard/fitness.h"

namespace starling::wire {

// A peer or client with another version is refused. So the version changes only if old programs
// could not understand the new one. All other additions use the feature level
// (docs/internals/peer-protocol.md, "Versions").
inline constexpr std::uint32_t protocol_version = 1;
// The features that this program knows: 1 adds the data of format 2 (storage/store.h), 2 marks the
// entries of blocking pops, 3 adds strong keys, 4 adds disk format 4 and shards, 5 the message
// Usage, 6 JSON documents, remove-wins sets and disable-wins flags, and 7 the options of calls for
// strong keys and the published messages in their marks.
inline constexpr std::uint32_t format_2_feature = 1;
inline constexpr std::uint32_t marked_pops_feature = 2;
inline constexpr std::uint32_t strong_feature = 3;
inline constexpr std::uint32_t key_row_feature = 4;
inline constexpr std::uint32_t usage_feature = 5;
inline constexpr std::uint32_t json_feature = 6;
inline constexpr std::uint32_t call_options_feature = 7;
inline constexpr std::uint32_t feature_level = call_options_feature;

// ---------------------------------------------------------------- peers (R6)

enum class MemberState : std::uint8_t { active = 0, left = 1 };

inline constexpr std::size_t max_members = 1024;  // a Hello lists all members of the cluster

// The facts about one node that all members know. Facts with a higher `revision` (an HLC) replace
// older ones.
struct Member {
  std::uint64_t node = 0;
  std::string name;
  std::string peer_address;    // host:port where it listens for peers
  std::string client_address;  // host:port for native clients, or empty
  MemberState state = MemberState::active;
  std::uint64_t revision = 0;
  friend bool operator==(const Member&, const Member&) = default;
};

// The rolling hash of an origin at n. The same n with another hash means a fork (I1).
struct StreamHash {
  Origin origin;
  std::uint64_t n = 0;
  std::uint64_t hash = 0;
  friend bool operator==(const StreamHash&, const StreamHash&) = default;
};

// The time on the clock from which a process computes expiry times (R4.4).
struct ProcessClock {
  Origin process;
  std::uint64_t clock_ms = 0;
  friend bool operator==(const ProcessClock&, const ProcessClock&) = default;
};
// How far that clock of a process was behind the wall clock (R4.4).
struct SlowClock {
  Origin process;
  std::uint64_t behind_ms = 0;
  friend bool operator==(const SlowClock&, const SlowClock&) = default;
};
inline constexpr std::size_t max_process_clocks = 1024;  // in one list of either kind

// Whether a node has disk format 4 (decision 0064). These numbers are part of the protocol.
enum class KeyRows : std::uint8_t {
  off = 0,        // an older program can still open its directory
  undecided = 1,  // the node is new, and follows the first peer that has decided
  on = 2,         // since its first start; other members may differ
  required = 3,   // of the whole cluster: every node follows, and older programs are refused
};
[[nodiscard]] constexpr bool has_key_rows(KeyRows state) { return state >= KeyRows::on; }

// The shard of a node, which decides with which nodes it replicates (R11.2).
struct ShardTag {
  std::uint64_t id = 0;     // 0: none
  std::uint64_t half = 0;   // the id that a split is going to give it; 0: none
  std::uint32_t epoch = 0;  // of the claim
  bool is_new = false;      // it has no shard and no keys, and takes the shard that it joins
  friend bool operator==(const ShardTag&, const ShardTag&) = default;
};

// The first message of both sides of a peer connection. Its V counts for this connection, even if
// an earlier V of that peer was larger.
struct Hello {
  std::uint32_t protocol = protocol_version;
  std::uint32_t feature_level = 0;  // the features beyond version 1 that the node knows
  std::string cluster;
  std::uint64_t node = 0;
  std::string name;
  Origin origin;                   // of this process
  std::optional<Origin> previous;  // the previous origin of the same directory
  VersionVector applied;           // V
  std::vector<StreamHash> hashes;  // for every component of V
  VersionVector durable;           // D
  VersionVector floor;             // entries up to here are no longer in its log
  VersionVector stable;            // reserved, always empty
  std::vector<Member> members;
  std::uint64_t clock_ms = 0;
  bool ready = false;  // false: still loading its first copy of the data, serves no clients
  std::uint64_t deadline_clock_ms = 0;        // the clock for deadlines; 0: clock_ms
  std::vector<ProcessClock> clocks;           // those of other processes, unless all clocks agree
  std::string resp_address;                   // host:port for Redis clients, or empty
  std::vector<std::uint64_t> predecessors{};  // node ids (R8.3)
  KeyRows key_rows = KeyRows::off;
  bool lacks_raft = false;  // it was built without strong keys
  ShardTag shard{};
  std::string zone{};       // empty: none
  bool wants_zstd = false;  // it compresses links to other zones
  std::vector<SlowClock> slow_clocks{};
  friend bool operator==(const Hello&, const Hello&) = default;
};

// The sender's last plain frame. One zstd stream with all further frames follows (R6.5).
struct Compressed {
  friend bool operator==(const Compressed&, const Compressed&) = default;
};

// Entries of one origin, sent by the origin itself or in answer to a pull.
struct Push {
  Run run;
  bool answers_pull = false;
  bool ack_may_wait = false;  // more pushes follow, and no client waits for the Ack
  bool has_format_2 = false;  // the sender has data that only feature level 1 knows
  friend bool operator==(const Push&, const Push&) = default;
};

// Requests the entries of `origin` with `after` < n <= `upto`.
struct Pull {
  Origin origin;
  std::uint64_t after = 0;
  std::uint64_t upto = 0;
  friend bool operator==(const Pull&, const Pull&) = default;
};

// Answers a Pull whose entries are no longer in the log. The requester then needs a state transfer.
struct PullNack {
  Origin origin;
  std::uint64_t floor = 0;
  friend bool operator==(const PullNack&, const PullNack&) = default;
};

struct Ack {
  VersionVector applied;
  VersionVector durable;
  std::uint64_t received_bytes = 0;  // of entries in all Push messages on this connection
  std::uint64_t credit_bytes = 0;    // how much more the receiver of this Ack may send
  std::uint64_t message_bytes = 0;   // of all Messages on this connection, by `weight`
  friend bool operator==(const Ack&, const Ack&) = default;
};

// The times with which two nodes measure their round trip.
struct Echo {
  std::uint64_t sent_us = 0;   // on the sender's monotonic clock; 0: it sends no echo
  std::uint64_t heard_us = 0;  // `sent_us` of the latest heartbeat from the receiver; 0: none came
  std::uint64_t held_us = 0;   // the time since that heartbeat came
  friend bool operator==(const Echo&, const Echo&) = default;
};

// The sender's input to the choice of the node that clients should use (R14).
struct Standing {
  Fitness fitness = Fitness::not_serving;
  std::uint64_t master = 0;           // the node that it names as Sentinel's master; 0: none
  bool has_sentinel_clients = false;  // it or another member has been asked as a Sentinel
  friend bool operator==(const Standing&, const Standing&) = default;
};

// The CPU, memory and disk of a node, for people. No decision about data depends on it.
struct Resources {
  std::uint64_t cpu_permille = 0;  // of one core, in the last second
  std::uint64_t resident_bytes = 0;
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t disk_total_bytes = 0;  // 0: the data directory does not exist
  friend bool operator==(const Resources&, const Resources&) = default;
};

struct Heartbeat {
  VersionVector applied;
  VersionVector durable;
  Hlc hlc = 0;
  std::uint64_t clock_ms = 0;
  VersionVector stable;
  std::uint32_t ops_per_second = 0;
  std::uint64_t members_hash = 0;  // if it differs from the receiver's, both send their members
  bool ready = false;
  std::uint64_t deadline_clock_ms = 0;  // as in Hello
  std::vector<ProcessClock> clocks;
  Echo echo;
  std::vector<std::uint64_t> linked{};  // the nodes to which the sender is connected
  std::uint64_t open_write_us = 0;      // age of the oldest command that may still write; 0: none
  KeyRows key_rows = KeyRows::off;
  ShardTag shard{};
  std::optional<Standing> standing{};    // empty before 0.4.0
  std::optional<Resources> resources{};  // empty if they are unchanged, and before 0.4.0
  std::vector<SlowClock> slow_clocks{};  // likewise
  friend bool operator==(const Heartbeat&, const Heartbeat&) = default;
};

struct MemberFacts {
  std::vector<Member> members;
  std::vector<std::uint64_t> predecessors{};  // as in Hello
  friend bool operator==(const MemberFacts&, const MemberFacts&) = default;
};

// Requests the audit digest of a peer, which computes it from a snapshot.
struct DigestRequest {
  std::uint64_t id = 0;
  std::uint64_t wait_ms = 0;  // the sender's timeout; 0: unknown
  friend bool operator==(const DigestRequest&, const DigestRequest&) = default;
};
struct DigestReply {
  std::uint64_t id = 0;
  VersionVector applied;
  Digest digest;
  std::uint64_t cells = 0;
  friend bool operator==(const DigestReply&, const DigestReply&) = default;
};

// Requests rows of the peer's state with keys above `after`, if no log has the entries that the
// requester lacks (R7.1).
struct StatePull {
  std::uint64_t cut = 0;       // the snapshot, as named in the first rows; 0: take a new one
  std::string after;           // the last key that has arrived; empty: from the beginning
  std::uint32_t symbols = 0;   // if not 0: send this many coded symbols of all rows instead
  std::uint64_t salt = 0;      // for the numbers that stand for rows
  std::string only;            // with an empty `after`: only rows with these numbers, u64 each
  bool accepts_files = false;  // with cut 0: the files of the state may come instead of its rows
  friend bool operator==(const StatePull&, const StatePull&) = default;
};
struct StateRows {
  std::uint64_t cut = 0;      // the snapshot; 0: the requested one has ended
  std::string after;          // as in the request
  std::string about;          // with the first rows: the checkpoint row of the snapshot
  std::string symbols;        // the requested symbols, instead of rows
  std::string rows;           // (bytes key, bytes value)*, ascending
  bool complete = false;      // true after the last row
  std::string ends;           // with the first rows: the ends of sealed origins, encoded
  std::uint64_t salt = 0;     // as in the request; 0: the peer does not know this field
  bool has_format_2 = false;  // the state may have data that only feature level 1 knows
  bool has_files = false;     // `rows` has a piece of a file (docs/internals/peer-protocol.md)
  friend bool operator==(const StateRows&, const StateRows&) = default;
};

inline constexpr std::size_t channel_numbers = 65'536;

// Changes the set of channels whose messages the sender wants. Channels are numbers, see
// wire/peer.capnp.
struct Interest {
  struct Listeners {
    std::uint64_t channel = 0;  // a hash of the name
    std::uint32_t count = 0;    // of the sender's clients
    friend bool operator==(const Listeners&, const Listeners&) = default;
  };
  static constexpr std::size_t max_listeners = 1u << 20;

  std::vector<std::uint16_t> more;
  std::vector<std::uint16_t> less;
  bool everything = false;  // true if clients subscribe to patterns
  std::vector<Listeners> listeners;
  friend bool operator==(const Interest&, const Interest&) = default;
};

// A published message, for the present subscribers. It is not stored.
struct Message {
  std::string channel;
  std::string text;
  bool to_shard = false;  // SPUBLISH, which has its own channel names
  friend bool operator==(const Message&, const Message&) = default;
};
struct Messages {
  std::vector<Message> messages;
  std::uint64_t first = 0;  // number of the first message, counted from 1 on this connection
  friend bool operator==(const Messages&, const Messages&) = default;
};
// The size that counts in Ack::message_bytes.
[[nodiscard]] inline std::size_t weight(const Message& message) {
  return message.channel.size() + message.text.size() + 32;
}

// The last ops that the sender has of the ended origins of `node`, up to `epoch`. A sender that has
// promised accepts no more entries of them, except those that other promising members have. Once
// all members have promised, and have the same entries on their disks, the origins are sealed
// (R8.1).
struct Closed {
  std::uint64_t node = 0;
  std::uint32_t epoch = 0;
  std::vector<StreamHash> ends;  // the last op of each origin that the sender has
  bool durable = false;          // the sender has these entries on its disk
  bool promised = false;         // the sender has promised, and has the promise on its disk
  bool asks = false;             // the sender requests the same from the receiver
  friend bool operator==(const Closed&, const Closed&) = default;
};

// A strong::Message, encoded (server/raft/codec.h).
struct Strong {
  std::string bytes;
  friend bool operator==(const Strong&, const Strong&) = default;
};

// A message of a guest link, encoded (server/replica/shards/guest_messages.h).
struct Guest {
  std::string bytes;
  std::optional<Fitness> fitness{};  // of the sender; empty before 0.4.0
  friend bool operator==(const Guest&, const Guest&) = default;
};

// The sender's bound on the data, and the keys that its clients have used (R12).
struct Usage {
  struct Bound {
    std::uint64_t max_bytes = 0;  // 0: the sender has no bound, as before its first Usage
    std::uint8_t policy = 0;      // a replica::EvictionPolicy
    std::uint64_t since_ms = 0;   // the Unix time since which this process has had a bound
    friend bool operator==(const Bound&, const Bound&) = default;
  };
  Bound bound;
  std::string uses;                  // (u16 frequency, u48 key hash)*, big endian
  std::uint64_t received_bytes = 0;  // of `uses` in all messages on this connection
  friend bool operator==(const Usage&, const Usage&) = default;
};

// The last message before the sender closes the connection for good.
struct Goodbye {
  enum class Reason : std::uint8_t {
    wrong_cluster,
    wrong_protocol,
    same_name,  // another live node has this name
    same_node,  // another live process has this node id
    duplicate,  // a better connection between the two nodes exists
    fork,       // the two nodes have different histories of one origin
    self,       // the node has connected to itself
    shutting_down,
    ended,  // this origin is sealed: another process has taken its place
  };
  Reason reason = Reason::shutting_down;
  std::string detail;
  friend bool operator==(const Goodbye&, const Goodbye&) = default;
};

inline constexpr std::size_t goodbye_reasons = 9;

using PeerMessage = std::variant<Hello, Push, Pull, PullNack, Ack, Heartbeat, MemberFacts,
                                 DigestRequest, DigestReply, Goodbye, StatePull, StateRows,
                                 Interest, Messages, Closed, Strong, Guest, Usage, Compressed>;

// ---------------------------------------------------------------- clients

using starling::CommandCode;
using starling::ErrorCode;
using starling::ErrorReason;

struct Command {
  CommandCode code = CommandCode::get;
  std::uint8_t db = 0;
  std::string key;
  std::vector<std::string> args;
  std::int64_t number = 0;
  friend bool operator==(const Command&, const Command&) = default;
};

// All writes of a request form one entry: atomic and isolated here, visible at once everywhere.
// The trace of a request, in the words of W3C. They are not checked yet (wire/trace_context.h).
struct Trace {
  std::string traceparent;
  std::string baggage;
  bool begins = false;  // nobody records the span that `traceparent` names
  friend bool operator==(const Trace&, const Trace&) = default;
};

// A client measures a node by `exists` of this key.
inline constexpr std::string_view probe_key = "probe";

struct Request {
  std::uint64_t id = 0;           // chosen by the client, returned in the response
  std::uint32_t deadline_ms = 0;  // how long the node may wait for the token; 0: not at all
  VersionVector token;            // what this session has seen; empty: nothing
  std::optional<OpId> op_id;      // a node that has applied this id does not apply it again
  std::vector<Command> commands;
  std::optional<Trace> trace{};  // empty: none that the client knows
  std::uint64_t shard = 0;       // the id of the shard that gave the token; 0: unknown
  friend bool operator==(const Request&, const Request&) = default;
};

struct Error {
  ErrorCode code = ErrorCode::bad_request;
  std::string message;
  ErrorReason reason = ErrorReason::none;
  std::optional<std::uint16_t> slot = std::nullopt;  // with `moved`: that of the key
  friend bool operator==(const Error&, const Error&) = default;
};

struct Nil {
  friend bool operator==(const Nil&, const Nil&) = default;
};
struct Ok {
  friend bool operator==(const Ok&, const Ok&) = default;
};
using Result = std::variant<Nil, Ok, std::int64_t, std::string, std::vector<std::string>, Error>;

struct Response {
  std::uint64_t id = 0;
  VersionVector token;    // the client joins it into the token of the session
  bool repeated = false;  // the request was applied before; the results are those of the first time
  std::vector<Result> results;  // one for each command; a refused request has a single Error
  std::uint64_t shard = 0;      // the id of the shard of the token; 0: the cluster has no shards
  friend bool operator==(const Response&, const Response&) = default;
};

// The first messages on a client connection.
struct ClientHello {
  std::uint32_t protocol = protocol_version;
  std::string client;    // free text for logs
  std::string user;      // empty: no login
  std::string password;  // any bytes
  friend bool operator==(const ClientHello&, const ClientHello&) = default;
};
struct ServerHello {
  std::uint32_t protocol = protocol_version;
  std::string cluster;
  std::string name;
  std::uint64_t node = 0;
  std::vector<std::string> client_addresses;  // of all members, this node first
  friend bool operator==(const ServerHello&, const ServerHello&) = default;
};

using ClientMessage = std::variant<ClientHello, ServerHello, Request, Response>;

}  // namespace starling::wire
