// Decides which scripts, function libraries and users of a backup come back.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/backup/node_queries.h"
#include "client/kvctl/redis/redis_connection.h"
#include "crdt/internal_db.h"
#include "crdt/object_record.h"

namespace starling::backup {

// The part of database 255 that the cluster lacks and that comes back.
struct ClusterChanges {
  std::set<std::string> scripts;  // by SHA-1
  std::set<std::string> libraries;
  std::set<std::string> users;
  bool needs_login = false;           // the user `default` comes back with a password, or off
  std::vector<std::string> warnings;  // about those that stay away, or could not be checked
  std::vector<std::string> records;   // to restore
};

// True, too, if this user may not scan: a cluster that has such a user is in use.
[[nodiscard]] Result<bool> has_keys(NodeQueries& node);

// The state of a user or library at a shard, compared with the backup.
enum class FieldState : std::uint8_t {
  same,
  missing,
  changed,  // another text, a removed user, or another library with one of the functions
};
// `field` is a record of database 255 with one field.
[[nodiscard]] Result<FieldState> field_state(cli::Session& session, NodeQueries& node,
                                             const ObjectRecord& field);

struct ShardDifference {
  FieldState state = FieldState::same;
  std::string shard{};
};

// Three things stay away because they would harm a living cluster: a library with a function that
// another library has now, a user or library that differs at a shard outside the restore, and
// the user `default` if the cluster has keys. Writes nothing.
class ClusterData {
 public:
  using HasKeys = std::function<Result<bool>()>;  // asks all shards that are restored
  // Returns the shard outside the restore at which the field differs most.
  using FindChange = std::function<Result<ShardDifference>(const ObjectRecord& field)>;

  // `wants_default_user`: it comes back even if the cluster has keys.
  ClusterData(cli::Session& session, NodeQueries& node, bool wants_default_user, HasKeys has_keys,
              FindChange find_change)
      : session_(session),
        node_(node),
        wants_default_user_(wants_default_user),
        has_keys_(std::move(has_keys)),
        find_change_(std::move(find_change)) {}

  // Call it once, before any key is restored.
  [[nodiscard]] Result<ClusterChanges> compare(const std::vector<std::string>& records);

 private:
  [[nodiscard]] Result<std::set<std::string_view>> missing_fields(const ObjectRecord& record);
  [[nodiscard]] Result<void> compare_record(const ObjectRecord& record);
  [[nodiscard]] Result<ShardDifference> difference_to_shards(const ObjectRecord& record,
                                                             const std::string& name);
  // These return true if the field is to be restored.
  [[nodiscard]] Result<bool> admit(const ObjectRecord& record, const std::string& name);
  [[nodiscard]] Result<bool> admit_beside_shards(const ObjectRecord& record,
                                                 const std::string& name);
  [[nodiscard]] bool admit_library(const std::string& name, std::string_view code);
  [[nodiscard]] Result<bool> admit_user(const std::string& name,
                                        const std::vector<std::string_view>& texts);

  cli::Session& session_;
  NodeQueries& node_;
  bool wants_default_user_;
  HasKeys has_keys_;
  FindChange find_change_;
  std::optional<migration::RedisConnection> node_redis_;
  ClusterChanges changes_;
};

}  // namespace starling::backup
