#include "client/kvctl/migrate/load/cluster_loader.h"

#include <memory>
#include <utility>

namespace starling::cli {

ClusterLoader::ClusterLoader(Shards& shards, const KeyLoader::Options& options)
    : shards_(shards), pace_(options.keys_a_second) {
  for (Shard& shard : shards) {
    loaders_.emplace_back(shard.session, options, [this] { pace_.wait(keys_); });
  }
}

bool ClusterLoader::add(migration::RedisPart part) {
  keys_ += part.first ? 1 : 0;
  KeyLoader& loader = loaders_[owner_index(shards_, part.key)];
  return loader.add(std::move(part));
}

void ClusterLoader::when_loaded(const std::function<void()>& then) {
  const auto missing = std::make_shared<std::size_t>(loaders_.size());
  for (KeyLoader& loader : loaders_) {
    loader.when_loaded([missing, then] {
      if (--*missing == 0) {
        then();
      }
    });
  }
}

std::optional<Failure> ClusterLoader::finish() {
  std::optional<Failure> first;
  for (KeyLoader& loader : loaders_) {
    if (auto failure = loader.finish(); !first) {
      first = std::move(failure);
    }
  }
  return first;
}

std::uint64_t ClusterLoader::refused_keys() const {
  std::uint64_t keys = 0;
  for (const KeyLoader& loader : loaders_) {
    keys += loader.refused_keys();
  }
  return keys;
}

migration::LeftOut ClusterLoader::left_out() const {
  migration::LeftOut all;
  for (const KeyLoader& loader : loaders_) {
    all.add(loader.left_out());
  }
  return all;
}

}  // namespace starling::cli
