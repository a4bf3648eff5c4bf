#include "client/src/subscriber.h"

namespace starling {

asio::awaitable<Result<void>> Subscriber::subscribe() {
  std::vector<RedisCommand> commands;
  for (const std::string& name : channels_.names) {
    commands.push_back({"SUBSCRIBE", name});
  }
  for (const std::string& pattern : channels_.patterns) {
    commands.push_back({"PSUBSCRIBE", pattern});
  }
  if (commands.empty()) {
    co_return std::unexpected(Error{ErrorCode::bad_request, "name a channel or a pattern"});
  }
  const auto answer = pipelines_.send(pipeline_of(commands), waiting_call(dispatcher(), {}));
  auto replies = co_await pipelines_.take(answer);
  co_return keep_messages(std::move(replies));
}

asio::awaitable<Result<std::vector<ChannelMessage>>> Subscriber::next(
    std::chrono::milliseconds timeout) {
  constexpr std::chrono::seconds longest_poll{2};  // the node ends it
  const auto until = Pipelines::after(timeout);
  Result<void> state;
  if (!is_subscribed_) {
    state = co_await subscribe();
  }
  while (state && messages_.empty()) {
    if (!poll_) {
      CallOptions options = waiting_call(dispatcher(), longest_poll);
      options.retry_elsewhere = false;
      poll_ = pipelines_.send(pipeline_of({}), options);
    }
    if (poll_->has_value()) {
      state = keep_messages(std::move(**std::exchange(poll_, nullptr)));
    } else if (Pipelines::Clock::now() < until) {
      co_await pipelines_.wait(until);
    } else {
      break;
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
