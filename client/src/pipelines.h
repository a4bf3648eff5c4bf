// Redis commands that wait, publish or subscribe. The node runs them in a Redis session of the
// connection ("pipeline" in docs/internals/client-protocol.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <asio/awaitable.hpp>
#include <starling/watch.h>

#include "client/src/dispatcher.h"
#include "client/src/wakeup.h"

namespace starling {

inline constexpr std::string_view select_reply = "+OK\r\n";

// `key` chooses the shard; empty: that of Options::endpoints. With a `db` other than 0, the first
// reply is that of SELECT, and it may be the only one if it is an error. All pipelines of a
// dispatcher must have the same `db`.
[[nodiscard]] Command pipeline_of(const std::vector<RedisCommand>& commands, std::string key = {},
                                  std::uint8_t db = 0);
// The first of these RESP replies, if it is an error.
[[nodiscard]] std::optional<Error> leading_error(std::string_view replies);
// The prefix and the smallest number that gives this slot. A hash tag in the prefix must have it.
[[nodiscard]] std::string key_in_slot(shard::Slot slot, const std::string& prefix = {});
// Options::reply_margin, but no more than the time of an ordinary call.
[[nodiscard]] std::chrono::milliseconds reply_margin(const Dispatcher& dispatcher);
// Sends WAIT to each shard whose writes the session has seen, and returns the lowest count. Only on
// the strand of the dispatcher.
asio::awaitable<Result<std::int64_t>> count_replicas(std::shared_ptr<Dispatcher> dispatcher,
                                                     std::size_t replicas,
                                                     std::chrono::milliseconds timeout);
[[nodiscard]] CallOptions waiting_call(const Dispatcher& dispatcher,
                                       std::chrono::milliseconds timeout);
[[nodiscard]] Result<RedisReplies> parse_redis_replies(const Value& value);

// Sends pipelines, and lets one coroutine wait for any of their answers.
// Strand: that of the dispatcher.
class Pipelines {
 public:
  using Clock = std::chrono::steady_clock;
  // Empty until the call has ended. Drop the pointer to ignore the answer.
  using Answer = std::shared_ptr<std::optional<Result<RedisReplies>>>;

  explicit Pipelines(std::shared_ptr<Dispatcher> dispatcher)
      : dispatcher_(std::move(dispatcher)), wakeup_(dispatcher_->strand()) {}

  [[nodiscard]] Dispatcher& dispatcher() const { return *dispatcher_; }
  [[nodiscard]] Answer send(Command pipeline, const CallOptions& options);
  // Until the next answer, or this time.
  asio::awaitable<void> wait(Clock::time_point until) { return wakeup_.wait(until); }
  [[nodiscard]] const Wakeup& wakeup() const { return wakeup_; }
  asio::awaitable<Result<RedisReplies>> take(Answer answer);

  [[nodiscard]] static Clock::time_point after(std::chrono::milliseconds timeout);

 private:
  std::shared_ptr<Dispatcher> dispatcher_;
  Wakeup wakeup_;
};

}  // namespace starling
