#include <utility>

#include <starling/client.h>

#include "client/src/client_thread.h"
#include "client/src/escrow_sale.h"
#include "client/src/pipelines.h"
#include "common/try.h"

namespace starling {

Client::Client(Options options)
    : thread_(std::make_unique<ClientThread>(
          [&](const auto& executor) { return Dispatcher::start(executor, std::move(options)); })) {}

Options Client::with_endpoint(std::string endpoint) { return {.endpoints = {std::move(endpoint)}}; }

Client::~Client() { ClientThread::abandon_if_inherited(thread_); }

std::future<Result<Reply>> Client::start(std::vector<Command> commands,
                                         const CallOptions& options) {
  std::promise<Result<Reply>> promise;
  auto future = promise.get_future();
  if (thread_->is_inherited()) {
    promise.set_value(std::unexpected(ClientThread::inherited_error()));
    return future;
  }
  thread_->dispatcher()->submit(std::move(commands), options,
                                [promise = std::move(promise)](Result<Reply> result) mutable {
                                  promise.set_value(std::move(result));
                                });
  return future;
}

Result<Reply> Client::execute(std::vector<Command> commands, const CallOptions& options) {
  return start(std::move(commands), options).get();
}

Result<BatchReply> Client::run(const Batch& batch, const CallOptions& options) {
  auto reply = TRY(execute(batch.commands(), options));
  return BatchReply(std::move(reply));
}

Result<bool> Client::take_from_escrow(std::string key, std::uint8_t db, std::int64_t amount) {
  return thread_->run_and_wait(sell_from_escrow(thread_->dispatcher(), std::move(key), db, amount));
}

Result<std::int64_t> Client::publish(std::string channel, std::string text) {
  return call<FromRedis<std::int64_t>>(
      pipeline_of({{"PUBLISH", std::move(channel), std::move(text)}}), {.retry_elsewhere = false});
}

Result<std::int64_t> Client::wait_for_replicas(std::size_t replicas,
                                               std::chrono::milliseconds timeout) {
  return thread_->run_and_wait(count_replicas(thread_->dispatcher(), replicas, timeout));
}

std::string Client::token() const { return thread_->dispatcher()->token(); }

Result<void> Client::join_token(std::string_view token) {
  return thread_->dispatcher()->join_token(token);
}

void Client::reset_session() { thread_->dispatcher()->reset_session(); }

std::string Client::connected_to() const { return thread_->dispatcher()->connected_to(); }

ClientStatus Client::status() const { return thread_->dispatcher()->status(); }

}  // namespace starling
