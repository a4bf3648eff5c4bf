// Writes the lines of an export to a Redis or to the masters of a cluster.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/migrate/import/text/ndjson.h"
#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/redis_part.h"

namespace starling::cli {

// Each key replaces the Redis key of the same name.
class RedisTarget {
 public:
  [[nodiscard]] static migration::RedisResult<RedisTarget> open(
      const migration::RedisServer& server, std::chrono::milliseconds timeout);

  // The connection to the addressed server. Use these two only before the first `write`.
  [[nodiscard]] migration::RedisConnection& connection() { return redis_; }
  // The keys in all databases of the server, or of all masters.
  [[nodiscard]] migration::RedisResult<std::uint64_t> count_present_keys();

  // The commands that give a stream its last ID and its consumer groups. The lines have only its
  // entries. The error says why they are missing.
  using StreamState = std::function<migration::RedisResult<std::vector<std::vector<std::string>>>(
      std::uint8_t db, const std::string& key)>;
  void set_stream_state(StreamState ask) { stream_state_ = std::move(ask); }

  // Several lines of one key must come one behind the other. `asked_at_ms`: the Unix time from
  // which the times to live of the line count.
  migration::RedisResult<void> write(const ImportLine& line, std::int64_t asked_at_ms);
  void leave_out(const std::string& why) { left_out_.note(why, ""); }
  // Loads a function library into the server, or into each master. Call it when all is settled.
  migration::RedisResult<void> load_library(const std::string& code);
  // Waits for the replies to all open commands. The error names the key.
  migration::RedisResult<void> settle();
  // Call it behind the last line.
  migration::RedisResult<void> finish();

  [[nodiscard]] std::uint64_t keys() const { return keys_; }
  [[nodiscard]] const migration::LeftOut& left_out() const { return left_out_; }

 private:
  using Done = migration::RedisResult<void>;
  struct Open {  // a command without a reply
    std::string key;
    std::string node;                // of the cluster; empty without one
    std::vector<std::string> words;  // in a cluster, to send the command to another node
    std::uint8_t db = 0;
    bool claims = false;  // XCLAIM
    bool sets_field_deadline = false;
    bool sets_document = false;
    bool is_of_group = false;  // of the consumers of a stream
  };
  explicit RedisTarget(migration::RedisConnection redis) : redis_(std::move(redis)) {}

  // Selects the database for the next commands. False if that Redis does not have it.
  migration::RedisResult<bool> select(std::uint8_t db);
  // Selects the database at a master of a cluster, which must owe no reply.
  Done select_at(const std::string& master, std::uint8_t db);
  Done end_stream();
  Done add_stream_state();
  Done ask(const std::vector<std::string_view>& words, const std::string& key);
  [[nodiscard]] migration::RedisResult<migration::RedisConnection*> node(const std::string& at);
  Done check(const Open& command, const migration::RedisReply& reply);
  Done send_again(const Open& command, migration::RedisReply reply);

  migration::RedisConnection redis_;
  std::optional<migration::RedisCluster> cluster_;
  migration::ClusterMap map_;
  std::vector<Open> open_;
  std::uint8_t db_ = 0;
  std::map<std::string, std::uint8_t> dbs_of_masters_;  // selected there
  std::set<std::uint8_t> missing_dbs_;
  std::optional<std::pair<std::uint8_t, std::string>> last_;  // the key of the last line
  bool is_stream_ = false;                                    // and whether it is a stream
  std::optional<std::int64_t> stream_ends_ms_;
  StreamState stream_state_;
  bool counts_stream_entries_ = false;  // as Redis does since version 7
  std::uint64_t keys_ = 0;
  migration::LeftOut left_out_;
};

}  // namespace starling::cli
