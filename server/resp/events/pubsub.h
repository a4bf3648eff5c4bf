// Subscriptions of this node's clients, and the messages for them from clients here and at peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/glob.h"
#include "server/replica/replication/channels.h"
#include "server/resp/backend.h"
#include "server/resp/events/push_budget.h"

namespace starling::resp {

class Session;

inline constexpr std::size_t max_channel_bytes =
    4096;  // each name is matched against every pattern

// Two separate sets of channel names. The messages of a shard channel stay within the shard
// that owns its slot.
enum class Space : std::uint8_t { channel, shard };

// A message reaches the clients that are subscribed at that moment, on all connected nodes, at most
// once. It is not stored. A client that reads too slowly is disconnected, so that it notices the
// loss.
// Runs on: main thread.
class PubSub {
 public:
  PubSub(Backend& backend, PushBudget& budget) : backend_(backend), budget_(budget) {}

  // False if the session was subscribed already, or was not subscribed.
  bool subscribe(Session& session, Space space, std::string_view channel);
  bool unsubscribe(Session& session, Space space, std::string_view channel);
  bool subscribe_pattern(Session& session, std::string_view pattern);
  bool unsubscribe_pattern(Session& session, std::string_view pattern);
  void leave(Session& session);

  // Publishes on all nodes. Returns the number of deliveries on this one: one for each matching
  // channel and pattern.
  std::size_t publish(Space space, std::string_view channel, std::string_view message);
  // Publishes to the clients of this node only.
  std::size_t notify(Space space, std::string_view channel, std::string_view message);
  // Delivers the messages that peers have published since the last call. Call it before the
  // sessions are flushed.
  void deliver_from_peers();

  [[nodiscard]] std::vector<std::string_view> channels(Space space) const;
  [[nodiscard]] std::size_t listeners(Space space, std::string_view channel) const;
  // The same for the clients of all other connected nodes.
  [[nodiscard]] std::size_t elsewhere(Space space, std::string_view channel) const;
  // How many clients a message would reach, as the answer of PUBLISH has it: without the patterns
  // of other nodes.
  [[nodiscard]] std::size_t reach(Space space, std::string_view channel) const;
  [[nodiscard]] std::size_t patterns() const { return patterns_.size(); }

 private:
  using Listeners = std::map<std::uint64_t, Session*>;
  struct Pattern {
    Glob glob;
    Listeners listeners;
  };

  using Names = std::map<std::string, Listeners, std::less<>>;

  std::size_t pass_on(const Listeners& listeners, const std::vector<std::string_view>& parts);
  [[nodiscard]] Names& names(Space space) { return space == Space::shard ? shards_ : channels_; }
  [[nodiscard]] const Names& names(Space space) const {
    return space == Space::shard ? shards_ : channels_;
  }
  [[nodiscard]] replica::Channels& others() { return backend_.replica().channels(); }

  Backend& backend_;
  PushBudget& budget_;
  Names channels_;
  Names shards_;
  std::map<std::string, Pattern, std::less<>> patterns_;
};

}  // namespace starling::resp
