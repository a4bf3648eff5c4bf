// Writes the messages of the MQTT bridge, and its state, to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/feed/mqtt/mqtt_status.h"

namespace starling::cli {

struct InboundMessage {
  std::string topic;
  std::string payload;
  bool is_for_stream = false;
  bool is_retained = false;  // its publisher has asked for that
  bool is_replay = false;    // a retained message that comes because of a subscription
  MessageExpiry expiry{};
  std::string publisher{};  // see Broker::Received
};

// Every function waits until the node answers. Only one thread may use it.
//
// A replay may be older than its key, and MQTT gives no times. So a hash at the node has the digest
// of the latest retained message of each key, and a replay with that digest is nothing new.
class MessageStore {
 public:
  MessageStore(const BridgePlan& plan, BridgeStatus& status);

  // Runs a command on a key of bridge_state_prefix. If the user lacks a permission for that, this
  // and all later calls return nil.
  starling::RedisReply run_on_state(RedisCommand command, CommandCode code = CommandCode::redis);
  [[nodiscard]] bool has_state() const { return has_state_; }

  // Between these two calls, messages may come that are newer than a replay of the same key.
  void expect_replays(const std::string& client_id);
  void replays_requested() { tracks_keys_ = false; }
  // Records in the hash that it has all digests of this session. Without that field, as after an
  // eviction, a key may be newer than a replay that has no digest.
  void mark_digests_complete(const std::string& client_id);
  // Until the next `mark_digests_complete`, also of a later run, replays only add keys.
  void mark_broker_rollback(const std::string& client_id);

  // Returns when each message is stored, or can never be.
  void store(std::vector<InboundMessage> messages);

 private:
  struct Write {
    std::string topic;
    std::vector<Command> commands{};
    bool is_delete = false;
    bool is_dropped = false;
  };

  struct KnownMessage {
    std::string digest;       // empty: the key has no retained message
    std::int64_t ttl_s = -1;  // of the digest; negative: none
  };

  // An error is final: no retry helps.
  Result<Reply> execute(const std::vector<Command>& commands);
  starling::RedisReply run_all_on_state(const std::vector<Command>& commands);
  void write(std::span<Write> writes);
  [[nodiscard]] std::map<std::string, KnownMessage> load_known_messages(
      const std::vector<InboundMessage>& messages);
  [[nodiscard]] bool is_seen(const InboundMessage& replay, const std::string& digest,
                             const KnownMessage& known) const;
  [[nodiscard]] std::vector<RedisCommand> commands_for(InboundMessage message,
                                                       const std::string& digest,
                                                       bool only_adds) const;
  void track_key(const InboundMessage& message);
  void leave_session();
  void try_former_session(const std::vector<InboundMessage>& messages);

  const BridgePlan& plan_;
  BridgeStatus& status_;
  const std::string digests_key_;
  std::optional<Client> node_{plan_.node};
  // Has the token of the bridge's writes that the node lacks, as after a failover.
  std::optional<Client> former_session_;
  std::chrono::steady_clock::time_point next_session_try_;
  OperationId operation_;
  bool has_state_ = true;
  bool skips_ttl_commands_ = false;
  bool tracks_keys_ = false;
  bool keeps_all_keys_ = false;  // newer_topics_ is full
  bool lacks_digests_ = false;
  bool has_broker_rollback_ = false;
  std::string completion_field_;  // see mark_digests_complete
  std::chrono::steady_clock::time_point replays_expected_at_;
  // The hashes of topics whose latest message on this connection was not retained.
  std::unordered_set<std::uint64_t> newer_topics_;
};

}  // namespace starling::cli
