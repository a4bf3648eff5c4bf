// Follows the changes of keys, and receives published messages. async_client.h has the same for
// coroutines.
//
//   starling::Watch watch = client.watch({.prefix = "cart:"});
//   for (;;) {
//     const auto changes = watch.next(std::chrono::seconds(1));   // Result<std::vector<KeyChange>>
//     if (changes) { std::cout << changes->size() << " changes\n"; }
//   }
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <starling/redis_reply.h>

namespace starling {

// The present state of something that has changed. Values in between may be left out, and a change
// may come twice.
struct KeyChange {
  enum class Kind : std::uint8_t {
    set,     // the key is a string with `value`
    del,     // the key is gone
    put,     // `element` of a hash, set, sorted set or stream has `value`, or `fields`
    remove,  // `element` is gone
    read,    // the key has `type`: read all of it again, with Watch::run
    reset,   // all keys follow: begin an empty copy
    synced,  // that copy is complete
  };
  Kind kind = Kind::set;
  std::string key{};
  std::string type{};                 // as TYPE answers
  std::string element{};              // a field, a member or the ID of an entry
  std::string value{};                // of a member of a sorted set: its score
  std::vector<std::string> fields{};  // of an entry of a stream: name, value, …
  // Unix ms. Of the key for `set` and `read`, of a hash field for `put`.
  std::optional<std::int64_t> expires_at_ms{};

  // With WatchOptions::names_ttls: a `read` of which only `expires_at_ms` is new.
  [[nodiscard]] bool is_ttl() const { return kind == Kind::read && value == "ttl"; }
  friend bool operator==(const KeyChange&, const KeyChange&) = default;
};
[[nodiscard]] std::string_view name(KeyChange::Kind kind);

struct WatchOptions {
  std::string prefix{};
  std::uint8_t db = 0;
  std::string cursor{};     // Watch::cursor of an earlier watch with the same prefix and database
  bool from_now = false;    // without a cursor: leave out the keys that exist at the first `next`
  bool names_ttls = false;  // see KeyChange::is_ttl; nodes before 0.4.0 ignore it
};

using RedisCommand = std::vector<std::string>;
using RedisReplies = std::vector<Result<RedisReply>>;

class ClientThread;
class FeedReader;
class Subscriber;

// Misses no changed key, whichever nodes it uses. If the cluster no longer knows all changes since
// the cursor, the watch begins again with `reset`. It has connections of its own and shares the
// session of its client, which it may outlive. Use it from one thread at a time.
class Watch {
 public:
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;
  ~Watch();

  // Returns no changes if there are none within `timeout`. After an error, a later call goes on at
  // the same place. ErrorReason::foreign_cursor means that the cursor is of another cluster.
  // A reply that is due may take Options::reply_margin longer; a later one goes to the next call.
  Result<std::vector<KeyChange>> next(std::chrono::milliseconds timeout);
  // A stop request, from any thread, ends the call with ErrorReason::cancelled.
  Result<std::vector<KeyChange>> next(std::chrono::milliseconds timeout, std::stop_token stop);
  // Store it after the changes of `next` have been handled.
  [[nodiscard]] std::string cursor() const;
  // True if the nodes had no further changes at the last `next`.
  [[nodiscard]] bool is_caught_up() const;
  // False until `synced`, also in a watch that continues from the cursor of such a time.
  [[nodiscard]] bool is_synced() const;
  // The changes that each shard may return at once, 1,000 at first. Fewer suit a slow link.
  void set_page_size(std::size_t changes);

  // Runs Redis commands whose first argument is their key, such as {"HGETALL", "cart:1"} or
  // {"MEMORY", "USAGE", "cart:1"}. Unlike other calls, these become a part of the cursor: if a
  // power cut destroys what they have read or written, the watch resets. A command may run twice.
  // Without commands, every shard checks the cursor.
  Result<RedisReplies> run(std::vector<RedisCommand> commands);
  // `transfer_time` is added to the deadline, for many bytes on a slow link.
  Result<RedisReplies> run(std::vector<RedisCommand> commands,
                           std::chrono::milliseconds transfer_time);

 private:
  friend class Client;
  Watch(std::unique_ptr<ClientThread> thread, WatchOptions options);

  std::unique_ptr<ClientThread> thread_;
  std::shared_ptr<FeedReader> reader_;
};

struct ChannelMessage {
  std::string channel;
  std::string text;
  std::string pattern{};  // that has matched; empty for a channel that was named
  friend bool operator==(const ChannelMessage&, const ChannelMessage&) = default;
};

struct ChannelSet {
  std::vector<std::string> names{};
  std::vector<std::string> patterns{};  // as for PSUBSCRIBE
};

// Gets the messages of all connected nodes, at most once. It has a connection of its own, and ends
// with its destructor. Use it from one thread at a time.
class Subscription {
 public:
  Subscription(Subscription&&) noexcept;
  Subscription& operator=(Subscription&&) noexcept;
  ~Subscription();

  // Returns no messages if there are none within `timeout`. An error means that messages may be
  // lost; the next call subscribes again, at any node.
  Result<std::vector<ChannelMessage>> next(std::chrono::milliseconds timeout);
  // A stop request, from any thread, ends the call with ErrorReason::cancelled. No message is lost.
  Result<std::vector<ChannelMessage>> next(std::chrono::milliseconds timeout, std::stop_token stop);

 private:
  friend class Client;
  Subscription(std::unique_ptr<ClientThread> thread, ChannelSet channels);

  std::unique_ptr<ClientThread> thread_;
  std::shared_ptr<Subscriber> subscriber_;
};

}  // namespace starling
