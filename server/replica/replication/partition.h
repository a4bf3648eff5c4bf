// The nodes from which `kvctl partition` has cut this node.
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "server/replica/replication/members/members.h"

namespace starling::replica {

class Partition {
 public:
  // For both, an empty list means all nodes.
  void cut(const std::vector<std::uint64_t>& nodes) {
    is_total_ = is_total_ || nodes.empty();
    nodes_.insert(nodes.begin(), nodes.end());
  }
  void heal(const std::vector<std::uint64_t>& nodes, const Members& members, std::uint64_t self) {
    if (std::exchange(is_total_, false) && !nodes.empty()) {  // all other nodes stay cut
      for (const wire::Member& member : members.all()) {
        if (member.node != self) {
          nodes_.insert(member.node);
        }
      }
    }
    if (nodes.empty()) {
      nodes_.clear();
    }
    for (const std::uint64_t node : nodes) {
      nodes_.erase(node);
    }
  }

  [[nodiscard]] bool is_cut(std::uint64_t node) const { return is_total_ || nodes_.contains(node); }
  // True if unknown nodes are cut, too.
  [[nodiscard]] bool is_total() const { return is_total_; }

 private:
  std::set<std::uint64_t> nodes_;
  bool is_total_ = false;
};

}  // namespace starling::replica
