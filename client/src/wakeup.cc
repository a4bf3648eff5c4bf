#include "client/src/wakeup.h"

#include <utility>

#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/use_awaitable.hpp>

namespace starling {

std::unique_ptr<Wakeup::StopCallback> Wakeup::notify_on(const std::stop_token& stop) const {
  return std::make_unique<StopCallback>(stop, [timer = timer_, strand = timer_->get_executor()] {
    asio::post(strand, [timer] { timer->cancel(); });
  });
}

Wakeup::Answer Wakeup::submit(Dispatcher& dispatcher, std::vector<Command> commands,
                              const CallOptions& options) const {
  auto answer = std::make_shared<Answer::element_type>();
  dispatcher.submit(std::move(commands), options, [answer, wakeup = *this](Result<Reply> reply) {
    *answer = std::move(reply);
    wakeup.notify();
  });
  return answer;
}

asio::awaitable<void> Wakeup::wait(Clock::time_point until) const {
  timer_->expires_at(until);
  asio::error_code notified;
  co_await timer_->async_wait(asio::redirect_error(asio::use_awaitable, notified));
}

asio::awaitable<Result<Reply>> Wakeup::take(Answer answer) const {
  while (!answer->has_value()) {
    co_await wait(Clock::time_point::max());
  }
  co_return std::move(**answer);
}

}  // namespace starling
