// A lock for the whole cluster, on a strong key. async_client.h has the same for coroutines.
//
//   auto lock = client.lock("lock:report", {.timeout = std::chrono::seconds(30)});
//   while (lock && lock->is_held()) { use(lock->fencing_token()); }
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <utility>

#include <starling/error.h>

namespace starling {

struct LockOptions {
  // The lock ends this long after its last renewal. From 100 ms to a day. Keep it well above the
  // time of a failover, or each failover ends the lock.
  std::chrono::milliseconds ttl{10'000};
  // How long to wait for another owner before ErrorReason::lock_held. With 0 there is one attempt.
  std::chrono::milliseconds timeout{0};
  std::uint8_t db = 0;
  std::stop_token stop{};  // cancels the wait; it does not release the lock
};

class Lease;

// The client renews the lock three times per TTL. The lock is lost if no renewal succeeds within
// the TTL, if its key is changed or no longer strong, or if the client is destroyed. A lost lock
// never comes back. Any thread may call the const functions.
class BasicLock {
 public:
  // Greater than the token of every earlier owner. A process may pause and outlive its lock, so
  // the protected resource must refuse a token below the greatest that it has seen.
  [[nodiscard]] std::int64_t fencing_token() const;
  // False after the loss or the release.
  [[nodiscard]] bool is_held() const;
  // Gets a stop request at the loss or the release. Pass it to calls that need the lock. A
  // std::stop_callback may run on the thread of the client, so it must not block.
  [[nodiscard]] std::stop_token stop_token() const;

 protected:
  explicit BasicLock(std::shared_ptr<Lease> lease) : lease_(std::move(lease)) {}

  std::shared_ptr<Lease> lease_;
};

class Lock : public BasicLock {
 public:
  Lock(Lock&&) noexcept = default;
  Lock& operator=(Lock&& other) noexcept {
    Lock replaced(std::move(other));  // its destructor releases the old lock
    lease_.swap(replaced.lease_);
    return *this;
  }
  ~Lock();  // calls `release`

  // False if the lock was already lost or released. After an error it ends with its TTL.
  Result<bool> release();

 private:
  friend class Client;
  explicit Lock(std::shared_ptr<Lease> lease) : BasicLock(std::move(lease)) {}
};

}  // namespace starling
