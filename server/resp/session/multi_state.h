// The transaction of one client: the commands since MULTI, and the keys of WATCH.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/replica/state_machine/observers/watched_keys.h"
#include "server/resp/server.h"

namespace starling::resp {

struct QueuedCommand {
  const CommandInfo* command;
  std::vector<std::string> args;
};
using QueuedCommands = std::span<const QueuedCommand>;

// True if a rollback of EXEC leaves nothing of this command behind.
[[nodiscard]] bool is_repeatable(const QueuedCommand& queued);

class MultiState {
 public:
  explicit MultiState(Server& server) : server_(server) {}
  MultiState(const MultiState&) = delete;
  MultiState& operator=(const MultiState&) = delete;
  ~MultiState() { unwatch(); }

  // Commands are queued while the transaction is open. Closing it keeps the queue, for EXEC.
  void open() { is_open_ = true; }
  void close() { is_open_ = false; }
  [[nodiscard]] bool is_open() const { return is_open_; }
  // Answers QUEUED, or an error that aborts the transaction.
  void enqueue(const CommandInfo& command, Args args, ReplyWriter& reply);
  [[nodiscard]] QueuedCommands commands() const { return commands_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // After an invalid command, EXEC runs nothing. Has no effect outside of a transaction.
  void abort() { is_aborted_ = is_open_; }
  [[nodiscard]] bool is_aborted() const { return is_aborted_; }
  // Forgets the commands and the watched keys.
  void reset();

  void watch(replica::Transaction& transaction, std::uint8_t db, Args keys);
  void unwatch();
  [[nodiscard]] bool is_watching() const { return !watched_.empty() || has_lost_watches_; }
  // Strong keys are watched by the client's Proxy. One of them is enough to send EXEC there.
  void set_watch_at_leader(ObjectKey key) { at_leader_ = std::move(key); }
  [[nodiscard]] bool is_watching_at_leader() const { return at_leader_.has_value(); }
  // An earlier Proxy has watched keys for this client, so EXEC must fail.
  void lose_watches() { has_lost_watches_ = true; }
  [[nodiscard]] bool watched_key_changed() const;
  // Also true if an earlier request of the same batch has changed it.
  [[nodiscard]] bool watched_key_expired(replica::Transaction& transaction) const;

 private:
  struct WatchedKey {
    ObjectKey key;
    replica::WatchedKeys::Stamp stamp;
    bool existed = false;
    bool was_strong = false;
  };
  void touch_watched(replica::Transaction& transaction) const;
  [[nodiscard]] bool is_strong(const ObjectKey& key) const;
  [[nodiscard]] replica::WatchedKeys& all_watched_keys() const {
    return server_.backend().replica().watched_keys();
  }

  Server& server_;
  bool is_open_ = false;
  bool is_aborted_ = false;
  std::vector<QueuedCommand> commands_;
  std::size_t bytes_ = 0;
  std::vector<WatchedKey> watched_;
  std::optional<ObjectKey> at_leader_;
  bool has_lost_watches_ = false;
};

}  // namespace starling::resp
