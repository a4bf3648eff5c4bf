// A request that runs as a long command (decision 0008), and the rules for its locks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/server.h"
#include "server/resp/session/multi_state.h"

namespace starling::resp {

// Holds the locks of the command for its lifetime. It has its own copy of the arguments and its own
// reply, because the buffers of the session change between two time slices.
class LongRequest {
 public:
  using Outcome = replica::Replica::Outcome;

  // True if the command can run beside the long commands that are running.
  [[nodiscard]] static bool can_start(Server& server, const CommandInfo& info);
  // `queued`: the commands of EXEC.
  LongRequest(Server& server, std::uint8_t db, const CommandInfo& command, Args args,
              QueuedCommands queued);
  LongRequest(const LongRequest&) = delete;
  LongRequest& operator=(const LongRequest&) = delete;
  ~LongRequest();  // aborts the command if it has not ended

  // `work` begins with the first time slice.
  void start(std::function<Outcome(replica::Yielder&)> work);
  // Runs one time slice and schedules the next tick. True if the command has ended.
  [[nodiscard]] bool run_slice();
  [[nodiscard]] std::uint64_t busy_us() const { return task_->busy_us(); }
  [[nodiscard]] bool is_started() const { return task_ != nullptr; }
  [[nodiscard]] const Outcome& outcome() const { return outcome_; }

  [[nodiscard]] const CommandInfo& command() const { return command_; }
  [[nodiscard]] Args args() const { return arg_views_; }
  [[nodiscard]] QueuedCommands queued() const { return queued_; }
  [[nodiscard]] bool is_read_only() const;

  [[nodiscard]] ReplyWriter& reply() { return writer_; }
  [[nodiscard]] std::string take_reply() { return std::move(reply_); }
  [[nodiscard]] std::size_t reply_capacity() const { return reply_.capacity(); }

 private:
  void lock(std::uint8_t db);
  void unlock();

  Server& server_;
  const CommandInfo& command_;
  std::vector<std::string> args_;
  std::vector<std::string_view> arg_views_;
  std::vector<QueuedCommand> queued_;
  replica::KeyLocks& locks_;
  std::vector<std::string> locked_keys_;
  std::vector<replica::KeyLocks::Pattern> locked_patterns_;  // such as w_*
  std::unique_ptr<replica::OpenWrites::Guard> open_write_;   // null if it only reads
  std::string reply_;
  ReplyWriter writer_{reply_};
  Outcome outcome_;
  std::unique_ptr<LongCommand> task_;  // null if the system has refused a thread
};

[[nodiscard]] bool is_flush(const CommandInfo& info);
// A script may read and write any key. EXEC takes long only because of one.
[[nodiscard]] bool needs_all_keys(const CommandInfo& info);
// True if no long command holds a key of this command against it.
[[nodiscard]] bool keys_are_unlocked(const replica::KeyLocks& locks, std::uint8_t db,
                                     const CommandInfo& info, Args args);

}  // namespace starling::resp
