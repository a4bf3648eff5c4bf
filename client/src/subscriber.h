// The subscriptions of one connection, behind Subscription and AsyncSubscription.
#pragma once

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "client/src/pipelines.h"

namespace starling {

// The node keeps messages until an empty pipeline fetches them.
// Strand: that of the dispatcher.
class Subscriber {
 public:
  Subscriber(std::shared_ptr<Dispatcher> dispatcher, ChannelSet channels)
      : pipelines_(std::move(dispatcher)), channels_(std::move(channels)) {}

  [[nodiscard]] Dispatcher& dispatcher() const { return pipelines_.dispatcher(); }
  asio::awaitable<Result<void>> subscribe();
  asio::awaitable<Result<std::vector<ChannelMessage>>> next(std::chrono::milliseconds timeout,
                                                            std::stop_token stop);

 private:
  // Fetches messages, or subscribes if the connection has no subscriptions.
  [[nodiscard]] Pipelines::Answer send_request();
  [[nodiscard]] Result<void> keep_messages(Result<RedisReplies> replies);

  Pipelines pipelines_;
  ChannelSet channels_;
  bool is_subscribed_ = false;
  Pipelines::Answer poll_;
  std::vector<ChannelMessage> messages_;
};

}  // namespace starling
