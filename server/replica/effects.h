// The inputs and effects of the replica core. The core does no I/O: the shell (server/runtime) or
// the simulator passes inputs to it and performs its effects.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/replication/peer_effects.h"
#include "wire/messages.h"

namespace starling::replica {

using RequestId = std::uint64_t;  // of a client request; the shell never reuses one

// ---------------------------------------------------------------- inputs

struct ClientRequest {
  RequestId id = 0;
  wire::Request request;
  std::string trace = {};  // the context that its writes carry; empty: no trace is recorded
};
struct ClientGone {  // clients no longer wait for these replies
  std::vector<RequestId> ids;
};
struct LogSynced {  // the log is durable up to this position
  std::uint64_t position = 0;
};
struct RowsFetched {  // a RowFetch has ended, even if a read has failed
  RequestId id = 0;
  std::optional<wire::Error> refusal{};  // the request must not run any more
};
struct TimerFired {};
struct StopRequested {};  // refuse new work, say goodbye to peers

struct TickRequested {};  // the shell has work that it continues at the end of a tick
using Input = std::variant<ClientRequest, ClientGone, PeerConnected, DialFailed, PeerClosed,
                           PeerReceived, PeerHeard, PeerCompressed, LogSynced, CheckpointAdvanced,
                           CheckpointDone, SnapshotJobDone, StateJobDone, RowsFetched, TimerFired,
                           TickRequested, StopRequested>;

// ---------------------------------------------------------------- effects

struct LogWrite {
  std::uint64_t position = 0;
  std::string record;
};
struct FactWrite {
  std::string name;
  std::string value;
};
struct Reply {
  RequestId id = 0;
  wire::Response response;
};
// A request waits until these rows are in the cache (decision 0037).
struct RowFetch {
  RequestId id = 0;
  std::vector<std::string> rows;  // prefixes of row keys
  bool writes = false;
};
// A part of the way of a traced write, which has ended now.
struct TracedStep {
  enum class Kind : std::uint8_t {
    sync,   // the writer's log has it on the disk
    send,   // the writer has sent it to a member, which has applied it
    apply,  // this node has applied it for another writer
  };
  enum class End : std::uint8_t {
    done,
    connection_lost,
    out_of_sight,  // too many writes were under way to follow this one to its end
  };
  Kind kind = Kind::sync;
  End end = End::done;
  std::string trace;           // as the write carries it
  std::string member = {};     // the name of the receiver, or of the writer
  std::uint64_t begin_us = 0;  // monotonic
  std::uint64_t end_us = 0;
};

// The shell writes facts and the log record first. Events, replies and everything for peers may
// leave the process only after the record is committed (mutant reply_before_commit).
struct Effects : PeerEffects {
  unsigned format = 1;  // Store::raise_format to this, before everything else
  std::vector<FactWrite> facts;
  std::optional<LogWrite> record;
  bool sync_first = false;  // sync the log before anything leaves the node
  bool sync_soon = false;   // begin a sync in the background, whatever --sync says
  std::vector<Reply> replies;
  std::vector<RowFetch> fetches;              // read them off the main thread, then RowsFetched
  std::unique_ptr<CheckpointJob> checkpoint;  // run it on a checkpoint thread, then CheckpointDone
  bool checkpoint_is_urgent = false;  // writes would have to wait for a slow one (decision 0010)
  std::vector<std::unique_ptr<SnapshotJob>>
      snapshot_jobs;                    // run them off the main thread, then SnapshotJobDone
  std::unique_ptr<StateJob> state_job;  // run it on the transfer thread, then StateJobDone
  bool install_state = false;           // call Replica::install_state before the next step
  std::optional<std::uint64_t> truncate_below;  // Store::truncate on a background thread
  std::vector<std::shared_ptr<void>> garbage;   // free it on another thread
  std::vector<TracedStep> traced;               // for the trace exporter
  // Monotonic time after this tick at which the core needs a TimerFired input. An earlier one is
  // harmless.
  std::uint64_t wake_at_us = 0;
};

}  // namespace starling::replica
