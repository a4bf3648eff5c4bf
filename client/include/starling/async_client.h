// The Starling client for Asio coroutines. It gives the same guarantees as the client in client.h.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/any_io_executor.hpp>
#include <asio/awaitable.hpp>
#include <starling/batch.h>
#include <starling/escrow.h>
#include <starling/handles.h>
#include <starling/lock.h>
#include <starling/options.h>
#include <starling/status.h>
#include <starling/watch.h>

namespace starling {

class Dispatcher;

// As Watch and Subscription in watch.h. Await one call at a time. The destructor ends an open call
// with ErrorCode::closed.
class AsyncWatch {
 public:
  AsyncWatch(AsyncWatch&&) noexcept = default;
  AsyncWatch& operator=(AsyncWatch&& other) noexcept {
    reader_.swap(other.reader_);
    return *this;
  }
  ~AsyncWatch();

  asio::awaitable<Result<std::vector<KeyChange>>> next(std::chrono::milliseconds timeout);
  asio::awaitable<Result<std::vector<KeyChange>>> next(std::chrono::milliseconds timeout,
                                                       std::stop_token stop);
  [[nodiscard]] std::string cursor() const;
  [[nodiscard]] bool is_caught_up() const;
  asio::awaitable<Result<RedisReplies>> run(std::vector<RedisCommand> commands);

 private:
  friend class AsyncClient;
  explicit AsyncWatch(std::shared_ptr<FeedReader> reader) : reader_(std::move(reader)) {}

  std::shared_ptr<FeedReader> reader_;
};

class AsyncSubscription {
 public:
  AsyncSubscription(AsyncSubscription&&) noexcept = default;
  AsyncSubscription& operator=(AsyncSubscription&& other) noexcept {
    subscriber_.swap(other.subscriber_);
    return *this;
  }
  ~AsyncSubscription();

  asio::awaitable<Result<std::vector<ChannelMessage>>> next(std::chrono::milliseconds timeout);
  asio::awaitable<Result<std::vector<ChannelMessage>>> next(std::chrono::milliseconds timeout,
                                                            std::stop_token stop);

 private:
  friend class AsyncClient;
  explicit AsyncSubscription(std::shared_ptr<Subscriber> subscriber)
      : subscriber_(std::move(subscriber)) {}
  static asio::awaitable<Result<AsyncSubscription>> begin(AsyncSubscription self);

  std::shared_ptr<Subscriber> subscriber_;
};

// As Lock in lock.h. The destructor begins to release the lock, and does not wait for that.
class AsyncLock : public BasicLock {
 public:
  AsyncLock(AsyncLock&&) noexcept = default;
  AsyncLock& operator=(AsyncLock&& other) noexcept {
    AsyncLock replaced(std::move(other));  // its destructor releases the old lock
    lease_.swap(replaced.lease_);
    return *this;
  }
  ~AsyncLock();

  asio::awaitable<Result<bool>> release();

 private:
  friend class AsyncClient;
  explicit AsyncLock(std::shared_ptr<Lease> lease) : BasicLock(std::move(lease)) {}
  static asio::awaitable<Result<AsyncLock>> acquire(std::weak_ptr<Dispatcher> dispatcher,
                                                    std::string key, LockOptions options);
};

// The client runs on the given executor, on a strand of its own. An awaited call resumes on the
// executor of the awaiting coroutine. A call ends at its deadline at the latest; CallOptions::stop
// ends it earlier, but Asio's cancellation does not.
//
//   starling::AsyncClient client(co_await asio::this_coro::executor, {});
//   const auto hits = co_await client.counter("hits").add(1);   // Result<std::int64_t>
class AsyncClient : public Verbs<AsyncClient> {
 public:
  AsyncClient(const asio::any_io_executor& executor, Options options);
  ~AsyncClient();  // unfinished calls fail with ErrorCode::closed
  AsyncClient(const AsyncClient&) = delete;
  AsyncClient& operator=(const AsyncClient&) = delete;

  template <typename T>
  asio::awaitable<Result<Answer<T>>> call(Command command, CallOptions options = {}) {
    std::vector<Command> commands;
    commands.push_back(std::move(command));
    return decoded<T>(execute(std::move(commands), std::move(options)));
  }

  asio::awaitable<Result<BatchReply>> run(const Batch& batch, CallOptions options = {});
  asio::awaitable<Result<Reply>> execute(std::vector<Command> commands, CallOptions options = {});

  asio::awaitable<Result<AsyncLock>> lock(std::string key, LockOptions options);
  [[nodiscard]] EscrowHandle<AsyncClient> escrow(std::string key, std::uint8_t db = 0) {
    return {*this, std::move(key), db};
  }

  [[nodiscard]] AsyncWatch watch(WatchOptions options);
  asio::awaitable<Result<std::int64_t>> publish(std::string channel, std::string text);
  asio::awaitable<Result<AsyncSubscription>> subscribe(ChannelSet channels);
  asio::awaitable<Result<std::int64_t>> wait_for_replicas(std::size_t replicas,
                                                          std::chrono::milliseconds timeout);

  [[nodiscard]] std::string token() const;
  Result<void> join_token(std::string_view token);
  void reset_session();
  [[nodiscard]] std::string connected_to() const;

  // The endpoints with their circuit breakers, and the number of retries.
  [[nodiscard]] ClientStatus status() const;

 private:
  friend EscrowHandle<AsyncClient>;
  asio::awaitable<Result<bool>> take_from_escrow(std::string key, std::uint8_t db,
                                                 std::int64_t amount);

  template <typename T>
  static asio::awaitable<Result<Answer<T>>> decoded(asio::awaitable<Result<Reply>> pending) {
    auto reply = co_await std::move(pending);
    if (!reply) {
      co_return std::unexpected(std::move(reply.error()));
    }
    co_return Decoder<T>::decode_value(std::move(reply->values.front()));
  }

  std::shared_ptr<Dispatcher> dispatcher_;
};

}  // namespace starling
