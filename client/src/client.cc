#include <csignal>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <utility>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <starling/client.h>

#include "client/src/dispatcher.h"

namespace starling {

// The dispatcher and its thread. The thread blocks all signals and leaves them to the program.
struct Client::Thread {
  explicit Thread(Options options)
      : work(asio::make_work_guard(context)),
        dispatcher(Dispatcher::start(context.get_executor(), std::move(options))) {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    thread = std::thread([this] { context.run(); });
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }
  ~Thread() {
    dispatcher->close();
    work.reset();
    thread.join();
  }
  Thread(const Thread&) = delete;
  Thread& operator=(const Thread&) = delete;

  // A child process has a copy of everything but the thread.
  [[nodiscard]] bool is_inherited() const { return ::getpid() != process; }

  const pid_t process = ::getpid();
  asio::io_context context{1};
  asio::executor_work_guard<asio::io_context::executor_type> work;
  std::shared_ptr<Dispatcher> dispatcher;
  std::thread thread;
};

Client::Client(Options options) : thread_(std::make_unique<Thread>(std::move(options))) {}

Options Client::with_endpoint(std::string endpoint) { return {.endpoints = {std::move(endpoint)}}; }

Client::~Client() {
  if (thread_->is_inherited()) {
    std::ignore = thread_.release();  // its sockets and its epoll instance are the parent's
  }
}

std::future<Result<Reply>> Client::start(std::vector<Command> commands,
                                         const CallOptions& options) {
  std::promise<Result<Reply>> promise;
  auto future = promise.get_future();
  if (thread_->is_inherited()) {
    promise.set_value(std::unexpected(Error{
        ErrorCode::closed, "the client was made before fork(); make a new one in the child"}));
    return future;
  }
  thread_->dispatcher->submit(std::move(commands), options,
                              [promise = std::move(promise)](Result<Reply> result) mutable {
                                promise.set_value(std::move(result));
                              });
  return future;
}

Result<Reply> Client::execute(std::vector<Command> commands, const CallOptions& options) {
  return start(std::move(commands), options).get();
}

Result<BatchReply> Client::run(const Batch& batch, const CallOptions& options) {
  auto reply = execute(batch.commands(), options);
  if (!reply) {
    return std::unexpected(std::move(reply.error()));
  }
  return BatchReply(std::move(*reply));
}

std::string Client::token() const { return thread_->dispatcher->token(); }

Result<void> Client::join_token(std::string_view token) {
  return thread_->dispatcher->join_token(token);
}

std::string Client::connected_to() const { return thread_->dispatcher->connected_to(); }

ClientStatus Client::status() const { return thread_->dispatcher->status(); }

}  // namespace starling
