// Follows the changes of members and slots that concern clients for Redis Cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace starling::resp {

class Server;

// Runs on: main thread.
class ClusterWatch {
 public:
  explicit ClusterWatch(Server& server) : server_(server) {}

  // Ends the subscriptions of shard channels whose slots have moved. Called after each tick.
  void follow_slots();
  // Notices members that have come or gone, and changed users and functions. Called once a second,
  // and by READONLY.
  void look();
  // How often the ready members have changed. Always 0 unless the node answers as a cluster.
  [[nodiscard]] std::uint64_t member_changes() const { return member_changes_; }

 private:
  void look_at_members();
  void publish_access_digest();

  Server& server_;
  std::uint64_t shard_revision_ = 0;
  std::optional<std::uint64_t> digested_writes_;  // WatchedKeys::internal_writes
  std::vector<std::uint64_t> members_;            // that are ready
  std::uint64_t member_changes_ = 0;
};

}  // namespace starling::resp
