// Writes keys from a Redis into the shards that own them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "client/kvctl/base/shards.h"
#include "client/kvctl/migrate/load/key_loader.h"
#include "client/kvctl/os/pace.h"

namespace starling::cli {

// Has a KeyLoader for each shard, and the interface of one. Stores a reference to the shards.
class ClusterLoader {
 public:
  ClusterLoader(Shards& shards, const KeyLoader::Options& options);
  ClusterLoader(const ClusterLoader&) = delete;
  ClusterLoader& operator=(const ClusterLoader&) = delete;

  bool add(migration::RedisPart part);
  void when_loaded(const std::function<void()>& then);
  [[nodiscard]] std::optional<Failure> finish();

  [[nodiscard]] std::uint64_t keys() const { return keys_; }
  [[nodiscard]] std::uint64_t refused_keys() const;
  [[nodiscard]] migration::LeftOut left_out() const;

 private:
  const Shards& shards_;
  std::deque<KeyLoader> loaders_;
  Pace pace_;
  std::uint64_t keys_ = 0;  // added, perhaps in part
};

}  // namespace starling::cli
