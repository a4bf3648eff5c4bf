// One server that an import follows: its copy, its changes, and how far behind we are.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/migrate/follow/change_applier.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/follow/key_sample.h"
#include "client/kvctl/migrate/follow/message_relay.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/replication/command_parser.h"
#include "client/kvctl/redis/replication/key_holders.h"
#include "client/kvctl/redis/replication/rdb_reader.h"
#include "client/kvctl/redis/replication/replica.h"
#include "client/kvctl/redis/replication/slot_imports.h"
#include "client/kvctl/redis/replication/whole_transactions.h"

namespace starling::cli {

// The context that all servers of an import share.
struct FollowContext {
  Session& session;
  const ImportOptions& options;
  std::function<void(const std::string&)> notify;
  std::function<bool()> is_stopped;                  // by a signal
  std::function<void(std::uint64_t keys)> copied;    // for the progress
  std::unique_ptr<migration::KeyHolders> holders{};  // of a cluster
  std::uint64_t reads = 0;                           // of any stream
  // Waits until the node has the changes of all servers but this one.
  std::function<void(const std::string& name)> apply_earlier_changes{};
  FollowLease& lease;
};

class FollowedServer {
 public:
  using Ended = std::optional<Failure>;

  FollowedServer(FollowContext& context, migration::RedisServer server);

  // Continues where an earlier run stood, unless `is_fresh`. Then the server may send a copy first.
  Ended start(bool is_fresh);
  // Waits until the copy is here, without loading it.
  Ended await_copy();
  // Loads the copy, if there is one. `is_late`: others were copied before.
  Ended load(bool is_late);
  // Applies the changes that have come, and waits up to `timeout` for the first one.
  Ended apply(std::chrono::milliseconds timeout);
  // Applies the changes that the server has written so far, unless its connection is lost.
  Ended catch_up();
  // A replica of the server was promoted: continues with the stream there.
  void move_to(migration::RedisServer server);
  // Waits until the node has all changes that were read. The next `apply` returns a failure.
  void settle() { (void)applier_.drain(); }
  // Replaces the keys by the values that the server has now. Leaves those that are elsewhere.
  Ended read_moved_keys(std::vector<migration::KeyName>& keys);
  // The server has given all its slots away. Applies the changes that have come, and closes the
  // connection. Only the counts may be asked afterwards.
  Ended retire();
  // Stores the resume point, so that the next run continues there.
  Ended save();
  // Some keys that the server has, and the node has not.
  [[nodiscard]] const migration::LeftOut& missing() const { return missing_; }

  // True if the server has forgotten changes that we missed: `start` it again.
  [[nodiscard]] bool needs_copy() const { return replica_->needs_copy(); }
  // True if `start` has gone on where an earlier run stood.
  [[nodiscard]] bool is_resumed() const { return !replica_->has_copy(); }
  // False while the connection is lost. Nobody knows then which changes are missing.
  [[nodiscard]] bool is_connected() const { return replica_->is_connected(); }
  // Asks the server how far it is. False if it does not answer.
  bool look();
  // From now on `is_done` means that everything is here that the server had at this moment. False
  // if the server does not say how far it is.
  bool set_goal();
  [[nodiscard]] bool is_done() const { return goal_ && applier_.applied() >= *goal_; }
  [[nodiscard]] std::uint64_t bytes_behind() const;
  // True if everything is here that the server had when we asked the time before.
  [[nodiscard]] bool is_caught_up() const {
    return is_connected() && before_ && applier_.applied() >= *before_;
  }
  // True if the goal lies behind the last byte that the server has sent.
  [[nodiscard]] bool waits_for_bytes() const { return !goal_ || replica_->received() < *goal_; }
  [[nodiscard]] std::uint64_t received() const { return replica_->received(); }
  // True if `look` has failed for longer than --retry-for.
  [[nodiscard]] bool is_unresponsive() const;
  // The end of an import that cannot get the latest changes.
  [[nodiscard]] Failure incomplete() const;

  // The address at the start, which stays the name of the server.
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::string address() const { return server_.url.address(); }
  [[nodiscard]] std::string stream() const { return replica_->stream(); }
  [[nodiscard]] std::uint64_t keys() const { return keys_; }
  [[nodiscard]] std::uint64_t changes() const { return applier_.changes(); }
  [[nodiscard]] migration::LeftOut left_out() const;

 private:
  [[nodiscard]] Failure unreachable(const migration::RedisError& error) const;
  [[nodiscard]] Failure stopped() const;
  // The state of the last run; nullopt if this run has to begin with a copy.
  std::expected<std::optional<ResumeState>, Failure> last_resume_state(bool is_fresh);
  Ended load_once(bool is_late);
  Applied load_copy(bool is_late);
  // Passes the parts of the keys that this server holds to `take`.
  migration::RedisResult<migration::RdbSummary> read_copy(bool is_late,
                                                          const migration::TakePart& take);
  Applied intercept(migration::Args& args, std::uint64_t end);
  void take_message(const migration::Args& message);
  Applied publish_messages();
  // A server pauses its writers while FAILOVER or SHUTDOWN waits for its replicas.
  void watch_pauses(migration::RedisConnection& redis);
  // `end`: the offset of the last byte of the event.
  Ended follow_slot_import(const migration::SlotImportEvent& event, std::uint64_t end);
  Ended take_over_slots(const std::string& import, std::uint64_t end);
  // The connection was lost during the copy: asks for another one.
  Ended begin_again();
  SourceRead read_key(std::uint32_t db, const std::string& key);
  using Asked = migration::RedisResult<migration::RedisConnection*>;
  // Opens the connection again if it is broken. The error is a sentence about the server.
  Asked ask(std::unique_ptr<migration::RedisConnection>& redis,
            std::chrono::milliseconds timeout) const;

  FollowContext& context_;
  migration::RedisServer server_;
  std::string name_;
  ChangeApplier applier_;
  MessageRelay messages_{context_.session};
  bool has_skipped_messages_ = false;
  bool is_failing_over_ = false;
  std::unique_ptr<migration::Replica> replica_;
  migration::CommandParser parser_;
  migration::WholeTransactions changes_;
  migration::SlotImports imports_;
  std::uint64_t first_ = 0;  // the offset of the first byte that the parser has got
  std::uint32_t db_ = 0;     // selected there
  std::unique_ptr<migration::RedisConnection> side_;    // for queries
  std::unique_ptr<migration::RedisConnection> reader_;  // for values, which may take long
  std::string side_error_;                              // the last one that was told
  std::optional<std::uint64_t> head_;                   // of the stream, when we asked last
  std::optional<std::uint64_t> before_;                 // the head when we asked the time before
  std::optional<std::chrono::steady_clock::time_point> unresponsive_since_;
  std::uint64_t head_at_start_ = 0;
  std::vector<std::string> streams_at_start_;
  std::optional<std::uint64_t> goal_;
  int lost_copies_ = 0;
  std::uint64_t keys_ = 0;
  KeySample sample_;
  migration::LeftOut missing_;
  migration::LeftOut left_out_;
};

}  // namespace starling::cli
