// The numbers of the client protocol, which never change. Nodes and this library share this header.
#pragma once

#include <cstdint>

namespace starling {

// A comment gives the arguments, and after "->" the answer. docs/internals/client-protocol.md has
// more.
enum class CommandCode : std::uint16_t {
  // strings and counters
  get = 1,   // -> bytes | nil
  set = 2,   // args[0] = value -> ok
  incr = 3,  // number = delta -> integer: the sum on this node
  // any object
  del = 10,         // -> integer: 1 if the key existed
  exists = 11,      // -> integer 0 | 1
  type = 12,        // -> bytes: type name
  expire = 13,      // number = milliseconds from now -> integer: 1 if the key exists
  redis = 14,       // args = words of a Redis command that names keys -> bytes: its reply in RESP2
  redis_read = 15,  // the same for a command that only reads
  restore = 16,     // args[0] = a record of a backup, number = flags
  // sets
  set_add = 20,      // args = elements -> integer: number of new elements
  set_remove = 21,   // args = elements -> integer: number of elements that existed
  set_has = 22,      // args[0] -> integer 0 | 1
  set_members = 23,  // -> list, sorted
  set_size = 24,     // -> integer: number of elements; 0 if the key does not exist
  // remove-wins sets
  rw_set_add = 25,      // args = elements -> integer: number of new elements
  rw_set_remove = 26,   // args = elements -> integer: number of elements that existed
  rw_set_has = 27,      // args[0] = element -> integer: 0 or 1
  rw_set_members = 28,  // -> list, sorted
  rw_set_size = 29,     // -> integer: number of elements
  // hashes
  hash_set = 30,      // args = field, value, … -> integer: number of new fields
  hash_get = 31,      // args[0] = field -> bytes | nil
  hash_del = 32,      // args = fields -> integer: number of fields that existed
  hash_get_all = 33,  // -> list field, value, …; sorted by field
  hash_incr = 34,     // args[0] = field, number = delta -> integer
  hash_size = 35,     // -> integer: number of fields; 0 if the key does not exist
  // flags and multi-value registers
  flag_enable = 40,   // -> ok
  flag_disable = 41,  // -> ok
  flag_get = 42,      // -> integer 0 | 1
  mv_set = 50,        // args[0] = value -> ok
  mv_get = 51,        // -> list of concurrent values
  // disable-wins flags
  dw_flag_enable = 43,   // -> ok
  dw_flag_disable = 44,  // -> ok
  dw_flag_get = 45,      // -> integer: 0 or 1
  // JSON documents as a whole
  json_set = 52,  // args[0] = JSON text -> ok
  json_get = 53,  // -> bytes: the compact text | nil
  // sorted sets
  zset_add = 55,  // args = member, score as text, … -> integer: number of new members
  // lists
  list_push = 57,  // args = elements, for the right end -> integer: the new length
  // streams
  stream_put = 58,  // args = ID, field, value, … -> ok; replaces the entry that has this ID
  // scans, which read a snapshot
  scan = 60,  // key = prefix, args[0] = cursor ("" to begin), number = max keys -> list: next
              // cursor, keys…
  // args[0] = cursor, args[1] = Unix ms from which times to live count (optional), number = max
  // bytes -> list: next cursor, NDJSON lines
  export_ = 61,
  backup = 62,  // args[0] = cursor, args[1] = hashes of known blocks, number = max bytes -> list:
                // next cursor, time and V of the snapshot, blocks
  // args = V of a backup, its predecessors; number 1: change nothing -> integer: 1 if the backup is
  // of another cluster
  begin_restore = 63,
  // explanations, as JSON
  why = 70,
  explain = 71,
  conflicts = 72,  // args[0] = key, or none for all; number = limit, 0 = 100
  // the node, as JSON
  status = 80,     // number: 1 = with digests
  partition = 90,  // args = member names; none = all. Only with --allow-faults
  heal = 91,
  forget = 92,  // args = names of members that are away; number 1: even if most members are away
  // salvage: a node that all others refuse, and a member (docs/internals/client-protocol.md)
  taken = 93,  // -> bytes: the entries that this node has, and those that it will never accept
  // args[0] = answer to `taken`; none: next page -> list: runs; last: empty. Then number 1 -> list:
  // strong keys that were left out
  salvage = 94,
  adopt = 95,  // args = runs from `salvage` -> ok
  // the state on disk (docs/internals/client-protocol.md)
  verify = 100,  // args[0] = cursor, args[1] = one bucket; number = max bytes -> list: next cursor,
                 // lines of JSON
  repair = 101,  // -> ok: the state of another member will replace that of this node
  raise_format = 102,  // -> ok: this node has disk format 4, and all members will follow
  // args = "voters", names…; number 1: accept the loss of the majority -> ok
  // args = "add" | "remove", database ("" for all), prefix -> integer: 1 if the rules have changed
  // args = "lead", name | "follow" -> ok
  strong = 110,
  shard_routes = 120,  // -> bytes: the routes of all shards; there are none without shards
  // args = "init", name, slots ("" for all) | "split", name, new name, slots, members… |
  // "assign", name | "forget", name -> ok
  shard = 121,
  // args[0] = Redis requests, number = their replies, key = one of their shard -> bytes: the
  // replies
  pipeline = 130,
};

enum class ErrorCode : std::uint16_t {
  // Errors that a node returns.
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

// Distinguishes errors of one code. Later versions may add reasons.
enum class ErrorReason : std::uint16_t {
  none = 0,
  // From a node.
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
  stock_elsewhere = 109,    // the rest of a stock is at nodes that have not supplied it
};

}  // namespace starling
