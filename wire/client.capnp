@0xdcc3c048587a5d33;
# The messages between clients and nodes. docs/internals/client-protocol.md describes framing, order and
# limits, and has an example in bytes.
#
# Every frame carries one ClientMessage in one segment. Keys and values are always Data. New fields
# are added only at the end, and numbers are never used again.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("starling::wire::schema");

struct ClientMessage {
  union {
    clientHello @0 :ClientHello;  # the first message of a client
    serverHello @1 :ServerHello;  # the node's answer to clientHello
    request @2 :Request;
    response @3 :Response;        # one for each request, in any order
  }
}

struct ClientHello {
  protocol @0 :UInt32;  # refused if it differs
  client @1 :Text;      # free text for the node's log
  user @2 :Text;        # absent: the user `default`, without a login
  password @3 :Data;
}

struct ServerHello {
  protocol @0 :UInt32;
  cluster @1 :Text;
  name @2 :Text;
  node @3 :UInt64;
  clientAddresses @4 :List(Text);  # of all members, this one first
}

struct OpId {
  # Names one request. A node that has applied a request with this id does not apply it again.
  session @0 :UInt64;   # random, chosen by the client
  sequence @1 :UInt64;
}

struct Request {
  id @0 :UInt64;          # chosen by the client, returned in the response
  deadlineMs @1 :UInt32;  # how long the node may wait until it covers the token; 0: not at all
  token @2 :Data;         # a version vector: what this session has seen; absent: nothing
  opId @3 :OpId;          # absent: a retry may take effect twice
  commands @4 :List(Command);
  # All writes of the request form one entry: atomic, isolated here, visible at once everywhere.
  trace @5 :Trace;        # absent: the request belongs to no trace that the client knows
  shard @6 :UInt64;       # the id of the shard that gave the token; 0: unknown
}

struct Trace {
  # A node that exports traces records the request in this one if it is sampled. A text that W3C does not allow counts as
  # absent.
  traceparent @0 :Text;  # as in W3C Trace Context: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
  baggage @1 :Text;      # as in W3C Baggage: user=alice,region=eu
  begins @2 :Bool;       # nobody records the span that traceparent names: that of the request is the first
}

struct Command {
  # CommandCode lists the fields that each command uses.
  code @0 :UInt16;
  db @1 :UInt8;
  key @2 :Data;
  args @3 :List(Data);
  number @4 :Int64;
}

struct CommandCode {
  # Constants instead of an enum, because the numbers have gaps.
  # Strings and counters.
  const get :UInt16 = 1;    # -> bytes, or nil
  const set :UInt16 = 2;    # args[0] = value -> ok
  const incr :UInt16 = 3;   # number = delta -> integer: the sum on this node
  # Any object.
  const del :UInt16 = 10;     # -> integer: 1 if the key existed
  const exists :UInt16 = 11;  # -> integer: 0 or 1
  const type :UInt16 = 12;    # -> bytes: type name
  const expire :UInt16 = 13;  # number = milliseconds from now -> integer: 1 if the key exists
  const redis :UInt16 = 14;      # args = words of a Redis command that names keys -> bytes: its reply in RESP2
  const redisRead :UInt16 = 15;  # the same for a command that only reads
  const restore :UInt16 = 16;    # args[0] = a record of a backup; bits of number: 1 write nothing, 2 compare
                                 # -> integer: number of elements that come back; or bytes: the comparison
  # Sets.
  const setAdd :UInt16 = 20;      # args = elements -> integer: number of new elements
  const setRemove :UInt16 = 21;   # args = elements -> integer: number of elements that existed
  const setHas :UInt16 = 22;      # args[0] = element -> integer: 0 or 1
  const setMembers :UInt16 = 23;  # -> list, sorted
  const setSize :UInt16 = 24;     # -> integer: number of elements; 0 if the key does not exist
  # Remove-wins sets.
  const rwSetAdd :UInt16 = 25;      # args = elements -> integer: number of new elements
  const rwSetRemove :UInt16 = 26;   # args = elements -> integer: number of elements that existed
  const rwSetHas :UInt16 = 27;      # args[0] = element -> integer: 0 or 1
  const rwSetMembers :UInt16 = 28;  # -> list, sorted
  const rwSetSize :UInt16 = 29;     # -> integer: number of elements
  # Hashes.
  const hashSet :UInt16 = 30;     # args = field, value, ... -> integer: number of new fields
  const hashGet :UInt16 = 31;     # args[0] = field -> bytes, or nil
  const hashDel :UInt16 = 32;     # args = fields -> integer: number of fields that existed
  const hashGetAll :UInt16 = 33;  # -> list field, value, ...; sorted by field
  const hashIncr :UInt16 = 34;    # args[0] = field, number = delta -> integer
  const hashSize :UInt16 = 35;    # -> integer: number of fields; 0 if the key does not exist
  # Flags and multi-value registers.
  const flagEnable :UInt16 = 40;   # -> ok
  const flagDisable :UInt16 = 41;  # -> ok
  const flagGet :UInt16 = 42;      # -> integer: 0 or 1
  const mvSet :UInt16 = 50;        # args[0] = value -> ok
  const mvGet :UInt16 = 51;        # -> list of concurrent values
  # JSON documents as a whole. Paths are in the commands of Redis.
  const jsonSet :UInt16 = 52;  # args[0] = JSON text -> ok
  const jsonGet :UInt16 = 53;  # -> bytes: the compact text, or nil
  # Disable-wins flags.
  const dwFlagEnable :UInt16 = 43;   # -> ok
  const dwFlagDisable :UInt16 = 44;  # -> ok
  const dwFlagGet :UInt16 = 45;      # -> integer: 0 or 1
  # Sorted sets.
  const zsetAdd :UInt16 = 55;  # args = member, score as text, ... -> integer: number of new members
  # Lists.
  const listPush :UInt16 = 57;  # args = elements, for the right end -> integer: the new length
  # Streams.
  const streamPut :UInt16 = 58;  # args = ID, field, value, ... -> ok; replaces the entry that has this ID
  # Scans, which read a snapshot.
  const scan :UInt16 = 60;    # key = prefix, args[0] = cursor ("" to begin), number = max keys
                              # -> list: next cursor, keys ...
  # args[0] = cursor, number = max bytes -> list: next cursor, NDJSON lines. Times to live count from now, or from the Unix
  # ms in args[1] if that was within the last minute.
  const export :UInt16 = 61;
  const backup :UInt16 = 62;  # args[0] = cursor, args[1] = hashes of known blocks, number = max bytes
                              # -> list: next cursor, time and version vector, blocks
  const beginRestore :UInt16 = 63;  # args = version vector of a backup, its predecessors; number 1: change nothing
                                    # -> integer: 1 if the backup is of another cluster
  # Explanations, as JSON.
  const why :UInt16 = 70;
  const explain :UInt16 = 71;
  const conflicts :UInt16 = 72;  # args[0] = key, or none for all; number = limit, 0 = 100
  # The node, as JSON.
  const status :UInt16 = 80;     # number: 1 = with digests
  const partition :UInt16 = 90;  # args = member names; none = all. Only with --allow-faults
  const heal :UInt16 = 91;
  const forget :UInt16 = 92;     # args = names of members that will not return; number 1: even if most members are unreachable
  const taken :UInt16 = 93;      # -> bytes: the entries that this node has, and those that it will never accept
  const salvage :UInt16 = 94;    # args[0] = the answer to `taken` of a member, or none for the next page -> list: runs; last: empty
  const adopt :UInt16 = 95;      # args = runs from `salvage`
  # The state on disk.
  const verify :UInt16 = 100;    # args[0] = cursor, args[1] = one bucket, number = max bytes -> list: next cursor, lines of JSON
  const repair :UInt16 = 101;    # -> ok: this node will replace its state by that of another member
  const raiseFormat :UInt16 = 102;  # -> ok: this node has disk format 4, and all members will follow
  const strong :UInt16 = 110;    # args = "voters", names…; number 1: accept the loss of the majority -> ok
                                 # args = "add" | "remove", database ("" for all), prefix -> integer: 1 if changed
  const shardRoutes :UInt16 = 120;  # -> bytes: the shards and their members
  const shard :UInt16 = 121;     # args = "init", name, slots ("" for all) | "split", name, new name, slots, members…
                                 # | "assign", name | "forget", name -> ok
  const pipeline :UInt16 = 130;  # args[0] = Redis requests, number = their replies, key = one of their shard -> bytes: the replies
}

struct Response {
  id @0 :UInt64;
  token @1 :Data;             # the client joins it into the token of the session
  repeated @2 :Bool;          # the request was applied before; the results are those of the first time
  results @3 :List(Result);   # one for each command; a refused request has a single error
  shard @4 :UInt64;           # the id of the shard of the token; 0: the cluster has no shards
}

struct Result {
  union {
    nil @0 :Void;
    ok @1 :Void;
    integer @2 :Int64;
    bytes @3 :Data;
    list @4 :List(Data);
    error @5 :Error;
  }
}

struct Error {
  code @0 :UInt16;
  message @1 :Text;  # for people
  reason @2 :UInt16; # an ErrorReason, or 0. Nodes before 0.3.0 always send 0
  slot @3 :UInt16 = 65535;  # with the reason `moved`: the slot of the key. Nodes before 0.4.0 send none
}

struct ErrorReason {
  # Distinguishes errors of one code. Treat an unknown reason as 0.
  const alreadyApplied :UInt16 = 1;       # a retry: the first attempt took effect, but its reply is gone
  const writeInQuery :UInt16 = 2;         # a Redis command that writes was sent as a read
  const unknownRedisCommand :UInt16 = 3;  # the node has no Redis command of this name
  const opIdReused :UInt16 = 4;           # another request had this operation id
  const nodeExpelled :UInt16 = 5;         # the other members refuse this node permanently
  const noRepairSource :UInt16 = 6;       # no other member can supply a state
  const salvageUnavailable :UInt16 = 7;   # the message says how to save the data instead
  const tlsRequired :UInt16 = 8;          # a plaintext connection to a TLS port
  const mixedKeys :UInt16 = 9;            # the request uses both strong and ordinary keys
  const rulePending :UInt16 = 10;         # the rule of a strong key is not in force yet
  const noQuorum :UInt16 = 11;            # no leader of strong keys has run the request
  const outcomeUnknown :UInt16 = 12;      # the leader of strong keys may have applied the request
  const moved :UInt16 = 13;               # another shard owns a key
  const crossSlot :UInt16 = 14;           # the keys of a request have several slots
  const noSlots :UInt16 = 15;             # the node has no slots yet, or no shard owns a key
  const foreignToken :UInt16 = 16;        # the session token is that of another shard
  const splitting :UInt16 = 17;           # the request has to wait for the end of a split
  const sessionEnded :UInt16 = 18;        # the node has ended the Redis session of `pipeline`
  const deleting :UInt16 = 19;            # the large old value of a strong key is still being deleted
}

struct ErrorCode {
  const badRequest :UInt16 = 1;    # malformed or out of range
  const wrongType :UInt16 = 2;     # the key holds another type
  const notANumber :UInt16 = 3;    # INCR on text
  const overflow :UInt16 = 4;      # the result does not fit into 64 bits
  const tooLarge :UInt16 = 5;      # the key, value or entry exceeds its limit
  const behind :UInt16 = 6;        # this node does not cover the token yet
  const notReady :UInt16 = 7;      # the node is still loading its first copy of the data, or stopping
  const noSpace :UInt16 = 8;       # the disk is nearly full
  const busy :UInt16 = 9;          # a bounded queue is full; try again later
  const refused :UInt16 = 10;      # by policy
  const storage :UInt16 = 11;      # stored bytes are corrupt
  const timeout :UInt16 = 12;
  const unsupported :UInt16 = 13;
}
