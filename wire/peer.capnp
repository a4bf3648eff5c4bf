@0xda9a011bfec4059b;
# The messages between two nodes. docs/internals/peer-protocol.md describes framing, order and limits.
#
# Every frame carries one PeerMessage in one segment. Text is UTF-8 without control characters; data
# of users is always Data. Version vectors and runs are Data, too: they are also hashed and logged,
# and have the same encoding everywhere (crdt/entry.cc, crdt/run.cc).
# New fields are added only at the end, and numbers are never used again.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("starling::wire::schema");

struct PeerMessage {
  union {
    hello @0 :Hello;
    # The first message of both sides. No other message is accepted before it.

    push :group {
      # Entries of one origin, sent by the origin itself or in answer to a pull. The fields are part
      # of the union, because this message must be small.
      run @1 :Data;           # origin, first, last, h before, deps before, entries
      answersPull @2 :Bool;
      ackMayWait @16 :Bool;   # more follow, and no client waits for the Ack
      hasFormat2 @17 :Bool;   # the sender has streams, users, functions or deadlines of hash fields
    }

    pull @3 :Pull;
    pullNack @4 :PullNack;
    ack @5 :Ack;
    heartbeat @6 :Heartbeat;
    memberFacts @7 :MemberFacts;
    digestRequest @8 :DigestRequest;
    digestReply @9 :DigestReply;
    goodbye @10 :Goodbye;
    statePull @11 :StatePull;
    stateRows @12 :StateRows;
    interest @13 :Interest;
    messages @14 :Messages;
    closed @15 :Closed;

    strong @18 :Data;
    # About strong keys; only between nodes of feature level 3. Its parts are also logged, and have
    # the same encoding everywhere (server/raft/codec.cc).

    guest @19 :Data;
    # The first message of a guest link between shards, and its heartbeats
    # (server/replica/shards/guest_messages.h).

    usage @20 :Usage;
    # Only between nodes of feature level 5.

    compressed @22 :Void;
    # The sender's last plain frame. One zstd stream with all further frames follows.
  }

  guestFitness @21 :UInt8;  # of the sender of a `guest`, as in Heartbeat
}

struct Origin {
  # One process start of a node.
  node @0 :UInt64;
  epoch @1 :UInt32;
  nonce @2 :UInt32;
}

enum MemberState {
  active @0;
  left @1;
}

struct Member {
  # The facts about one node that all members know. Facts with a higher revision replace older ones.
  node @0 :UInt64;
  name @1 :Text;
  peerAddress @2 :Text;    # host:port
  clientAddress @3 :Text;  # host:port, or empty if the node has no client port
  state @4 :MemberState;
  revision @5 :UInt64;     # a hybrid logical clock
}

struct StreamHash {
  # The rolling hash of an origin at n. Two nodes with the same n and different hashes have two
  # histories of one origin. The origin's fields are repeated here, because a Hello has many of
  # these and a nested struct takes more space.
  node @0 :UInt64;
  epoch @1 :UInt32;
  nonce @2 :UInt32;
  n @3 :UInt64;
  hash @4 :UInt64;
}

struct ProcessClock {
  # The time on the clock by which a process writes deadlines. Its fields are flat as in StreamHash.
  node @0 :UInt64;
  epoch @1 :UInt32;
  nonce @2 :UInt32;
  clockMs @3 :UInt64;  # Unix time
}

struct SlowClock {
  # How far that clock of a process was behind the wall clock.
  node @0 :UInt64;
  epoch @1 :UInt32;
  nonce @2 :UInt32;
  behindMs @3 :UInt64;
}

struct Hello {
  protocol @0 :UInt32;      # if it differs, the answer is Goodbye wrongProtocol
  featureLevel @1 :UInt32;  # the features beyond version 1 that this node knows; 0: none
  cluster @2 :Text;         # if it differs, the answer is Goodbye wrongCluster
  node @3 :UInt64;
  name @4 :Text;
  origin @5 :Origin;        # of this process
  previous @6 :Origin;      # the previous origin of the same directory; absent on the first start
  applied @7 :Data;         # V; it counts for this connection, even if an earlier V was larger
  hashes @8 :List(StreamHash);
  durable @9 :Data;         # D, the synced part of V
  floor @10 :Data;          # entries up to here are no longer in the sender's log
  stable @11 :Data;         # reserved, always empty
  members @12 :List(Member);
  clockMs @13 :UInt64;      # Unix time
  ready @14 :Bool;          # false: still loading its first copy of the data, serves no clients
  deadlineClockMs @15 :UInt64;  # the clock by which this process writes deadlines; 0: clockMs
  clocks @16 :List(ProcessClock);  # those of other processes, unless all clocks agree
  respAddress @17 :Text;  # host:port for Redis clients, or empty
  predecessors @18 :List(UInt64);  # nodes of the clusters whose backups were restored into this one
  keyRows @19 :UInt8;  # disk format 4: 0 off, 1 undecided, 2 on, 3 required of all members
  lacksRaft @20 :Bool;  # built without strong keys, whatever its feature level
  shard @21 :ShardTag;  # absent: all zero
  zone @22 :Text;  # empty: none
  wantsZstd @23 :Bool;  # it compresses links to other zones
  slowClocks @24 :List(SlowClock);
}

struct ShardTag {
  id @0 :UInt64;     # 0: the node has no shard
  half @1 :UInt64;   # the id that a split is going to give it; 0: none
  epoch @2 :UInt32;  # of the claim
  isNew @3 :Bool;    # it has no shard and no keys, and takes the shard that it joins
}

struct Pull {
  # Requests the entries of this origin with `after` < n <= `upto`.
  origin @0 :Origin;
  after @1 :UInt64;
  upto @2 :UInt64;
}

struct PullNack {
  # Answers a Pull whose entries are no longer in the log.
  origin @0 :Origin;
  floor @1 :UInt64;
}

struct Ack {
  applied @0 :Data;
  durable @1 :Data;
  receivedBytes @2 :UInt64;  # of entries in all Push messages on this connection
  creditBytes @3 :UInt64;    # how much more the receiver of this Ack may send before the next one
  messageBytes @4 :UInt64;   # of all Messages on this connection: channels, texts and 32 for each
}

struct Heartbeat {
  applied @0 :Data;
  durable @1 :Data;
  hlc @2 :UInt64;
  clockMs @3 :UInt64;
  stable @4 :Data;
  opsPerSecond @5 :UInt32;
  membersHash @6 :UInt64;  # if it differs from the receiver's, both send MemberFacts
  ready @7 :Bool;
  deadlineClockMs @8 :UInt64;  # as in Hello
  clocks @9 :List(ProcessClock);
  sentUs @10 :UInt64;   # on the sender's monotonic clock; 0: it sends no echo
  heardUs @11 :UInt64;  # the echo: sentUs of the latest heartbeat from the receiver; 0: none came
  heldUs @12 :UInt64;   # the time since that heartbeat came
  linked @13 :List(UInt64);  # the nodes to which the sender is connected
  openWriteUs @14 :UInt64;  # the age of the oldest command that may still write; 0: none runs
  keyRows @15 :UInt8;  # as in Hello
  shard @16 :ShardTag;
  fitness @17 :UInt8;  # wire/shard/fitness.h; 0: the sender tells none of these three fields
  master @18 :UInt64;  # the node that the sender names as Sentinel's master; 0: none
  hasSentinelClients @19 :Bool;  # a member has been asked as a Sentinel
  resources @20 :Resources;  # null if they are unchanged on this connection
  slowClocks @21 :List(SlowClock);  # likewise
}

struct Resources {
  cpuPermille @0 :UInt64;  # of one core, in the last second
  residentBytes @1 :UInt64;
  diskFreeBytes @2 :UInt64;
  diskTotalBytes @3 :UInt64;
}

struct MemberFacts {
  members @0 :List(Member);
  predecessors @1 :List(UInt64);  # as in Hello
}

struct DigestRequest {
  # Requests the audit digest. The answering node computes it from a snapshot.
  id @0 :UInt64;
  waitMs @1 :UInt64;  # the requester waits so long for the answer; 0: unknown
}

struct DigestReply {
  # Two digests can be compared only if `applied` is equal. Then a difference means damage.
  id @0 :UInt64;
  applied @1 :Data;
  digestHigh @2 :UInt64;
  digestLow @3 :UInt64;
  cells @4 :UInt64;
}

struct StatePull {
  # Requests rows of the peer's state, if no log has the entries that the requester lacks.
  cut @0 :UInt64;        # the snapshot, as named in the first StateRows; 0: take a new one
  after @1 :Data;        # the last key that has arrived; empty: from the beginning
  symbols @2 :UInt32;    # if not 0: send this many coded symbols of all rows, instead of rows
  salt @3 :UInt64;       # for the numbers that stand for rows
  only @4 :Data;         # with an empty `after`: only rows with these numbers, 8 bytes each
  acceptsFiles @5 :Bool; # with cut 0: the files of the state may come instead of its rows
}

struct StateRows {
  # A part of a snapshot. Keys and values are those of the sender's state database.
  cut @0 :UInt64;        # 0: the requested snapshot has ended; begin again
  after @1 :Data;        # as in the request
  about @2 :Data;        # with the first rows: the checkpoint row, which is needed to decode them
  rows @3 :Data;         # (bytes key, bytes value)*, ascending
  complete @4 :Bool;     # true after the last row
  symbols @5 :Data;      # the requested symbols, instead of rows (crdt/coded_symbols.h)
  ends @6 :Data;         # with the first rows: the ends of sealed origins (sealed_origins.h)
  salt @7 :UInt64;       # as in the request, because an answer may come after a newer request
  hasFormat2 @8 :Bool;   # the state may have streams, users, functions or deadlines of hash fields
  hasFiles @9 :Bool;     # `rows` has a piece of a file (docs/internals/peer-protocol.md)
}

struct Interest {
  # Changes the set of channels whose messages the sender wants. A channel is a number of two bytes,
  # big endian: the low bits of the XXH3-64 of its name. Several names may have the same number, so
  # the receiver of a message drops it if nobody subscribes to its name.
  more @0 :Data;
  less @1 :Data;
  everything @2 :Bool;   # true if the sender's clients subscribe to patterns
  listeners @3 :Data;    # (u64 XXH3-64 of the name, u32 number of subscribers)* of those that have
                         # changed, big endian; the hash of a shard channel is inverted
}

struct Messages {
  # Published messages in their order, for the present subscribers.
  messages @0 :List(Message);
  first @1 :UInt64;      # number of the first message, counted from 1 on this connection
}

struct Message {
  channel @0 :Data;
  text @1 :Data;
  toShard @2 :Bool;      # SPUBLISH, which has its own channel names
}

struct Closed {
  # The entries that the sender has of ended origins of a node.
  node @0 :UInt64;
  epoch @1 :UInt32;             # all origins of the node up to this epoch
  ends @2 :List(StreamHash);    # the last op that the sender has of each
  durable @3 :Bool;             # the sender has these entries on its disk
  promised @4 :Bool;            # the sender promises to accept no more of them (R8.1)
  asks @5 :Bool;                # the sender requests the same from the receiver
}

struct Usage {
  # The sender's bound on the data, and the keys that its clients have used (R12).
  maxBytes @0 :UInt64;       # 0: the sender has no bound, as before its first Usage
  policy @1 :UInt8;          # server/replica/base/eviction_policy.h
  sinceMs @2 :UInt64;        # the Unix time since which this process has had a bound
  uses @3 :Data;             # (u16 frequency, u48 key hash)*, big endian
  receivedBytes @4 :UInt64;  # of `uses` in all messages on this connection
}

struct Goodbye {
  # The last message before the sender closes the connection for good.
  enum Reason {
    wrongCluster @0;
    wrongProtocol @1;
    sameName @2;      # another live node has this name
    sameNode @3;      # another live process has this node id
    duplicate @4;     # a better connection between the two nodes exists
    fork @5;          # the two nodes have different histories of one origin
    self @6;          # the node has connected to itself
    shuttingDown @7;
    ended @8;         # this origin is sealed
  }
  reason @0 :Reason;
  detail @1 :Text;    # for people
}
