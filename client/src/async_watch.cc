// A watch and a subscription for coroutines.
#include <utility>

#include <asio/co_spawn.hpp>
#include <asio/use_awaitable.hpp>
#include <starling/async_client.h>

#include "client/src/feed_reader.h"
#include "client/src/subscriber.h"

namespace starling {
namespace {

// The frame keeps `owner` alive, even if the program destroys its watch meanwhile.
template <typename Owner, typename T>
asio::awaitable<T> run_on_strand(std::shared_ptr<Owner> owner, asio::awaitable<T> work) {
  auto spawned = asio::co_spawn(owner->dispatcher().strand(), std::move(work), asio::use_awaitable);
  T result = co_await std::move(spawned);
  co_return result;
}

}  // namespace

AsyncWatch AsyncClient::watch(WatchOptions options) {
  return AsyncWatch(std::make_shared<FeedReader>(
      dispatcher_->sibling(dispatcher_->strand().get_inner_executor()), std::move(options)));
}

AsyncWatch::~AsyncWatch() {
  if (reader_) {
    reader_->dispatcher().close();
  }
}

asio::awaitable<Result<std::vector<KeyChange>>> AsyncWatch::next(
    std::chrono::milliseconds timeout) {
  return next(timeout, {});
}

asio::awaitable<Result<std::vector<KeyChange>>> AsyncWatch::next(std::chrono::milliseconds timeout,
                                                                 std::stop_token stop) {
  return run_on_strand(reader_, reader_->next(timeout, std::move(stop)));
}

asio::awaitable<Result<RedisReplies>> AsyncWatch::run(std::vector<RedisCommand> commands) {
  return run_on_strand(reader_, reader_->run(std::move(commands), {}));
}

std::string AsyncWatch::cursor() const { return reader_->cursor(); }

bool AsyncWatch::is_caught_up() const { return reader_->is_caught_up(); }

asio::awaitable<Result<AsyncSubscription>> AsyncClient::subscribe(ChannelSet channels) {
  return AsyncSubscription::begin(AsyncSubscription(std::make_shared<Subscriber>(
      dispatcher_->sibling(dispatcher_->strand().get_inner_executor()), std::move(channels))));
}

asio::awaitable<Result<AsyncSubscription>> AsyncSubscription::begin(AsyncSubscription self) {
  const auto done = co_await run_on_strand(self.subscriber_, self.subscriber_->subscribe());
  if (!done) {
    co_return std::unexpected(done.error());
  }
  co_return std::move(self);
}

AsyncSubscription::~AsyncSubscription() {
  if (subscriber_) {
    subscriber_->dispatcher().close();
  }
}

asio::awaitable<Result<std::vector<ChannelMessage>>> AsyncSubscription::next(
    std::chrono::milliseconds timeout) {
  return next(timeout, {});
}

asio::awaitable<Result<std::vector<ChannelMessage>>> AsyncSubscription::next(
    std::chrono::milliseconds timeout, std::stop_token stop) {
  return run_on_strand(subscriber_, subscriber_->next(timeout, std::move(stop)));
}

}  // namespace starling
