#include "client/src/lease.h"

#include <algorithm>
#include <random>
#include <utility>
#include <vector>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <starling/handles.h>

#include "client/src/pipelines.h"
#include "client/src/wakeup.h"
#include "common/text/hex.h"

namespace starling {
namespace {

constexpr std::chrono::milliseconds min_lock_ttl{100};
constexpr std::chrono::hours max_lock_ttl{24};
constexpr std::size_t max_lock_key_bytes = 1024;
constexpr std::chrono::milliseconds lock_retry_pause{50};

std::string random_owner() {
  std::random_device device;
  std::uniform_int_distribution<std::uint64_t> bits;
  return to_hex(bits(device)) + to_hex(bits(device));
}

// For example "lock:report:fence:20417". The prefix keeps the key strong, and the number puts it
// into the slot of the lock. Clients of all versions must find the same key.
std::string fence_key(const std::string& key) {
  return key_in_slot(resp::key_slot(key), key + ":fence:");
}

// The key up to its first colon, as an argument for a shell.
std::string rule_prefix(const std::string& key) {
  const std::size_t colon = key.find(':');
  const std::string prefix = colon == std::string::npos ? key : key.substr(0, colon + 1);
  std::string quoted = "'";
  for (const char letter : prefix) {
    quoted += letter == '\'' ? "'\\''" : std::string(1, letter);
  }
  return quoted + "'";
}

// The same request may succeed later, for example after a failover.
bool is_outage(const Error& error) {
  return error.code == ErrorCode::timeout || error.code == ErrorCode::unreachable ||
         error.code == ErrorCode::not_ready || error.code == ErrorCode::busy ||
         error.code == ErrorCode::behind;
}

// Every request about a lock may be repeated at any node.
CallOptions lock_call(std::chrono::milliseconds timeout, std::stop_token stop) {
  return {.deadline = timeout, .retry_elsewhere = true, .stop = std::move(stop)};
}

}  // namespace

Lease::Lease(const std::shared_ptr<Dispatcher>& dispatcher, std::string key,
             const LockOptions& options)
    : dispatcher_(dispatcher),
      key_(std::move(key)),
      owner_prefix_(random_owner() + ":"),
      db_(options.db),
      ttl_(options.ttl),
      release_timeout_(std::min(ttl_, dispatcher->options().deadline)) {}

Command Lease::redis(CommandCode code, std::vector<std::string> words) const {
  return {code, db_, key_, std::move(words), 0};
}

// See "Strong keys" in docs/internals/client-protocol.md.
Command Lease::strong_query() const {
  return {CommandCode::redis_read, db_, key_, texts("EXISTS", key_), -1};
}

// The request must begin with `strong_query`.
Result<void> Lease::check_strong(const Result<Reply>& reply) const {
  if (!reply) {
    return std::unexpected(reply.error());
  }
  const auto* const is_strong = std::get_if<std::int64_t>(&reply->values.front());
  if (is_strong == nullptr) {
    return std::unexpected(Error{ErrorCode::unsupported,
                                 "a lock needs nodes of version 0.4.0 or later; upgrade them"});
  }
  if (*is_strong == 0) {
    return std::unexpected(Error{.code = ErrorCode::refused,
                                 .message = "the key '" + key_ +
                                            "' is not strong, so two nodes could both grant its "
                                            "lock; add a rule: kvctl strong add --prefix " +
                                            rule_prefix(key_),
                                 .reason = ErrorReason::not_strong});
  }
  return {};
}

// One percent is left for clocks that run at different rates.
void Lease::extend(Clock::time_point sent_at) { valid_until_ = sent_at + ttl_ - ttl_ / 100; }

// Reads first, so a client that waits for the lock writes nothing.
asio::awaitable<Result<bool>> Lease::try_acquire(std::shared_ptr<Dispatcher> dispatcher,
                                                 Clock::time_point deadline, std::stop_token stop) {
  const Wakeup wakeup(dispatcher->strand());
  const auto submit = [&](std::vector<Command> commands) {
    commands.insert(commands.begin(), strong_query());
    const auto timeout = std::min(time_until(deadline), dispatcher->options().deadline);
    return wakeup.submit(*dispatcher, std::move(commands), lock_call(timeout, stop));
  };
  auto answer = submit({redis(CommandCode::redis_read, texts("GET", key_))});
  auto reply = co_await wakeup.take(answer);
  if (const auto strong = check_strong(reply); !strong) {
    co_return std::unexpected(strong.error());
  }
  const auto owner = Decoder<FromRedis<std::optional<std::string>>>::decode_value(reply->values[1]);
  if (!owner || !owner->value_or(owner_prefix_).starts_with(owner_prefix_)) {
    co_return owner ? Result<bool>(false) : std::unexpected(owner.error());
  }

  // Renewals need an open connection: a handshake with a node that hangs may outlast the TTL.
  CallOptions connect = lock_call(std::min(ttl_ / 3, time_until(deadline)), stop);
  connect.session = false;
  const auto connected = wakeup.submit(*dispatcher->for_renewals(), {strong_query()}, connect);

  // An earlier attempt whose answer was lost may have set the key.
  owner_ = owner_prefix_ + std::to_string(++attempts_);
  const Command count = redis(CommandCode::redis, texts("INCR", fence_key(key_)));
  const auto sent_at = Clock::now();
  answer = submit(
      {redis(CommandCode::redis, texts("DELIFEQ", key_, owner->value_or(owner_))),
       redis(CommandCode::redis, texts("SET", key_, owner_, "NX", "PX", ttl_text(ttl_))), count});
  reply = co_await wakeup.take(answer);
  if (const auto strong = check_strong(reply); !strong) {
    if (reply || reply.error().maybe_applied) {
      release_without_waiting();
    }
    co_return std::unexpected(strong.error());
  }
  const auto is_set = Decoder<FromRedis<bool>>::decode_value(reply->values[2]);
  const auto token = Decoder<FromRedis<std::int64_t>>::decode_value(reply->values[3]);
  if (!is_set || !token) {
    co_return std::unexpected(is_set ? token.error() : is_set.error());
  }
  co_await wakeup.take(connected);
  fencing_token_ = *token;
  extend(sent_at);
  if (*is_set && !is_held()) {
    co_return std::unexpected(Error{ErrorCode::timeout, "the lock was granted only after its TTL"});
  }
  co_return *is_set;
}

asio::awaitable<Result<std::shared_ptr<Lease>>> Lease::acquire(
    std::shared_ptr<Dispatcher> dispatcher, std::string key, LockOptions options) {
  if (options.ttl < min_lock_ttl || options.ttl > max_lock_ttl || key.empty() ||
      key.size() > max_lock_key_bytes) {
    co_return std::unexpected(
        Error{ErrorCode::bad_request,
              "a lock needs a key of 1 to 1024 bytes, and a TTL of 100 ms to a day"});
  }
  const auto lease = std::make_shared<Lease>(dispatcher, std::move(key), options);
  const auto until = Pipelines::after(options.timeout);
  const auto deadline = until + (options.timeout.count() > 0 ? reply_margin(*dispatcher)
                                                             : dispatcher->options().deadline);
  const Wakeup wakeup(dispatcher->strand());
  for (;;) {
    const auto acquired = co_await lease->try_acquire(dispatcher, deadline, options.stop);
    if (acquired.value_or(false)) {
      asio::co_spawn(dispatcher->strand(), renew(lease, dispatcher), asio::detached);
      co_return lease;
    }
    if (!acquired && (!is_outage(acquired.error()) || Clock::now() >= until)) {
      co_return std::unexpected(acquired.error());
    }
    if (Clock::now() >= until) {
      co_return std::unexpected(Error{ErrorCode::busy,
                                      "another owner holds the lock '" + lease->key_ + "'", false,
                                      ErrorReason::lock_held});
    }
    co_await wakeup.wait(std::min(until, Clock::now() + lock_retry_pause));
  }
}

asio::awaitable<void> Lease::renew(std::shared_ptr<Lease> self,
                                   std::shared_ptr<Dispatcher> dispatcher) {
  const Wakeup wakeup(dispatcher->strand());
  const auto on_end = wakeup.notify_on(self->stop_token());
  const auto on_close = wakeup.notify_on(dispatcher->closing());
  const auto interval = self->ttl_ / 3;
  const auto renewer = dispatcher->for_renewals();
  auto due = self->valid_until_.load() - 2 * interval;
  while (self->is_held() && !dispatcher->closing().stop_requested()) {
    const auto now = Clock::now();
    if (now < due) {
      co_await wakeup.wait(std::min(due, self->valid_until_.load()));
      continue;
    }
    // A node that hangs must leave time for another one.
    CallOptions options = lock_call(
        std::min({interval, dispatcher->options().deadline, time_until(self->valid_until_)}), {});
    options.session = false;  // the loss of ordinary writes must not end the lock
    const auto answer = wakeup.submit(
        *renewer,
        {self->strong_query(),
         self->redis(CommandCode::redis, texts("SET", self->key_, self->owner_, "IFEQ",
                                               self->owner_, "PX", ttl_text(self->ttl_)))},
        options);
    const auto reply = co_await wakeup.take(answer);
    if (!reply) {
      due = Clock::now() + lock_retry_pause;
    } else if (self->is_held() && self->check_strong(reply) &&
               Decoder<FromRedis<bool>>::decode_value(reply->values[1]).value_or(false)) {
      self->extend(now);
      due = now + interval;
    } else {
      break;
    }
  }
  if (self->ended_.request_stop()) {
    self->release_without_waiting();  // a late renewal may have kept the key
  }
}

// The child of a fork must not release the lock of its parent.
bool Lease::end() {
  const bool was_held = is_held();
  return ::getpid() == process_ && ended_.request_stop() && was_held;
}

Command Lease::release_command() const {
  return redis(CommandCode::redis, texts("DELIFEQ", key_, owner_));
}

CallOptions Lease::release_options() const { return lock_call(release_timeout_, {}); }

void Lease::release_without_waiting() const {
  if (const auto dispatcher = dispatcher_.lock()) {
    dispatcher->submit({release_command()}, release_options(), [](const Result<Reply>&) {});
  }
}

}  // namespace starling
