// A dispatcher and its thread, for the blocking classes.
#pragma once

#include <csignal>
#include <memory>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <utility>

#include <asio/co_spawn.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/use_future.hpp>

#include "client/src/dispatcher.h"

namespace starling {

// The thread blocks all signals and leaves them to the program.
class ClientThread {
 public:
  // `start` makes the dispatcher for an executor.
  explicit ClientThread(const auto& start) : dispatcher_(start(context_.get_executor())) {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    thread_ = std::thread([this] { context_.run(); });
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }
  ~ClientThread() {
    dispatcher_->close();
    work_.reset();
    thread_.join();
  }
  ClientThread(const ClientThread&) = delete;
  ClientThread& operator=(const ClientThread&) = delete;

  [[nodiscard]] const std::shared_ptr<Dispatcher>& dispatcher() const { return dispatcher_; }

  template <typename T>
  Result<T> run_and_wait(asio::awaitable<Result<T>> work) const {
    if (is_inherited()) {
      return std::unexpected(inherited_error());
    }
    return asio::co_spawn(dispatcher_->strand(), std::move(work), asio::use_future).get();
  }

  // A child process has a copy of everything but the thread.
  [[nodiscard]] bool is_inherited() const { return ::getpid() != process_; }
  [[nodiscard]] static Error inherited_error() {
    return {ErrorCode::closed, "the client was made before fork(); make a new one in the child"};
  }
  // For the destructor of the owner. The sockets and the epoll instance are the parent's.
  static void abandon_if_inherited(std::unique_ptr<ClientThread>& thread) {
    if (thread && thread->is_inherited()) {
      std::ignore = thread.release();
    }
  }

 private:
  const pid_t process_ = ::getpid();
  asio::io_context context_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_ =
      asio::make_work_guard(context_);
  std::shared_ptr<Dispatcher> dispatcher_;
  std::thread thread_;
};

}  // namespace starling
