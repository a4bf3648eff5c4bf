// The blocking forms of a watch and a subscription.
#include <utility>

#include <starling/client.h>

#include "client/src/client_thread.h"
#include "client/src/feed_reader.h"
#include "client/src/subscriber.h"
#include "common/try.h"

namespace starling {
namespace {

std::unique_ptr<ClientThread> thread_beside(const ClientThread& client) {
  return std::make_unique<ClientThread>(
      [&](const auto& executor) { return client.dispatcher()->sibling(executor); });
}

}  // namespace

Watch Client::watch(WatchOptions options) { return {thread_beside(*thread_), std::move(options)}; }

Watch::Watch(std::unique_ptr<ClientThread> thread, WatchOptions options)
    : thread_(std::move(thread)),
      reader_(std::make_shared<FeedReader>(thread_->dispatcher(), std::move(options))) {}

Watch::Watch(Watch&&) noexcept = default;

// `other` destroys the reader before its thread.
Watch& Watch::operator=(Watch&& other) noexcept {
  thread_.swap(other.thread_);
  reader_.swap(other.reader_);
  return *this;
}

Watch::~Watch() { ClientThread::abandon_if_inherited(thread_); }

Result<std::vector<KeyChange>> Watch::next(std::chrono::milliseconds timeout) {
  return next(timeout, {});
}

Result<std::vector<KeyChange>> Watch::next(std::chrono::milliseconds timeout,
                                           std::stop_token stop) {
  return thread_->run_and_wait(reader_->next(timeout, std::move(stop)));
}

Result<RedisReplies> Watch::run(std::vector<RedisCommand> commands) {
  return run(std::move(commands), {});
}

Result<RedisReplies> Watch::run(std::vector<RedisCommand> commands,
                                std::chrono::milliseconds transfer_time) {
  return thread_->run_and_wait(reader_->run(std::move(commands), transfer_time));
}

std::string Watch::cursor() const { return reader_->cursor(); }

bool Watch::is_caught_up() const { return reader_->is_caught_up(); }

bool Watch::is_synced() const { return reader_->is_synced(); }

void Watch::set_page_size(std::size_t changes) { reader_->set_page_size(changes); }

Result<Subscription> Client::subscribe(ChannelSet channels) {
  Subscription subscription(thread_beside(*thread_), std::move(channels));
  TRY(subscription.thread_->run_and_wait(subscription.subscriber_->subscribe()));
  return subscription;
}

Subscription::Subscription(std::unique_ptr<ClientThread> thread, ChannelSet channels)
    : thread_(std::move(thread)),
      subscriber_(std::make_shared<Subscriber>(thread_->dispatcher(), std::move(channels))) {}

Subscription::Subscription(Subscription&&) noexcept = default;

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  thread_.swap(other.thread_);
  subscriber_.swap(other.subscriber_);
  return *this;
}

Subscription::~Subscription() { ClientThread::abandon_if_inherited(thread_); }

Result<std::vector<ChannelMessage>> Subscription::next(std::chrono::milliseconds timeout) {
  return next(timeout, {});
}

Result<std::vector<ChannelMessage>> Subscription::next(std::chrono::milliseconds timeout,
                                                       std::stop_token stop) {
  return thread_->run_and_wait(subscriber_->next(timeout, std::move(stop)));
}

}  // namespace starling
