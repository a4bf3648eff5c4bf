// The masters of a Redis Cluster and the slots that each of them has.
#pragma once

#include <bitset>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/redis/redis_connection.h"
#include "wire/resp/key_slot.h"

namespace starling::migration {

inline constexpr std::size_t cluster_slots = resp::slot_count_of_cluster;
using SlotSet = std::bitset<cluster_slots>;
// Adds the slots from `first` to `last`, as far as there are such slots.
void add_slots(SlotSet& slots, std::uint64_t first, std::uint64_t last);

struct ClusterMap {
  // The address of the master of each slot, "host:port". Empty: nobody has the slot.
  std::vector<std::string> owners = std::vector<std::string>(cluster_slots);
  std::map<std::uint16_t, std::string> moves;  // open slots, and the address that each moves to
  std::string fingerprint;  // differs if a slot was moved meanwhile, even there and back

  [[nodiscard]] std::vector<std::string> masters() const;  // those that have slots
  // Puts other names in the place of addresses.
  void rename(const std::map<std::string, std::string>& names);
  // The slots that have, or had, another place in `before`.
  [[nodiscard]] std::vector<std::uint16_t> moved_since(const ClusterMap& before) const;
};

// Connects to the nodes of a cluster with the login and the certificates of the first address.
class RedisCluster {
 public:
  // nullopt: the server is alone.
  [[nodiscard]] static RedisResult<std::optional<RedisCluster>> find(
      RedisConnection& redis, const RedisServer& server, std::chrono::milliseconds timeout);

  // Asks all masters, because only the two that move a slot know of it.
  [[nodiscard]] RedisResult<ClusterMap> map();
  // The connection to a node, which stays open until `drop`. The error names the node.
  [[nodiscard]] RedisResult<RedisConnection*> node(const std::string& address);
  void drop(const std::string& address) { nodes_.erase(address); }
  [[nodiscard]] RedisServer server_at(const std::string& address) const;
  // The same cluster, for another thread.
  [[nodiscard]] RedisCluster unconnected() const {
    RedisCluster copy(server_, timeout_);
    copy.known_ = known_;
    return copy;
  }

 private:
  RedisCluster(RedisServer server, std::chrono::milliseconds timeout)
      : server_(std::move(server)), timeout_(timeout), known_({server_.url.address()}) {}

  RedisServer server_;
  std::chrono::milliseconds timeout_;
  std::vector<std::string> known_;  // nodes to ask for the map
  std::map<std::string, RedisConnection> nodes_;
};

// The reply "MOVED 3999 10.0.0.1:6381" or "ASK …" names the node that has the slot, perhaps without
// the host if that is the one that answered.
struct Redirect {
  std::uint16_t slot = 0;
  std::string address;
  bool asks = false;  // only for the next command, which needs ASKING before it
};
[[nodiscard]] std::optional<Redirect> redirect_of(const RedisReply& reply, std::string_view from);

}  // namespace starling::migration
