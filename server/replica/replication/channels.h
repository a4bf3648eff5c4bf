// PUBLISH between nodes: a published message goes to the nodes that have subscribers for its
// channel.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/replica/replication/peer_effects.h"
#include "wire/messages.h"

namespace starling::replica {

// The number by which nodes name a channel in their interest. Several channels may share a number.
[[nodiscard]] std::uint16_t channel_number(std::string_view channel);

// The messages that a connection carries. Shard channels stay within their shard.
enum class Reach : std::uint8_t { nothing, global_channels, all_channels };

// The interest of one connected peer, and the published messages that wait for it.
// Each message is sent at most once, in the order of publishing. Messages share the connection with
// entries and must not delay them. So only a few bytes are in flight at a time, and more messages
// wait. A long queue slows publishers down. A full one drops messages, for this peer alone.
class PeerSubscription {
 public:
  static constexpr std::size_t max_in_flight = 1u << 20;  // a larger message is sent alone
  // The receiver may leave so many bytes unacknowledged for ever.
  static constexpr std::size_t max_unacknowledged = max_in_flight / 4;
  static constexpr std::size_t max_waiting = 8u << 20;  // and one more message
  // A peer that leaves a message in the queue for so long delays no publisher.
  static constexpr std::uint64_t timeout_us = 1'000'000;

  void set_reach(Reach reach) { reach_ = reach; }
  [[nodiscard]] bool carries(bool is_shard) const {
    return reach_ >= (is_shard ? Reach::all_channels : Reach::global_channels);
  }
  void hear(const wire::Interest& interest);
  // The number of the peer's clients that subscribe to this channel.
  [[nodiscard]] std::uint32_t listeners(std::uint64_t channel) const;
  void acknowledged(std::uint64_t bytes) { acknowledged_ = std::max(acknowledged_, bytes); }
  [[nodiscard]] bool wants(std::uint16_t number) const {
    return everything_ || numbers_.test(number);
  }
  // Queues a message. False: there was no room, and the message is dropped.
  bool offer(const wire::Message& message);
  // How long a publisher should wait before it offers a message.
  [[nodiscard]] std::uint64_t delay_us(std::uint64_t now_us) const;
  // The messages that may be sent at the end of this tick.
  [[nodiscard]] std::vector<wire::Message> take(std::uint64_t now_us);
  [[nodiscard]] std::uint64_t taken() const { return taken_; }  // messages so far
  [[nodiscard]] bool waits() const { return !waiting_.empty(); }

 private:
  struct Waiting {
    wire::Message message;
    std::uint64_t since_us = 0;  // the end of its tick; 0 until then
  };

  Reach reach_ = Reach::all_channels;
  std::bitset<wire::channel_numbers> numbers_;
  bool everything_ = false;
  std::unordered_map<std::uint64_t, std::uint32_t> listeners_;
  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::uint64_t taken_ = 0;
  std::uint64_t sent_ = 0;
  std::uint64_t acknowledged_ = 0;
};

// Counts the messages that arrive on one connection. An Ack costs more than a small message, so the
// last bytes stay unacknowledged until more come.
class MessageReceiver {
 public:
  // Leaves out messages that arrive twice or too late.
  [[nodiscard]] wire::Messages receive(wire::Messages messages);
  [[nodiscard]] bool is_ack_due() const {
    return bytes_ > acknowledged_ + PeerSubscription::max_unacknowledged;
  }
  // Returns Ack::message_bytes.
  [[nodiscard]] std::uint64_t acknowledge() { return acknowledged_ = bytes_; }

 private:
  std::uint64_t last_number_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t acknowledged_ = 0;
};

// Runs on: main thread.
class Channels {
 public:
  // Bytes that wait for the listener; more messages are dropped.
  static constexpr std::size_t max_heard = 64u << 20;

  // -- the listener's side --
  // Subscribes to a channel. Each `listen` needs one `leave`.
  void listen(std::string_view channel);
  void leave(std::string_view channel);
  void listen_to_patterns(bool any);
  // Tells other nodes how many clients of this one subscribe to the channel.
  void count(std::string_view channel, bool is_shard, std::size_t listeners);
  // The sum of the clients of all connected nodes that know how to count them, without this one.
  [[nodiscard]] std::uint64_t listeners_elsewhere(std::string_view channel, bool is_shard) const;
  // Sends a message to the other nodes after the record of this tick is written. The listener
  // itself serves the subscribers of this node.
  void publish(std::string_view channel, std::string_view text, bool to_shard,
               std::span<const ConnectionId> except = {});
  // How long a client that can wait should do so before it publishes to this channel, counted from
  // the arrival of its command. The answer shrinks when peers acknowledge messages.
  [[nodiscard]] std::uint64_t delay_us(std::string_view channel, std::uint64_t now_us) const;
  // The messages that other nodes have published since the last call.
  [[nodiscard]] std::vector<wire::Message> take_heard();

  // -- the replicator's side --
  using Connection = std::uint64_t;
  // Also changes the reach of a known connection.
  void connected(Connection peer, Reach reach = Reach::all_channels) {
    subscriptions_[peer].set_reach(reach);
  }
  void lost(Connection peer) { subscriptions_.erase(peer); }
  // Also sends the peer the messages of the last moments that it would have got if its interest
  // had been known: its client has the answer of SUBSCRIBE already.
  void interest(Connection peer, const wire::Interest& interest);
  // Ends a tick: messages older than `max_recent_us` are not sent to new subscribers any more.
  void forget_recent(std::uint64_t now_us);
  void acknowledged(Connection peer, std::uint64_t bytes);
  void heard(wire::Messages messages);
  // The complete interest of this node, for a new connection.
  [[nodiscard]] std::optional<wire::Interest> own_interest() const;
  // The difference since the last call.
  [[nodiscard]] std::optional<wire::Interest> take_changes();
  [[nodiscard]] bool any_waits() const { return may_wait_; }  // messages wait for some peer
  // These append the messages of this tick for members and guests.
  void send_changes(std::vector<Send>& sends);
  void send_messages(std::vector<Send>& sends, std::uint64_t now_us);

  // -- figures, since the start --
  struct Counts {
    std::uint64_t sent = 0;      // a message to three nodes counts three times
    std::uint64_t received = 0;  // messages from other nodes
    std::uint64_t dropped = 0;   // without room in this node or in the queue to a peer
  };
  [[nodiscard]] const Counts& counts() const { return counts_; }

  // A subscription should reach every node within this time.
  static constexpr std::uint64_t max_recent_us = 300'000;

 private:
  // A message that some peers did not want.
  struct Recent {
    wire::Message message;
    std::uint16_t number = 0;
    std::vector<Connection> missed;
    std::uint64_t at_us = 0;  // the end of its tick; 0 until then
  };
  static constexpr std::size_t max_recent = 4096;
  static constexpr std::size_t max_recent_bytes = 4u << 20;

  void offer(PeerSubscription& subscription, const wire::Message& message);
  void keep_recent(Recent recent);

  // The number of subscriptions for each channel number.
  std::map<std::uint16_t, std::size_t> numbers_;
  bool patterns_ = false;
  std::set<std::uint16_t> changed_;  // since the last `take_changes`
  bool patterns_changed_ = false;
  std::unordered_map<std::uint64_t, std::uint32_t> listeners_;  // by a hash of the channel
  std::set<std::uint64_t> recounted_;                           // since the last `take_changes`
  std::deque<Recent> recent_;
  std::size_t recent_bytes_ = 0;
  std::map<Connection, PeerSubscription> subscriptions_;
  bool may_wait_ = false;  // spares most ticks a look at hundreds of guests
  std::vector<wire::Message> heard_;
  std::size_t heard_bytes_ = 0;
  Counts counts_;
};

}  // namespace starling::replica
