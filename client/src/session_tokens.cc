#include "client/src/session_tokens.h"

#include <algorithm>
#include <set>
#include <utility>

#include "crdt/origin_stream.h"
#include "crdt/varint.h"

namespace starling {

void SessionTokens::join(shard::ShardId shard, const VersionVector& seen) {
  if (shard == 0) {
    unsharded_.join(seen);
    return;
  }
  const auto [entry, is_new] = seen_.try_emplace(shard);
  entry->second.join(seen);
  unknown_shards_ += is_new && !ancestors_.contains(shard) ? 1U : 0U;
}

bool SessionTokens::join(std::string_view bytes) {
  ByteReader in(bytes);
  std::vector<std::pair<shard::ShardId, VersionVector>> parts;
  while (in.ok() && !in.at_end()) {
    const shard::ShardId shard = parts.empty() ? 0 : in.be<std::uint64_t>();
    parts.emplace_back(shard, read_version_vector(in));
  }
  if (!in.ok()) {
    return false;
  }
  for (const auto& [shard, seen] : parts) {
    join(shard, seen);
  }
  return true;
}

std::string SessionTokens::encode() const {
  std::string bytes;
  put_version_vector(bytes, unsharded_);
  for (const auto& [shard, seen] : seen_) {
    put_be(bytes, shard);
    put_version_vector(bytes, seen);
  }
  return bytes;
}

void SessionTokens::clear() {
  unsharded_.clear();
  for (auto& [shard, seen] : seen_) {
    seen.clear();
  }
}

void SessionTokens::attach(wire::Request& request, shard::ShardId shard) const {
  request.token = unsharded_;
  request.shard = 0;
  const auto add = [&](shard::ShardId id) {
    if (const auto seen = seen_.find(id); seen != seen_.end()) {
      request.token.join(seen->second);
      request.shard = id;
    }
  };
  if (const auto line = ancestors_.find(shard); line != ancestors_.end()) {
    std::ranges::for_each(line->second, add);
  }
  add(shard);
}

std::optional<std::vector<shard::Slot>> SessionTokens::slots_with_writes(
    const shard::Routes& routes) const {
  std::set<shard::Slot> slots;
  const auto add_owners = [&](shard::ShardId id) {
    bool has_owner = false;
    for (const shard::Route& route : routes) {
      if ((id == 0 || route.claim.is_or_descends_from(id)) && !route.claim.slots.empty()) {
        slots.insert(route.claim.slots.ranges().front().first);
        has_owner = true;
      }
    }
    return has_owner;
  };
  if (!unsharded_.empty()) {
    add_owners(0);
  }
  for (const auto& [id, seen] : seen_) {
    if (!seen.empty() && !add_owners(id)) {
      return std::nullopt;
    }
  }
  return std::vector(slots.begin(), slots.end());
}

void SessionTokens::learn_ancestors(const shard::Routes& routes) {
  for (const shard::Route& route : routes) {
    const std::vector<shard::ShardId>& line = route.claim.ancestors;
    ancestors_[route.claim.id] = line;
    for (auto ancestor = line.begin(); ancestor != line.end(); ++ancestor) {
      ancestors_.try_emplace(*ancestor, line.begin(), ancestor);
    }
  }
}

bool SessionTokens::descends(shard::ShardId shard, shard::ShardId from) const {
  const auto line = ancestors_.find(shard);
  return from == 0 || (line != ancestors_.end() && std::ranges::count(line->second, from) > 0);
}

}  // namespace starling
