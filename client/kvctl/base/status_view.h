// The status of a node and its cluster, parsed from the node's JSON. A missing field keeps its
// default, because the node may run an older or newer version.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"
#include "wire/shard/routes.h"

namespace starling::cli {

struct MemberView {
  std::string name;
  std::string node;
  std::string client;
  std::string zone;     // empty: none, or unknown
  std::string state;    // up, down, cut, left
  std::string fitness;  // see wire/shard/fitness.h; empty if the asked node is older than 0.4.0
  bool self = false;
  bool version_equal = false;
  std::int64_t behind_ops = 0;
  std::int64_t ahead_ops = 0;
  std::int64_t last_heard_ms = -1;
  std::string digest;
  bool converged = false;
  bool has_format_4 = false;   // false, too, if it is unreachable
  bool may_forget = false;     // it is down, and no other member hears it
  bool slow = false;           // the asked node gets its answers too late and prefers other members
  bool is_compressed = false;  // the link from the asked node
  std::int64_t bytes_before_compression = 0;
  std::int64_t bytes_after_compression = 0;

  [[nodiscard]] bool reachable() const { return self || state == "up"; }
  [[nodiscard]] bool is_unreachable() const { return !reachable() && state != "left"; }
};

struct StrongRule {
  std::optional<std::uint8_t> db;
  std::string prefix;
  bool is_in_force = false;

  [[nodiscard]] std::string options() const;  // of `kvctl strong add`, quoted for a shell
};

struct StrongView {
  std::string leader;  // empty: the node hears none
  std::int64_t term = 0;
  std::int64_t commit_us = 0;
  std::vector<std::pair<std::string, bool>> voters;  // the name, and whether it is connected
  std::vector<StrongRule> rules;
  std::vector<std::string> problems;
  bool follows_callers = false;
};
// For a terminal: "b, term 3, commits take 1.2 ms".
[[nodiscard]] std::string leader_line(const StrongView& strong);

struct SplitView {
  std::string step;       // collect, spread, part, seal or sweep
  std::string other;      // the name of the other half
  std::string waits_for;  // may be empty
  std::int64_t permille = 0;

  [[nodiscard]] std::string text() const;  // "split with s3: sweep, 40%"
};

struct ShardView {
  shard::ShardId id = 0;
  std::string name;
  shard::Slots slots;  // that the node serves
  std::vector<std::string> problems;
  std::optional<SplitView> split;
  std::set<std::string> rules{};  // of strong keys, as StrongRule::options

  [[nodiscard]] std::string text() const;  // "shard s1, slots 0-8191"
};

struct StatusView {
  std::string cluster;
  std::string name;
  std::string node;
  std::string redis;  // the address for Redis clients
  bool ready = false;
  bool ready_for_writes = false;  // as /readyz: false on a full disk, too
  bool converged = false;
  std::int64_t disk_format = 0;  // 0: the node does not tell
  bool disk_full = false;
  std::string expelled;  // why the members refuse this node permanently; empty if they do not
  std::string version;
  std::string digest;
  std::string certificate_expires;  // of the asked node; empty without TLS
  std::string stalled;  // why the node does not accept entries of a peer; empty if it accepts all
  std::int64_t cells = -1;
  std::int64_t evicted_keys = -1;    // since the node started; -1 without --max-data
  std::vector<std::string> reasons;  // why the node is not ready, or problems of a ready node
  std::vector<MemberView> members;
  std::vector<std::string> predecessors;  // node ids
  std::optional<StrongView> strong;       // empty if the cluster has no voters
  std::optional<ShardView> shard;
  std::optional<bool> has_join;    // --join names another node; a node before 0.4.0 does not tell
  bool disk_low = false;           // writes are refused before another tenth of the disk is used
  bool is_corrupt = false;         // the stored data; only in an overview
  std::int64_t corrupt_at_ms = 0;  // when the node last found corruption, or 0; likewise
  std::int64_t epoch = 0;          // grows with each start of the node; likewise
  std::int64_t disk_free_bytes = -1;  // -1: the node does not tell
  std::int64_t disk_total_bytes = -1;
  // Sentences about two other members without a link, and about the removals of the last week.
  std::vector<std::string> broken_links;
  std::vector<std::string> removals;

  // The digest that more than half of the reachable members have, at the version of the asked node.
  [[nodiscard]] std::optional<std::string> majority_digest() const;
};

[[nodiscard]] Expected<StatusView> parse_status(std::string_view json);

}  // namespace starling::cli
