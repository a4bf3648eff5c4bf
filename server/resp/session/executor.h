// Runs the admitted commands of a session in transactions of the replica.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "server/replica/strong/batches.h"
#include "server/resp/server.h"
#include "server/resp/session/long_request.h"
#include "server/resp/session/multi_state.h"

namespace starling::resp {

struct RowsAhead;

// Execution is optimistic. A command first runs as if it were short and its data were in memory.
// If that is wrong, the run is rolled back. The request then blocks and runs again, or becomes a
// LongRequest.
class Executor {
 public:
  Executor(Server& server, Session& session);
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  void run(const CommandInfo& command, Args args);
  // Runs `handler` without a transaction, as a call of this command.
  void run_handler(const CommandInfo& info, Args args, Handler handler);
  // EXEC. If the replica refuses the transaction, one error is the whole reply. False if the
  // request has not ended yet.
  [[nodiscard]] bool run_exec(QueuedCommands commands);
  // For a command without a transaction that has to look at keys: WATCH.
  void run_reading(const CommandInfo& command, Args args, const replica::Replica::CommandFn& work);
  // Replaces the reply by an error of the replica, in a form that Redis clients understand.
  void refuse(const wire::Error& error);
  // The request cannot run in this kind of session: it goes to the leader, or back to its node.
  void pass_on();
  // redis.call. False if the script must stop.
  [[nodiscard]] bool run_in_script(const Call& script, const CommandInfo& command, Args args,
                                   ReplyWriter& reply);
  void end_request() {
    progress_ = {};
    backfills_.backfills.clear();
    reservation_.reset();
  }

  // -- the long command --
  [[nodiscard]] const LongRequest* long_request() const { return long_.get(); }  // null: none
  // Runs one time slice. Writes the reply, or blocks the session.
  void resume_long();
  void abort_long() { long_.reset(); }

  // -- for the running command --
  [[nodiscard]] bool in_script() const { return in_script_; }
  [[nodiscard]] bool is_dry_run() const { return progress_.is_dry_run; }
  // True if statistics and logs get this command of EXEC from another run.
  [[nodiscard]] bool is_repeat() const { return progress_.is_repeat; }
  void note_position(std::size_t in_exec) { progress_.is_repeat = in_exec < progress_.recorded; }
  // True if PUBLISH must wait for the end of the request, because its run may be rolled back.
  [[nodiscard]] bool defers_messages() const {
    return in_script_ || progress_.defers_messages || progress_.is_dry_run;
  }
  // True if a script that takes long may be stopped and run again as a long command.
  [[nodiscard]] bool may_become_long() const { return progress_.may_become_long; }
  // True if the request may wait for an element, and takes it.
  [[nodiscard]] bool is_blocking_pop() const { return progress_.is_blocking_pop; }
  // The start of the current run of a command or of EXEC (monotonic).
  [[nodiscard]] std::uint64_t run_start_us() const { return progress_.run_start_us; }

 private:
  using ExecOptions = replica::Replica::ExecOptions;
  using ExecStatus = replica::Replica::ExecStatus;
  using Outcome = replica::Replica::Outcome;

  // The state of one request over all of its runs.
  struct Progress {
    std::uint64_t run_start_us = 0;
    unsigned disk_reads = 0;
    bool is_blocking_pop = false;
    bool may_become_long = false;
    bool is_long = false;
    // Only for EXEC:
    bool defers_messages = false;
    bool is_dry_run = false;
    bool is_repeat = false;
    std::optional<std::uint8_t> first_db;  // a rollback also undoes SELECT
    std::size_t recorded = 0;              // earlier runs have recorded so many commands
  };

  // -- one call --
  [[nodiscard]] Call make_call(const CommandInfo& info, Args args, ReplyWriter& reply) const;
  void invoke(Call& call, Handler handler);
  void invoke_in(replica::Transaction& transaction, Call& call, Handler handler);
  void observe(ReplyWriter& reply);
  void fail_for_large_reply();
  // -- one run --
  void run_on_data(const CommandInfo& command, Args args);
  [[nodiscard]] ExecOptions options_for(const CommandInfo& info, Args args);
  [[nodiscard]] bool is_unlocked(const CommandInfo& info, Args args) const;
  [[nodiscard]] bool awaits_backfill() const;
  [[nodiscard]] bool block_on_keys(const CommandInfo& info, Args args);
  void block_on_data(std::string row, const CommandInfo& info, Args args);
  void block_on_disk(RowsAhead ahead);
  void begin_run();
  void end_run(const Outcome& outcome, const ExecOptions& options);
  void roll_back_effects();
  void roll_back();
  // -- strong keys --
  [[nodiscard]] replica::Replica::Keys keys() const;
  [[nodiscard]] bool runs_try() const;
  void block_on_batch();
  [[nodiscard]] bool reserve_batch();
  // -- EXEC --
  [[nodiscard]] bool stops_at_disk(QueuedCommands commands) const;
  [[nodiscard]] Outcome run_queue(QueuedCommands commands, ExecOptions options, replica::Now now,
                                  ReplyWriter& reply);
  [[nodiscard]] std::optional<Outcome> dry_run(QueuedCommands commands, const ExecOptions& options,
                                               replica::Now now);
  void invoke_queue(replica::Transaction& transaction, QueuedCommands commands, ReplyWriter& reply);
  // -- long commands --
  void start_long(const CommandInfo& command, Args args, QueuedCommands queued = {});
  [[nodiscard]] Outcome run_long(LongRequest& request, replica::Yielder& yielder);
  [[nodiscard]] Outcome run_long_script(LongRequest& request, replica::Yielder& yielder);
  void end_long(LongRequest& request);

  [[nodiscard]] replica::Replica& core() const { return server_.backend().replica(); }

  Server& server_;
  Session& session_;
  replica::Transaction* transaction_ = nullptr;  // of the running command
  bool in_script_ = false;
  Progress progress_;
  replica::BackfillWaits backfills_;
  std::unique_ptr<replica::Batches::Reservation> reservation_;  // for the long command of a Proxy
  std::unique_ptr<LongRequest> long_;
};

}  // namespace starling::resp
