// The ownership of a lock, behind Lock and AsyncLock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <unistd.h>

#include <asio/awaitable.hpp>
#include <starling/lock.h>

#include "client/src/dispatcher.h"

namespace starling {

// The key holds a random name of the owner, with a TTL. A second key in the same slot counts the
// fencing tokens. The TTL of a strong key never ends early, so the lease is valid for a TTL from
// the time when its last successful request was sent.
// Any thread may call the public functions, and the lease may outlive its client.
class Lease : public std::enable_shared_from_this<Lease> {
 public:
  using Clock = std::chrono::steady_clock;

  // Strand: that of the dispatcher.
  static asio::awaitable<Result<std::shared_ptr<Lease>>> acquire(
      std::shared_ptr<Dispatcher> dispatcher, std::string key, LockOptions options);

  Lease(const std::shared_ptr<Dispatcher>& dispatcher, std::string key, const LockOptions& options);

  [[nodiscard]] std::int64_t fencing_token() const { return fencing_token_; }
  [[nodiscard]] bool is_held() const {
    return !ended_.stop_requested() && Clock::now() < valid_until_.load();
  }
  [[nodiscard]] std::stop_token stop_token() const { return ended_.get_token(); }
  [[nodiscard]] const std::weak_ptr<Dispatcher>& dispatcher() const { return dispatcher_; }

  // Stops the renewal. True if the caller still held the lock, and so has to send
  // `release_command`.
  [[nodiscard]] bool end();
  [[nodiscard]] Command release_command() const;
  [[nodiscard]] CallOptions release_options() const;
  void release_without_waiting() const;

 private:
  static asio::awaitable<void> renew(std::shared_ptr<Lease> self,
                                     std::shared_ptr<Dispatcher> dispatcher);
  // False if another owner has the lock.
  asio::awaitable<Result<bool>> try_acquire(std::shared_ptr<Dispatcher> dispatcher,
                                            Clock::time_point deadline, std::stop_token stop);
  [[nodiscard]] Command redis(CommandCode code, std::vector<std::string> words) const;
  [[nodiscard]] Command strong_query() const;
  [[nodiscard]] Result<void> check_strong(const Result<Reply>& reply) const;
  void extend(Clock::time_point sent_at);

  const pid_t process_ = ::getpid();
  const std::weak_ptr<Dispatcher> dispatcher_;
  const std::string key_;
  // Each attempt that writes appends its number, so its late release cannot delete the key of a
  // later attempt.
  const std::string owner_prefix_;
  std::uint64_t attempts_ = 0;
  std::string owner_;  // constant after `acquire`
  const std::uint8_t db_;
  const std::chrono::milliseconds ttl_;
  const std::chrono::milliseconds release_timeout_;
  std::int64_t fencing_token_ = 0;  // constant after `acquire`
  std::atomic<Clock::time_point> valid_until_{};
  std::stop_source ended_;
};

}  // namespace starling
