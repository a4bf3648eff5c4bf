// The member list of the cluster, with addresses.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/types/stream.h"
#include "wire/messages.h"

namespace starling::replica {

// Facts about members. Nodes exchange them in Hello and MemberFacts and store them across restarts.
// For each node the facts with the higher revision win, so a node that moved is found again.
// Only a node itself revises its facts, with one exception: a node that was forgotten stays
// forgotten, whatever it says later (R8.2).
// The list has at most `capacity` nodes, because a Hello contains all of it. Further nodes
// replicate with the nodes that they dial, but no other node learns of them.
// Runs on: main thread.
class Members {
 public:
  static constexpr std::size_t capacity = wire::max_members;

  // Adds or updates the facts of a node. Returns true if the list changed.
  bool merge(const wire::Member& member);
  // For the other half of a split, whose facts must not be merged again.
  void erase(std::uint64_t node);
  [[nodiscard]] const wire::Member* find(std::uint64_t node) const;
  [[nodiscard]] bool has_left(std::uint64_t node) const {
    const wire::Member* member = find(node);
    return member != nullptr && member->state == wire::MemberState::left;
  }
  [[nodiscard]] const std::vector<wire::Member>& all() const { return members_; }
  [[nodiscard]] std::size_t size() const { return members_.size(); }
  [[nodiscard]] bool has_room_for(std::uint64_t node) const {
    return members_.size() < capacity || find(node) != nullptr;
  }
  // The tag of the IDs that this node makes for streams. Nodes with the same list find the same
  // tags, and no two members have one.
  [[nodiscard]] StreamTag stream_tag(std::uint64_t node) const;
  // A hash over all facts. Nodes with the same facts have the same hash.
  [[nodiscard]] std::uint64_t hash() const { return hash_; }

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<Members> decode(std::string_view bytes);

 private:
  std::vector<wire::Member> members_;  // sorted by node id
  std::uint64_t hash_ = 0;             // stored, because every tick needs it
};

using NodeIds = std::vector<std::uint64_t>;
[[nodiscard]] std::string encode_node_ids(const NodeIds& nodes);
[[nodiscard]] NodeIds decode_node_ids(std::string_view bytes);

// The feature level that each member has announced, by node id.
using FeatureLevels = std::map<std::uint64_t, std::uint32_t>;
[[nodiscard]] std::string encode_features(const FeatureLevels& levels);
[[nodiscard]] FeatureLevels decode_features(std::string_view bytes);  // empty if they are corrupt

}  // namespace starling::replica
