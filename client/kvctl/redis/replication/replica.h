// Follows a Redis as one of its replicas: a full copy, and then every change.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "client/kvctl/redis/redis_connection.h"
#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/replication/spool.h"

namespace starling::migration {

// A place in the stream of changes of a server. Servers that were promoted continue with the
// stream.
struct StreamPosition {
  std::string stream;        // the replication id; empty: a full copy is needed
  std::uint64_t offset = 0;  // of the first change that is not applied yet
};

// A thread receives into temporary files, so the server never waits for the consumer. If the
// connection is lost, the thread asks for the rest of the stream. If the server does not have it
// any more, the replica ends with `needs_copy`.
class Replica {
 public:
  struct Options {
    std::chrono::milliseconds retry_for{60'000};
    std::chrono::milliseconds timeout{60'000};  // a connection that is silent so long is lost
  };
  // Returns once the server has accepted. `from` may be empty.
  [[nodiscard]] static RedisResult<std::unique_ptr<Replica>> start(RedisServer server,
                                                                   const StreamPosition& from,
                                                                   Options options);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // True if the server sends a dump first.
  [[nodiscard]] bool has_copy() const { return has_copy_; }
  Spool& copy() { return copy_; }
  Spool& changes() { return changes_; }
  [[nodiscard]] StreamPosition begin() const { return begin_; }  // of `changes`
  [[nodiscard]] std::string stream();  // its id now, which changes when the server is promoted

  // From now on lost connections are made anew to this server, which continues with the stream.
  void move_to(RedisServer server);

  // Tells the server how much is applied, so that WAIT there knows what is safe here.
  void applied(std::uint64_t offset) { applied_ = offset; }
  // While the server shuts down, it waits for the acknowledgement of its last byte.
  void set_shutting_down(bool is_so) { is_shutting_down_ = is_so; }
  [[nodiscard]] std::uint64_t received() const { return received_; }
  // False from the moment that the connection is lost until the server continues with the stream.
  [[nodiscard]] bool is_connected() const { return is_connected_; }
  // Sentences about lost connections since the last call.
  [[nodiscard]] std::vector<std::string> take_news();
  // Why there is no connection, or why the replica has given up. `needs_copy`: a new one with an
  // empty position works.
  [[nodiscard]] RedisError error();
  [[nodiscard]] bool needs_copy() const { return needs_copy_; }
  // True if the connection was lost before the copy was complete.
  [[nodiscard]] bool has_lost_copy() const { return has_lost_copy_; }

 private:
  Replica(RedisServer server, Options options) : options_(options), server_(std::move(server)) {}

  struct Answer {  // to PSYNC
    bool sends_copy = false;
    StreamPosition begin;
  };
  [[nodiscard]] RedisServer server();
  RedisResult<Answer> greet(const StreamPosition& from, std::chrono::milliseconds timeout);
  RedisResult<std::string> line();
  RedisResult<void> receive();
  RedisResult<void> fetch();  // and acknowledges
  void run();
  RedisResult<void> receive_copy();
  RedisResult<void> receive_changes();
  RedisResult<void> connect_again(const RedisError& problem);
  void acknowledge();
  void notify(std::string news);
  void set_error(RedisError error);

  Options options_;
  std::optional<RedisConnection> redis_;
  std::string bytes_;  // received and not sorted yet
  bool has_copy_ = false;
  StreamPosition begin_;
  Spool copy_;
  Spool changes_;
  std::chrono::steady_clock::time_point acknowledged_{};
  std::chrono::steady_clock::time_point heard_{};
  std::atomic<bool> is_shutting_down_{false};
  std::atomic<std::uint64_t> applied_{0};
  std::atomic<std::uint64_t> received_{0};
  std::atomic<bool> stop_{false};
  std::atomic<bool> needs_copy_{false};
  std::atomic<bool> has_lost_copy_{false};
  std::atomic<bool> is_connected_{true};
  std::mutex mutex_;  // of what follows
  RedisServer server_;
  std::string stream_;
  RedisError error_;
  std::vector<std::string> news_;
  std::thread thread_;
};

// A value as DUMP gives it.
struct DumpedValue {
  std::uint64_t offset = 0;  // the value has the effect of all changes of the stream up to here
  std::optional<std::string> dump{};  // nullopt: the key does not exist
  std::int64_t left_ms = -1;          // until the key expires; negative: it stays
};
// nullopt: the key is at another master of the cluster.
[[nodiscard]] RedisResult<std::optional<DumpedValue>> ask_value(RedisConnection& redis,
                                                                std::uint32_t db,
                                                                const std::string& key);

// The id of the server's stream, and the offset up to which it is written. Servers before Redis 4
// have no id.
[[nodiscard]] RedisResult<StreamPosition> ask_head(RedisConnection& redis);
// The ids with which a replica may continue at the server: that of its stream, and the one that the
// stream had before a promotion or a restart. They are empty if the server has no stream.
[[nodiscard]] RedisResult<std::vector<std::string>> ask_streams(RedisConnection& redis);
// Notes it if the server is a replica whose link to its master is down.
void note_lost_master(RedisConnection& redis, LeftOut& left_out);

}  // namespace starling::migration
