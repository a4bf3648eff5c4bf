// The Starling client for Asio coroutines. It gives the same guarantees as the client in client.h.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/any_io_executor.hpp>
#include <asio/awaitable.hpp>
#include <starling/batch.h>
#include <starling/handles.h>
#include <starling/options.h>
#include <starling/status.h>

namespace starling {

class Dispatcher;

// The client runs on the given executor, on a strand of its own. An awaited call resumes on the
// executor of the awaiting coroutine. A call ends at its deadline at the latest; Asio's
// cancellation does not end it earlier.
//
//   starling::AsyncClient client(co_await asio::this_coro::executor, {});
//   const auto hits = co_await client.counter("hits").add(1);   // Result<std::int64_t>
//
// In a coroutine g++ 12 miscompiles `if (co_await client.counter("k").add(1))`, so name the result
// before you test it. It also refuses a braced list beside co_await: write add("a", "b") instead of
// add({"a", "b"}).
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

  [[nodiscard]] std::string token() const;
  Result<void> join_token(std::string_view token);
  [[nodiscard]] std::string connected_to() const;

  // The endpoints with their circuit breakers, and the number of retries.
  [[nodiscard]] ClientStatus status() const;

 private:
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
