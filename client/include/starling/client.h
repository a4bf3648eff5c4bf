// The blocking Starling client. async_client.h has the client for coroutines.
//
//   starling::Client client("127.0.0.1:7001");
//   client.string("greeting").set("hello");                  // Result<void>
//   auto hits = client.counter("hits").add(1);               // Result<std::int64_t>
//   if (!hits) { std::cerr << hits.error().message; }
#pragma once

#include <future>
#include <memory>
#include <string>
#include <string_view>

#include <starling/batch.h>
#include <starling/escrow.h>
#include <starling/handles.h>
#include <starling/lock.h>
#include <starling/options.h>
#include <starling/status.h>
#include <starling/watch.h>

namespace starling {

// A session with a cluster. The client uses one node at a time and fails over to another one. It
// pipelines the calls of all threads, and the calls of start(), on one connection. With shards,
// this holds for each shard. Guarantees:
//   - A call sees all earlier writes and reads of this client, on every node. Each request carries
//     a session token for that, unless Options::session is false.
//   - A node applies a write once, even if the client sends it again.
// The client connects at the first call. Every function may be called from any thread.
class Client : public Verbs<Client> {
 public:
  explicit Client(Options options);
  // A template, so that a braced list of options selects the constructor above.
  template <int = 0>
  explicit Client(std::string endpoint) : Client(with_endpoint(std::move(endpoint))) {}
  ~Client();  // unfinished calls fail with ErrorCode::closed
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  template <typename T>
  Result<Answer<T>> call(Command command, const CallOptions& options = {}) {
    auto reply = execute({std::move(command)}, options);
    if (!reply) {
      return std::unexpected(std::move(reply.error()));
    }
    return Decoder<T>::decode_value(std::move(reply->values.front()));
  }

  Result<BatchReply> run(const Batch& batch, const CallOptions& options = {});
  // Sends the commands and returns at once. The future gets the reply.
  std::future<Result<Reply>> start(std::vector<Command> commands, const CallOptions& options = {});
  Result<Reply> execute(std::vector<Command> commands, const CallOptions& options = {});

  // Takes the lock with this strong key; see lock.h.
  Result<Lock> lock(std::string key, LockOptions options);
  // A stock that is never oversold; see escrow.h.
  [[nodiscard]] EscrowHandle<Client> escrow(std::string key, std::uint8_t db = 0) {
    return {*this, std::move(key), db};
  }

  // Follows the keys of a prefix; see watch.h.
  [[nodiscard]] Watch watch(WatchOptions options);
  // Returns the number of subscribers. A message is sent once: see Error::maybe_applied.
  Result<std::int64_t> publish(std::string channel, std::string text);
  // Returns when the node has confirmed the subscriptions.
  Result<Subscription> subscribe(ChannelSet channels);
  // Waits until so many other members have all writes of this session, and returns how many have
  // them. After `timeout` that may be fewer. With shards it is the least number, and the timeout is
  // for each shard. `publish` waits behind this call.
  Result<std::int64_t> wait_for_replicas(std::size_t replicas, std::chrono::milliseconds timeout);

  // The session token: opaque bytes that say which writes this session has seen. A client that
  // gets the token (by Options::token or join_token) sees at least the same writes.
  [[nodiscard]] std::string token() const;
  Result<void> join_token(std::string_view token);
  // Begins a new session, which any node can serve. It may miss what the old one has seen.
  void reset_session();

  // The node that sent the latest answer. Empty before the first answer.
  [[nodiscard]] std::string connected_to() const;

  // The endpoints with their circuit breakers, and the number of retries.
  [[nodiscard]] ClientStatus status() const;

 private:
  friend EscrowHandle<Client>;
  Result<bool> take_from_escrow(std::string key, std::uint8_t db, std::int64_t amount);
  static Options with_endpoint(std::string endpoint);

  std::unique_ptr<ClientThread> thread_;
};

}  // namespace starling
