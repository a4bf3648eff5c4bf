// Redis commands that wait, publish or subscribe. The node runs them in a Redis session of the
// connection ("pipeline" in docs/internals/client-protocol.md).
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/awaitable.hpp>
#include <starling/watch.h>

#include "client/src/dispatcher.h"
#include "client/src/wakeup.h"

namespace starling {

// `key` chooses the shard; empty: that of Options::endpoints.
[[nodiscard]] Command pipeline_of(const std::vector<RedisCommand>& commands, std::string key = {});
[[nodiscard]] std::string key_in_slot(shard::Slot slot, const std::string& prefix = {});
// Options::reply_margin, but no more than the time of an ordinary call.
[[nodiscard]] std::chrono::milliseconds reply_margin(const Dispatcher& dispatcher);
// WAIT for each shard that the client has used, and the options of such a call.
[[nodiscard]] std::vector<Command> replica_waits(const Dispatcher& dispatcher, std::size_t replicas,
                                                 std::chrono::milliseconds timeout);
[[nodiscard]] CallOptions waiting_call(const Dispatcher& dispatcher,
                                       std::chrono::milliseconds timeout);
[[nodiscard]] CallOptions replica_wait_call(const Dispatcher& dispatcher,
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
