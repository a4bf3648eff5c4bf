// Reads all keys of a running Redis or of all masters of a cluster, over lost connections, too.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/redis_source.h"

namespace starling::migration {

// The number of keys in the databases that are wanted, on all masters of a cluster.
[[nodiscard]] RedisResult<std::uint64_t> count_keys(
    const RedisServer& server, std::optional<RedisCluster>& cluster,
    const std::function<bool(std::uint32_t db)>& wants_db, std::chrono::milliseconds timeout);

// Keys that move to another master of a cluster meanwhile are read at both ends, so none is missed.
class LiveSource {
 public:
  struct Options {
    RedisSource::Options source;                // `key_done` may be empty
    std::chrono::milliseconds retry_for{0};     // after each lost connection
    std::chrono::milliseconds timeout{60'000};  // for one reply
    // The position from which to read the server process with this run id.
    std::function<ScanPosition(const std::string& run_id)> begin;
    // Gets a sentence, such as "the connection to 10.0.0.1:6379 was lost; trying again".
    std::function<void(const std::string&)> notify;
  };
  LiveSource(RedisServer server, std::optional<RedisCluster>& cluster, Options options);

  [[nodiscard]] RedisResult<void> read();
  [[nodiscard]] std::uint64_t keys() const;  // that were read completely; each counts once
  [[nodiscard]] const LeftOut& left_out() const { return left_out_; }
  [[nodiscard]] bool is_stopped() const { return stopped_; }

 private:
  using Done = RedisResult<void>;
  using Slots = std::set<std::uint16_t>;
  using Counts = std::vector<std::uint64_t>;
  struct Pause;  // between two attempts

  Done read_server(const RedisServer& server);
  Done read_cluster();
  [[nodiscard]] bool was_replaced(const std::string& address);
  void watch_slots();
  void note_moves(const ClusterMap& now);
  Done read_slots(const Slots& slots, const ClusterMap& map);
  Done read_slot(const std::string& address, std::uint16_t slot, bool asks);
  Done read_keys_of_slot(RedisConnection& redis, std::uint16_t slot, bool asks);
  [[nodiscard]] RedisResult<ClusterMap> map_of_cluster();
  Done end_of(const RedisSource& source, Done result);

  RedisServer server_;
  std::optional<RedisCluster>& cluster_;
  Options options_;
  Counts keys_;     // of each slot; one without a cluster
  ClusterMap map_;  // as it was when we looked last
  std::chrono::steady_clock::time_point looked_{};
  Slots moved_;
  LeftOut left_out_;
  bool stopped_ = false;
};

}  // namespace starling::migration
