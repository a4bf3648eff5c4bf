// Errors are values. No function of this library throws on purpose.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace starling {

enum class ErrorCode : std::uint16_t {
  // Errors that a node returns. The numbers are the same in the client protocol.
  bad_request = 1,   // malformed or out of range
  wrong_type = 2,    // the key holds another type
  not_a_number = 3,  // an increment of a value that is not an integer
  overflow = 4,      // the result does not fit into 64 bits
  too_large = 5,     // the key, value or batch exceeds its limit
  behind = 6,        // the node lacks writes that this session has seen
  not_ready = 7,     // the node is still loading its first copy of the data, or stopping
  no_space = 8,      // the node's disk is nearly full
  busy = 9,          // a queue of the node or of this client is full; try again later
  refused = 10,      // a policy of the node forbids the command
  storage = 11,      // the node's stored data is corrupt
  timeout = 12,      // no answer came before the deadline
  unsupported = 13,  // the node does not know this command
  // Errors that this library finds.
  unreachable = 100,  // no endpoint could be reached
  protocol = 101,     // the server speaks another protocol, or another version of this one
  closed = 102,       // the client is being destroyed, or the call was cancelled
};
[[nodiscard]] std::string_view name(ErrorCode code);

// Distinguishes errors of one code. Later versions may add reasons.
enum class ErrorReason : std::uint16_t {
  none = 0,
  // From a node. The numbers are the same in the client protocol.
  already_applied = 1,        // a retry: the first attempt took effect, but its reply is gone
  write_in_query = 2,         // a Redis command that writes was sent as a read
  unknown_redis_command = 3,  // the node has no Redis command of this name
  op_id_reused = 4,           // another request had this operation id
  node_expelled = 5,          // the other members refuse this node permanently
  no_repair_source = 6,       // no other member can supply a state
  salvage_unavailable = 7,    // the message says how to save the data instead
  tls_required = 8,           // a plaintext connection to a TLS port
  mixed_keys = 9,             // the request uses both strong and ordinary keys
  rule_pending = 10,          // the rule of a strong key is not in force yet
  no_quorum = 11,             // no leader of strong keys has run the request
  outcome_unknown = 12,       // the leader of strong keys may have applied the request
  moved = 13,                 // another shard owns a key
  cross_slot = 14,            // the keys of a request have several slots
  no_slots = 15,              // the node has no slots yet, or no shard owns a key
  foreign_token = 16,         // the session token is that of another shard
  splitting = 17,             // the request has to wait for the end of a split
  session_ended = 18,         // the node has ended a watch or subscription, as by CLIENT KILL
  deleting = 19,              // the large old value of a strong key is still being deleted
  // From this library.
  tls_unsupported = 100,    // a TLS connection to a plaintext port
  tls_failed = 101,         // a certificate is unreadable or was rejected, or the handshake failed
  shard_unreachable = 102,  // no member of the shard that owns the key could be reached
  foreign_cursor = 103,     // the cursor of a watch is of another cluster
  cursor_expired = 104,     // Watch::run has failed, and Watch::next is going to reset
  cancelled = 105,          // a stop was requested at the std::stop_token of the call
  not_strong = 106,         // a lock needs a strong key; the message names the rule to add
  lock_held = 107,          // another owner has the lock
  group_exists = 108,       // the stream already has a consumer group of this name
};

struct Error {
  ErrorCode code = ErrorCode::bad_request;
  std::string message;  // for people
  // True if a write was sent but not answered: the node may have applied it. It is safe to repeat
  // the write at the same node with the same OperationId. With a new one it may count twice.
  // Also true for the error of a script, which may have written before.
  bool maybe_applied = false;
  ErrorReason reason = ErrorReason::none;
  friend bool operator==(const Error&, const Error&) = default;
};

template <typename T>
using Result = std::expected<T, Error>;

}  // namespace starling
