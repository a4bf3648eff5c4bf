#include "server/telemetry/node_status.h"

#include <utility>

namespace starling {

void StatusBoard::serve(std::function<void()> ask) {
  const std::lock_guard lock(mutex_);
  ask_ = std::move(ask);
  taken_ = Clock::now();
}

void StatusBoard::publish(std::shared_ptr<const NodeStatus> snapshot) {
  {
    const std::lock_guard lock(mutex_);
    last_ = std::move(snapshot);
    taken_ = Clock::now();
  }
  published_.notify_all();
}

StatusBoard::Answer StatusBoard::get() {
  std::unique_lock lock(mutex_);
  const auto begin = Clock::now();
  const bool fresh_enough = last_ && begin < taken_ + fresh;
  const bool waited_just_now = waited_ > taken_ && begin < waited_ + fresh;
  if (ask_ && !fresh_enough && !waited_just_now) {
    ask_();
    if (!published_.wait_for(lock, timeout, [&] { return last_ && taken_ >= begin; })) {
      waited_ = Clock::now();
    }
  }
  return {last_, Clock::now() - taken_};
}

}  // namespace starling
