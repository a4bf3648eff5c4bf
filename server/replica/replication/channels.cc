#include "server/replica/replication/channels.h"

#include <algorithm>
#include <utility>

#include <xxhash.h>

#include "crdt/cell_key.h"
#include "crdt/mutants.h"

namespace starling::replica {

namespace {

std::uint64_t channel_hash(std::string_view channel, bool is_shard) {
  const std::uint64_t hash = XXH3_64bits(channel.data(), channel.size());
  return is_shard ? ~hash : hash;
}

}  // namespace

std::uint16_t channel_number(std::string_view channel) {
  return static_cast<std::uint16_t>(hash_key(channel));
}

// ---------------------------------------------------------------- one connected peer

void PeerSubscription::hear(const wire::Interest& interest) {
  for (const std::uint16_t number : interest.more) {
    numbers_.set(number);
  }
  for (const std::uint16_t number : interest.less) {
    numbers_.reset(number);
  }
  everything_ = interest.everything;
  for (const wire::Interest::Listeners& one : interest.listeners) {
    if (one.count == 0) {
      listeners_.erase(one.channel);
    } else if (listeners_.size() < wire::Interest::max_listeners) {
      listeners_[one.channel] = one.count;
    }
  }
}

std::uint32_t PeerSubscription::listeners(std::uint64_t channel) const {
  const auto found = listeners_.find(channel);
  return found == listeners_.end() ? 0 : found->second;
}

bool PeerSubscription::offer(const wire::Message& message) {
  if (waiting_bytes_ >= max_waiting) {
    return false;
  }
  waiting_bytes_ += wire::weight(message);
  waiting_.push_back({message});
  return true;
}

// Two steps, like the write stalls of RocksDB. The first one stops a pipeline while the queue still
// has room for the single messages of other clients.
std::uint64_t PeerSubscription::delay_us(std::uint64_t now_us) const {
  constexpr std::uint64_t slowdown_us = 1000;
  if (waiting_bytes_ < max_waiting / 2) {
    return 0;
  }
  if (const std::uint64_t since_us = waiting_.front().since_us;
      since_us != 0 && since_us + timeout_us <= now_us) {
    return 0;
  }
  return waiting_bytes_ < max_waiting / 4 * 3 ? slowdown_us : timeout_us;
}

std::vector<wire::Message> PeerSubscription::take(std::uint64_t now_us) {
  for (auto one = waiting_.rbegin(); one != waiting_.rend() && one->since_us == 0; ++one) {
    one->since_us = now_us;
  }
  std::vector<wire::Message> taken;
  while (!waiting_.empty()) {
    const std::size_t bytes = wire::weight(waiting_.front().message);
    const std::uint64_t under_way = sent_ - std::min(sent_, acknowledged_);
    if (under_way > max_unacknowledged && under_way + bytes > max_in_flight) {
      break;
    }
    sent_ += bytes;
    ++taken_;
    waiting_bytes_ -= bytes;
    taken.push_back(std::move(waiting_.front().message));
    waiting_.pop_front();
  }
  return taken;
}

wire::Messages MessageReceiver::receive(wire::Messages messages) {
  std::uint64_t number = messages.first;
  std::erase_if(messages.messages, [&](const wire::Message& one) {
    bytes_ += wire::weight(one);
    const bool is_known = number <= last_number_ && !mutant("messages_repeated");
    last_number_ = std::max(last_number_, number++);
    return is_known;
  });
  return messages;
}

// ---------------------------------------------------------------- the listener's side

void Channels::listen(std::string_view channel) {
  const std::uint16_t number = channel_number(channel);
  if (numbers_[number]++ == 0) {
    changed_.insert(number);
  }
}

void Channels::leave(std::string_view channel) {
  const auto found = numbers_.find(channel_number(channel));
  if (found != numbers_.end() && --found->second == 0) {
    changed_.insert(found->first);
    numbers_.erase(found);
  }
}

void Channels::listen_to_patterns(bool any) {
  patterns_changed_ = patterns_changed_ || patterns_ != any;
  patterns_ = any;
}

void Channels::count(std::string_view channel, bool is_shard, std::size_t listeners) {
  const std::uint64_t hash = channel_hash(channel, is_shard);
  if (listeners == 0) {
    listeners_.erase(hash);
  } else {
    listeners_[hash] = static_cast<std::uint32_t>(listeners);
  }
  recounted_.insert(hash);
}

std::uint64_t Channels::listeners_elsewhere(std::string_view channel, bool is_shard) const {
  const std::uint64_t hash = channel_hash(channel, is_shard);
  std::uint64_t sum = 0;
  for (const auto& [peer, subscription] : subscriptions_) {
    sum += subscription.carries(is_shard) ? subscription.listeners(hash) : 0;
  }
  return sum;
}

void Channels::publish(std::string_view channel, std::string_view text, bool to_shard,
                       std::span<const ConnectionId> except) {
  if (subscriptions_.empty()) {
    return;
  }
  Recent recent{{std::string(channel), std::string(text), to_shard}, channel_number(channel), {}};
  for (auto& [peer, subscription] : subscriptions_) {
    if (!subscription.carries(to_shard) || std::ranges::count(except, peer) > 0) {
      continue;
    }
    if (subscription.wants(recent.number)) {
      offer(subscription, recent.message);
    } else {
      recent.missed.push_back(peer);
    }
  }
  if (!recent.missed.empty()) {
    keep_recent(std::move(recent));
  }
}

std::uint64_t Channels::delay_us(std::string_view channel, std::uint64_t now_us) const {
  std::uint64_t longest = 0;
  for (const auto& [peer, subscription] : subscriptions_) {
    if (subscription.waits() && subscription.wants(channel_number(channel))) {
      longest = std::max(longest, subscription.delay_us(now_us));
    }
  }
  return longest;
}

void Channels::offer(PeerSubscription& subscription, const wire::Message& message) {
  ++(subscription.offer(message) ? counts_.sent : counts_.dropped);
  may_wait_ = true;
}

void Channels::keep_recent(Recent recent) {
  recent_bytes_ += wire::weight(recent.message);
  recent_.push_back(std::move(recent));
  while (recent_.size() > max_recent || recent_bytes_ > max_recent_bytes) {
    recent_bytes_ -= wire::weight(recent_.front().message);
    recent_.pop_front();
  }
}

void Channels::forget_recent(std::uint64_t now_us) {
  for (auto one = recent_.rbegin(); one != recent_.rend() && one->at_us == 0; ++one) {
    one->at_us = now_us;
  }
  while (!recent_.empty() && recent_.front().at_us + max_recent_us < now_us) {
    recent_bytes_ -= wire::weight(recent_.front().message);
    recent_.pop_front();
  }
}

std::vector<wire::Message> Channels::take_heard() {
  heard_bytes_ = 0;
  return std::exchange(heard_, {});
}

// ---------------------------------------------------------------- the replicator's side

void Channels::interest(Connection peer, const wire::Interest& interest) {
  const auto subscription = subscriptions_.find(peer);
  if (subscription == subscriptions_.end()) {
    return;
  }
  subscription->second.hear(interest);
  if (interest.more.empty() && !interest.everything) {
    return;
  }
  for (Recent& recent : recent_) {
    if (subscription->second.wants(recent.number) && std::erase(recent.missed, peer) > 0) {
      offer(subscription->second, recent.message);
    }
  }
}

void Channels::acknowledged(Connection peer, std::uint64_t bytes) {
  if (const auto subscription = subscriptions_.find(peer); subscription != subscriptions_.end()) {
    subscription->second.acknowledged(bytes);
  }
}

void Channels::heard(wire::Messages messages) {
  for (wire::Message& message : messages.messages) {
    const std::size_t bytes = wire::weight(message);
    ++counts_.received;
    if (heard_bytes_ + bytes > max_heard) {
      ++counts_.dropped;
      continue;
    }
    heard_bytes_ += bytes;
    heard_.push_back(std::move(message));
  }
}

std::optional<wire::Interest> Channels::own_interest() const {
  if (numbers_.empty() && !patterns_) {
    return std::nullopt;
  }
  wire::Interest interest;
  for (const auto& [number, listeners] : numbers_) {
    interest.more.push_back(number);
  }
  interest.everything = patterns_;
  for (const auto& [channel, count] : listeners_) {
    if (interest.listeners.size() < wire::Interest::max_listeners) {
      interest.listeners.push_back({channel, count});
    }
  }
  return interest;
}

std::optional<wire::Interest> Channels::take_changes() {
  if (changed_.empty() && !patterns_changed_ && recounted_.empty()) {
    return std::nullopt;
  }
  wire::Interest interest;
  for (const std::uint16_t number : changed_) {
    (numbers_.contains(number) ? interest.more : interest.less).push_back(number);
  }
  interest.everything = patterns_;
  while (!recounted_.empty() && interest.listeners.size() < wire::Interest::max_listeners) {
    const std::uint64_t channel = recounted_.extract(recounted_.begin()).value();
    const auto now = listeners_.find(channel);
    interest.listeners.push_back({channel, now == listeners_.end() ? 0 : now->second});
  }
  changed_.clear();
  patterns_changed_ = false;
  return interest;
}

void Channels::send_changes(std::vector<Send>& sends) {
  if (const auto interest = take_changes()) {
    for (const auto& [peer, subscription] : subscriptions_) {
      sends.push_back({peer, *interest});
    }
  }
}

void Channels::send_messages(std::vector<Send>& sends, std::uint64_t now_us) {
  if (!std::exchange(may_wait_, false)) {
    return;
  }
  for (auto& [peer, subscription] : subscriptions_) {
    const std::uint64_t first = subscription.taken() + 1;
    if (auto messages = subscription.take(now_us); !messages.empty()) {
      sends.push_back({peer, wire::Messages{std::move(messages), first}});
    }
    may_wait_ = may_wait_ || subscription.waits();
  }
}

}  // namespace starling::replica
