#include "client/src/subscriber.h"

namespace starling {

Pipelines::Answer Subscriber::send_request() {
  if (is_subscribed_) {
    constexpr std::chrono::seconds longest_poll{2};  // the node ends it
    CallOptions options = waiting_call(dispatcher(), longest_poll);
    options.retry_elsewhere = false;
    return pipelines_.send(pipeline_of({}), options);
  }
  std::vector<RedisCommand> commands;
  for (const std::string& name : channels_.names) {
    commands.push_back({"SUBSCRIBE", name});
  }
  for (const std::string& pattern : channels_.patterns) {
    commands.push_back({"PSUBSCRIBE", pattern});
  }
  return pipelines_.send(pipeline_of(commands), waiting_call(dispatcher(), {}));
}

asio::awaitable<Result<void>> Subscriber::subscribe() {
  if (channels_.names.empty() && channels_.patterns.empty()) {
    co_return std::unexpected(Error{ErrorCode::bad_request, "name a channel or a pattern"});
  }
  const auto answer = send_request();
  auto replies = co_await pipelines_.take(answer);
  co_return keep_messages(std::move(replies));
}

asio::awaitable<Result<std::vector<ChannelMessage>>> Subscriber::next(
    std::chrono::milliseconds timeout, std::stop_token stop) {
  const auto until = Pipelines::after(timeout);
  const auto on_stop = pipelines_.wakeup().notify_on(stop);
  Result<void> state;
  while (state && messages_.empty()) {
    if (!poll_) {
      poll_ = send_request();
    }
    const auto latest = is_subscribed_ ? until : until + dispatcher().options().reply_margin;
    if (stop.stop_requested()) {
      state = std::unexpected(cancelled_error());
    } else if (poll_->has_value()) {
      state = keep_messages(std::move(**std::exchange(poll_, nullptr)));
    } else if (Pipelines::Clock::now() < latest) {
      co_await pipelines_.wait(latest);
    } else if (is_subscribed_) {
      break;
    } else {
      state = std::unexpected(
          Error{ErrorCode::timeout, "no node has confirmed the subscriptions in time"});
    }
  }
  if (!state) {
    co_return std::unexpected(std::move(state.error()));
  }
  co_return std::exchange(messages_, {});
}

Result<void> Subscriber::keep_messages(Result<RedisReplies> replies) {
  is_subscribed_ = false;
  if (!replies) {
    return std::unexpected(std::move(replies.error()));
  }
  for (Result<RedisReply>& reply : *replies) {
    if (!reply) {
      return std::unexpected(std::move(reply.error()));
    }
    // Confirmations end with a number, so they do not convert.
    auto words =
        convert_reply<std::vector<std::string>>(std::move(*reply)).value_or(RedisCommand());
    if (words.size() == 3 && words[0] == "message") {
      messages_.push_back({std::move(words[1]), std::move(words[2])});
    } else if (words.size() == 4 && words[0] == "pmessage") {
      messages_.push_back({std::move(words[2]), std::move(words[3]), std::move(words[1])});
    }
  }
  is_subscribed_ = true;
  return {};
}

}  // namespace starling
