#include "client/src/pipelines.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <starling/handles.h>

namespace starling {
namespace {

// Longer times overflow the clock.
std::chrono::milliseconds bounded_wait(std::chrono::milliseconds time) {
  return std::clamp<std::chrono::milliseconds>(time, {}, std::chrono::days(365));
}

void append_request(std::string& bytes, const RedisCommand& words) {
  bytes.append("*").append(std::to_string(words.size())).append("\r\n");
  for (const std::string& word : words) {
    bytes.append("$").append(std::to_string(word.size())).append("\r\n");
    bytes.append(word).append("\r\n");
  }
}

// Continues the checksum of resp::key_slot.
unsigned extend_crc16(unsigned crc, std::string_view bytes) {
  for (const char byte : bytes) {
    crc = (crc << 8U) ^ resp::crc16_table[((crc >> 8U) ^ static_cast<unsigned char>(byte)) & 0xFFU];
  }
  return crc;
}

// A key for each shard whose writes the session has seen. Without such a shard there is one empty
// key, which stands for Options::endpoints.
Result<std::vector<std::string>> keys_of_session_shards(const SessionTokens& tokens,
                                                        const Result<Reply>& routes_reply) {
  if (!routes_reply) {
    return std::unexpected(routes_reply.error());
  }
  const auto* const bytes = std::get_if<std::string>(&routes_reply->values.front());
  const auto routes = bytes != nullptr ? shard::decode_routes(*bytes) : std::nullopt;
  if (!routes) {
    return std::unexpected(Error{ErrorCode::protocol, "the slot map is malformed"});
  }
  const auto slots = tokens.slots_with_writes(*routes);
  if (!slots) {
    return std::unexpected(Error{ErrorCode::not_ready,
                                 "the session has writes of a shard that the slot map lacks; try "
                                 "again, or call reset_session() if that shard was forgotten"});
  }
  std::vector<std::string> keys(slots->empty() ? 1 : 0);
  for (const shard::Slot slot : *slots) {
    keys.push_back(key_in_slot(slot));
  }
  return keys;
}

}  // namespace

Command pipeline_of(const std::vector<RedisCommand>& commands, std::string key, std::uint8_t db) {
  std::string bytes;
  if (db != 0) {
    append_request(bytes, {"SELECT", std::to_string(db)});
  }
  for (const RedisCommand& words : commands) {
    append_request(bytes, words);
  }
  const auto replies = std::ssize(commands) + (db != 0 ? 1 : 0);
  return {CommandCode::pipeline, db, std::move(key), {std::move(bytes)}, replies};
}

std::string key_in_slot(shard::Slot slot, const std::string& prefix) {
  if (resp::hash_tag(prefix).size() != prefix.size()) {
    return prefix + "0";
  }
  const unsigned crc = extend_crc16(0, prefix);
  for (unsigned number = 0;; ++number) {
    const std::string digits = std::to_string(number);
    if (extend_crc16(crc, digits) % resp::slot_count_of_cluster == slot) {
      return prefix + digits;
    }
  }
}

std::chrono::milliseconds reply_margin(const Dispatcher& dispatcher) {
  return std::min(dispatcher.options().reply_margin, dispatcher.options().deadline);
}

asio::awaitable<Result<std::int64_t>> count_replicas(std::shared_ptr<Dispatcher> dispatcher,
                                                     std::size_t replicas,
                                                     std::chrono::milliseconds timeout) {
  const Wakeup wakeup(dispatcher->strand());
  const SessionTokens tokens = dispatcher->tokens();
  CallOptions options;
  options.deadline = bounded_wait(timeout) + reply_margin(*dispatcher);
  options.retry_elsewhere = true;
  std::vector<std::string> keys(1);
  if (tokens.has_shards()) {  // the known routes may be older than a split
    options.session = false;
    auto asked = wakeup.submit(*dispatcher, {Command{.code = CommandCode::shard_routes}}, options);
    const auto routes = co_await wakeup.take(std::move(asked));
    auto found = keys_of_session_shards(tokens, routes);
    if (!found) {
      co_return std::unexpected(std::move(found.error()));
    }
    keys = std::move(*found);
  }
  options.session = true;  // the token names the writes
  const auto ms = std::max<std::int64_t>(bounded_wait(timeout).count(), 1);  // 0 would be for ever
  const RedisCommand wait{"WAIT", std::to_string(replicas), std::to_string(ms)};
  std::int64_t lowest = std::numeric_limits<std::int64_t>::max();
  for (const std::string& key : keys) {
    auto asked = wakeup.submit(*dispatcher, {pipeline_of({wait}, key)}, options);
    const auto reply = co_await wakeup.take(std::move(asked));
    auto count = reply ? Decoder<FromRedis<std::int64_t>>::decode_value(reply->values.front())
                       : std::unexpected(reply.error());
    if (!count) {
      co_return count;
    }
    lowest = std::min(lowest, *count);
  }
  co_return lowest;
}

CallOptions waiting_call(const Dispatcher& dispatcher, std::chrono::milliseconds timeout) {
  return {.deadline = dispatcher.options().deadline + bounded_wait(timeout),
          .retry_elsewhere = true};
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
