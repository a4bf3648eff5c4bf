// The blocking form of a lock.
#include <future>
#include <tuple>
#include <utility>

#include <starling/client.h>

#include "client/src/client_thread.h"
#include "client/src/lease.h"
#include "common/try.h"

namespace starling {

std::int64_t BasicLock::fencing_token() const { return lease_ ? lease_->fencing_token() : 0; }

bool BasicLock::is_held() const { return lease_ && lease_->is_held(); }

std::stop_token BasicLock::stop_token() const {
  return lease_ ? lease_->stop_token() : std::stop_token();
}

Result<Lock> Client::lock(std::string key, LockOptions options) {
  auto lease = TRY(thread_->run_and_wait(
      Lease::acquire(thread_->dispatcher(), std::move(key), std::move(options))));
  return Lock(std::move(lease));
}

Lock::~Lock() { std::ignore = release(); }

Result<bool> Lock::release() {
  auto dispatcher = lease_ && lease_->end() ? lease_->dispatcher().lock() : nullptr;
  if (!dispatcher) {
    return false;
  }
  std::promise<Result<Reply>> promise;
  auto future = promise.get_future();
  std::exchange(dispatcher, nullptr)
      ->submit({lease_->release_command()}, lease_->release_options(),
               [promise = std::move(promise)](Result<Reply> result) mutable {
                 promise.set_value(std::move(result));
               });
  const auto reply = TRY(future.get());
  return Decoder<FromRedis<bool>>::decode_value(reply.values.front());
}

}  // namespace starling
