// Client-side caching (CLIENT TRACKING): tells clients which of the values that they keep are old.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "server/resp/protocol/reply_writer.h"

namespace starling::resp {

struct Call;
class Server;
class Session;

// How a connection is tracked. Options have Redis's names.
struct Tracking {
  using Prefixes = std::set<std::string, std::less<>>;
  bool bcast = false;  // hears of all changes of keys with `prefixes`, whatever it has read
  bool optin = false;
  bool optout = false;
  bool noloop = false;
  bool caching = false;        // CLIENT CACHING; holds for the next command or transaction
  std::uint64_t redirect = 0;  // the connection that gets the messages; 0: this one
  bool redirect_broken = false;
  bool has_read = false;  // the running request has read a key that is tracked
  Prefixes prefixes;
};

// A node tells its clients about every change of a key that they have read here, whoever made the
// change: a client, another node or an expiry. The message follows the reply with the old value.
// Clients that are slow to read their messages are disconnected, so that they drop their copies.
// Runs on: main thread.
class ClientTracking {
 public:
  // The limit for the names that wait for the end of the tick in BCAST mode. Beyond it, clients are
  // told to drop everything.
  static constexpr std::size_t max_batch_bytes = 16u << 20;
  static constexpr std::size_t max_prefixes = 1024;  // of one connection

  explicit ClientTracking(Server& server) : server_(server) {}

  // -- called by commands and sessions --
  // If the session is tracked already, its prefixes are kept and those of `how` are added.
  void start(Session& session, Tracking how);
  void stop(Session& session);
  // True if any client is tracked.
  [[nodiscard]] bool any() const { return clients_ > 0; }
  // True if the keys that the current request of the session reads must be remembered.
  [[nodiscard]] static bool wants_reads(const Session& session);
  // Called before a command of a tracked session reads.
  void remember(const Session& session, const Call& call, bool is_forwarded = false);
  // Sends the changes since the last call. `writer` is the session that made them; 0: another one.
  void notify_changes(std::uint64_t writer) {
    if (any()) {
      take_changes(writer);
    }
  }
  // Called after each tick, before the sessions are flushed.
  void end_tick();

  void set_max_keys(std::size_t max);  // 0: no limit but that of memory
  [[nodiscard]] std::size_t max_keys() const { return max_keys_; }
  [[nodiscard]] std::size_t clients() const { return clients_; }
  [[nodiscard]] std::size_t prefixes() const { return prefixes_.size(); }

 private:
  struct Prefix {
    std::map<std::uint64_t, Session*> followers;
    std::map<std::string, std::uint64_t, std::less<>> changed;  // keys, with their last writers
  };
  using Keys = std::span<const std::string_view>;

  void set_limits();
  void take_changes(std::uint64_t writer);
  void follow(Session& session, std::string_view prefix);
  void batch(std::string_view key, std::uint64_t writer);
  void invalidate_batches();
  void invalidate_all();
  // No keys: all of them.
  void notify(Session& session, Keys keys);

  Server& server_;
  std::size_t clients_ = 0;
  std::size_t max_keys_ = 1'000'000;
  std::map<std::string, Prefix, std::less<>> prefixes_;
  std::map<std::size_t, std::size_t> lengths_;  // of prefixes, and how many have each
  std::size_t batch_bytes_ = 0;
};

}  // namespace starling::resp
