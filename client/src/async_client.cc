#include <utility>

#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/co_spawn.hpp>
#include <asio/post.hpp>
#include <asio/prefer.hpp>
#include <asio/use_awaitable.hpp>
#include <starling/async_client.h>

#include "client/src/dispatcher.h"
#include "client/src/escrow_sale.h"
#include "client/src/lease.h"
#include "client/src/pipelines.h"

namespace starling {
namespace {

// The pointer to the dispatcher is weak to avoid a cycle: its engine owns the handler, and the
// handler owns this coroutine. A context may be destroyed before either has ended.
asio::awaitable<Result<Reply>> execute_on(std::weak_ptr<Dispatcher> dispatcher,
                                          std::vector<Command> commands, CallOptions options) {
  asio::use_awaitable_t<> token;
  co_return co_await asio::async_initiate<asio::use_awaitable_t<>, void(Result<Reply>)>(
      [](auto handler, const std::weak_ptr<Dispatcher>& on, std::vector<Command> todo,
         const CallOptions& how) {
        // Keep the caller's io_context running until the answer arrives.
        auto executor = asio::prefer(asio::get_associated_executor(handler),
                                     asio::execution::outstanding_work.tracked);
        const auto alive = on.lock();
        if (!alive) {
          asio::post(executor, [handler = std::move(handler)]() mutable {
            std::move(handler)(
                std::unexpected(Error{ErrorCode::closed, "the client was destroyed"}));
          });
          return;
        }
        alive->submit(std::move(todo), how,
                      [handler = std::move(handler), executor](Result<Reply> result) mutable {
                        // Not inline: the caller may destroy the client, whose engine is in a loop.
                        asio::post(executor, [handler = std::move(handler),
                                              result = std::move(result)]() mutable {
                          std::move(handler)(std::move(result));
                        });
                      });
      },
      token, std::move(dispatcher), std::move(commands), options);
}

asio::awaitable<Result<BatchReply>> run_on(std::weak_ptr<Dispatcher> dispatcher,
                                           std::vector<Command> commands, CallOptions options) {
  auto reply = co_await execute_on(std::move(dispatcher), std::move(commands), options);
  if (!reply) {
    co_return std::unexpected(std::move(reply.error()));
  }
  co_return BatchReply(std::move(*reply));
}

// Runs the coroutine `work` on the strand of the dispatcher.
template <typename T, typename... Args>
asio::awaitable<Result<T>> spawn_on(std::weak_ptr<Dispatcher> dispatcher,
                                    asio::awaitable<Result<T>> (*work)(std::shared_ptr<Dispatcher>,
                                                                       Args...),
                                    Args... args) {
  auto alive = dispatcher.lock();
  if (!alive) {
    co_return std::unexpected(closed_error());
  }
  const Engine::Strand strand = alive->strand();
  auto spawned =
      asio::co_spawn(strand, work(std::move(alive), std::move(args)...), asio::use_awaitable);
  co_return co_await std::move(spawned);
}

asio::awaitable<Result<bool>> release_lease(std::shared_ptr<Lease> lease) {
  if (!lease || !lease->end()) {
    co_return false;
  }
  std::vector<Command> commands(1, lease->release_command());
  const CallOptions options = lease->release_options();
  const auto reply = co_await execute_on(lease->dispatcher(), std::move(commands), options);
  if (!reply) {
    co_return std::unexpected(reply.error());
  }
  co_return Decoder<FromRedis<bool>>::decode_value(reply->values.front());
}

}  // namespace

asio::awaitable<Result<AsyncLock>> AsyncLock::acquire(std::weak_ptr<Dispatcher> dispatcher,
                                                      std::string key, LockOptions options) {
  auto alive = dispatcher.lock();
  if (!alive) {
    co_return std::unexpected(closed_error());
  }
  const Engine::Strand strand = alive->strand();
  auto spawned =
      asio::co_spawn(strand, Lease::acquire(std::move(alive), std::move(key), std::move(options)),
                     asio::use_awaitable);
  auto lease = co_await std::move(spawned);
  if (!lease) {
    co_return std::unexpected(std::move(lease.error()));
  }
  co_return AsyncLock(std::move(*lease));
}

AsyncLock::~AsyncLock() {
  if (lease_ && lease_->end()) {
    lease_->release_without_waiting();
  }
}

asio::awaitable<Result<bool>> AsyncLock::release() { return release_lease(lease_); }

AsyncClient::AsyncClient(const asio::any_io_executor& executor, Options options)
    : dispatcher_(Dispatcher::start(executor, std::move(options))) {}

AsyncClient::~AsyncClient() { dispatcher_->close(); }

asio::awaitable<Result<Reply>> AsyncClient::execute(std::vector<Command> commands,
                                                    CallOptions options) {
  return execute_on(dispatcher_, std::move(commands), std::move(options));
}

asio::awaitable<Result<BatchReply>> AsyncClient::run(const Batch& batch, CallOptions options) {
  return run_on(dispatcher_, batch.commands(), std::move(options));
}

asio::awaitable<Result<std::int64_t>> AsyncClient::publish(std::string channel, std::string text) {
  return call<FromRedis<std::int64_t>>(
      pipeline_of({{"PUBLISH", std::move(channel), std::move(text)}}), {.retry_elsewhere = false});
}

asio::awaitable<Result<std::int64_t>> AsyncClient::wait_for_replicas(
    std::size_t replicas, std::chrono::milliseconds timeout) {
  return spawn_on(dispatcher_, count_replicas, replicas, timeout);
}

asio::awaitable<Result<bool>> AsyncClient::take_from_escrow(std::string key, std::uint8_t db,
                                                            std::int64_t amount) {
  return spawn_on(dispatcher_, sell_from_escrow, std::move(key), db, amount);
}

asio::awaitable<Result<AsyncLock>> AsyncClient::lock(std::string key, LockOptions options) {
  return AsyncLock::acquire(dispatcher_, std::move(key), std::move(options));
}

std::string AsyncClient::token() const { return dispatcher_->token(); }

Result<void> AsyncClient::join_token(std::string_view token) {
  return dispatcher_->join_token(token);
}

void AsyncClient::reset_session() { dispatcher_->reset_session(); }

std::string AsyncClient::connected_to() const { return dispatcher_->connected_to(); }

ClientStatus AsyncClient::status() const { return dispatcher_->status(); }

}  // namespace starling
