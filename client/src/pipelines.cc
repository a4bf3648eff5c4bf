#include "client/src/pipelines.h"

#include <algorithm>
#include <utility>

namespace starling {
namespace {

// Longer times overflow the clock.
std::chrono::milliseconds bounded_wait(std::chrono::milliseconds time) {
  return std::clamp<std::chrono::milliseconds>(time, {}, std::chrono::days(365));
}

}  // namespace

Command pipeline_of(const std::vector<RedisCommand>& commands, std::string key) {
  std::string bytes;
  for (const RedisCommand& words : commands) {
    bytes.append("*").append(std::to_string(words.size())).append("\r\n");
    for (const std::string& word : words) {
      bytes.append("$").append(std::to_string(word.size())).append("\r\n");
      bytes.append(word).append("\r\n");
    }
  }
  return {CommandCode::pipeline, 0, std::move(key), {std::move(bytes)}, std::ssize(commands)};
}

std::string key_in_slot(shard::Slot slot, const std::string& prefix) {
  for (unsigned number = 0;; ++number) {
    if (std::string key = prefix + std::to_string(number); resp::key_slot(key) == slot) {
      return key;
    }
  }
}

std::chrono::milliseconds reply_margin(const Dispatcher& dispatcher) {
  return std::min(dispatcher.options().reply_margin, dispatcher.options().deadline);
}

std::vector<Command> replica_waits(const Dispatcher& dispatcher, std::size_t replicas,
                                   std::chrono::milliseconds timeout) {
  const auto ms = std::max<std::int64_t>(bounded_wait(timeout).count(), 1);  // 0 would be for ever
  const RedisCommand wait{"WAIT", std::to_string(replicas), std::to_string(ms)};
  std::vector<Command> commands{pipeline_of({wait})};
  for (const shard::Slot slot : dispatcher.used_slots()) {
    commands.push_back(pipeline_of({wait}, key_in_slot(slot)));
  }
  return commands;
}

CallOptions waiting_call(const Dispatcher& dispatcher, std::chrono::milliseconds timeout) {
  return {.deadline = dispatcher.options().deadline + bounded_wait(timeout),
          .retry_elsewhere = true};
}

CallOptions replica_wait_call(const Dispatcher& dispatcher, std::chrono::milliseconds timeout) {
  return {.deadline = bounded_wait(timeout) + reply_margin(dispatcher),
          .retry_elsewhere = true,
          .session = true};  // the token names the writes
}

Pipelines::Clock::time_point Pipelines::after(std::chrono::milliseconds timeout) {
  return Clock::now() + bounded_wait(timeout);
}

Pipelines::Answer Pipelines::send(Command pipeline, const CallOptions& options) {
  auto answer = std::make_shared<Answer::element_type>();
  std::vector<Command> commands;
  commands.push_back(std::move(pipeline));
  dispatcher_->submit(std::move(commands), options,
                      [answer, wakeup = wakeup_](Result<Reply> reply) {
                        *answer = reply ? parse_redis_replies(reply->values.front())
                                        : std::unexpected(std::move(reply.error()));
                        wakeup.notify();
                      });
  return answer;
}

asio::awaitable<Result<RedisReplies>> Pipelines::take(Answer answer) {
  while (!answer->has_value()) {
    co_await wait(Clock::time_point::max());
  }
  co_return std::move(**answer);
}

}  // namespace starling
