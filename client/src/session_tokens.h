// The writes that a session has seen: one version vector for each shard.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/messages.h"
#include "wire/shard/routes.h"

namespace starling {

// The id 0 stands for a cluster without shards. See "Shards" in docs/internals/client-protocol.md.
class SessionTokens {
 public:
  void join(shard::ShardId shard, const VersionVector& seen);
  // Joins the result of `encode`. False for other bytes, which change nothing.
  [[nodiscard]] bool join(std::string_view bytes);
  [[nodiscard]] std::string encode() const;
  void clear();

  // Sets the token of a request to this shard, with the vectors of the shards that it comes from.
  void attach(wire::Request& request, shard::ShardId shard) const;

  // True once an answer or a token has named a shard.
  [[nodiscard]] bool has_shards() const { return !seen_.empty(); }
  // One slot of each shard whose writes the session has seen. Nullopt if the routes lack such a
  // shard.
  [[nodiscard]] std::optional<std::vector<shard::Slot>> slots_with_writes(
      const shard::Routes& routes) const;

  void learn_ancestors(const shard::Routes& routes);
  [[nodiscard]] bool descends(shard::ShardId shard, shard::ShardId from) const;
  // Grows with each id that the known routes do not explain.
  [[nodiscard]] std::size_t unknown_shards() const { return unknown_shards_; }

 private:
  VersionVector unsharded_;
  std::map<shard::ShardId, VersionVector> seen_;
  std::map<shard::ShardId, std::vector<shard::ShardId>> ancestors_;
  std::size_t unknown_shards_ = 0;
};

}  // namespace starling
