// The keys on which clients are blocked (BLPOP), and the writes to these keys.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/small_vector.h"
#include "crdt/stream_group.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::replica {

// Runs on: core strand.
class BlockedKeys {
 public:
  struct Written {
    ObjectKey key;
    std::uint64_t node = 0;  // the node whose client wrote
    bool took = false;       // the write removed an element, or delivered entries to a consumer
  };

  void await(const ObjectKey& key) { awaited_.try_emplace(key); }
  void forget(const ObjectKey& key) { awaited_.erase(key); }
  [[nodiscard]] bool is_awaited(const ObjectKey& key) const { return awaited_.contains(key); }

  void wrote(const Op& op, std::uint64_t node) {
    if (awaited_.empty()) {
      return;
    }
    const auto found = awaited_.find(op.key.object);
    if (found == awaited_.end()) {
      return;
    }
    const CellKind kind = op.key.cell.kind();
    const std::string_view subkey = op.key.cell.subkey();
    if (kind == CellKind::stream_state && !subkey.empty() && !subkey.starts_with(group_prefix)) {
      return;  // a consumer or a pending entry, which is nothing to wait for
    }
    // Any other removal may make a list visible, because objects of two types may lie under one
    // key.
    const auto* const assign = std::get_if<Assign>(&op.change);
    const bool took =
        assign != nullptr
            ? kind == CellKind::stream_state && is_stream_delivery(subkey, assign->bytes)
            : std::holds_alternative<Remove>(op.change) &&
                  (kind == CellKind::list_element || kind == CellKind::scored_member);
    const std::pair what(node, took);
    if (std::ranges::find(found->second, what) == found->second.end()) {
      found->second.push_back(what);
      written_.push_back({op.key.object, node, took});
    }
  }
  // After a state transfer: an element may have been added to any key.
  void wrote_everything() {
    written_.clear();
    for (auto& [key, noted] : awaited_) {
      noted.clear();
      written_.push_back({key});
    }
  }
  // The writes since the last call, each combination of key, node and `took` once.
  [[nodiscard]] std::vector<Written> take() {
    for (const Written& written : written_) {
      if (const auto found = awaited_.find(written.key); found != awaited_.end()) {
        found->second.clear();
      }
    }
    return std::exchange(written_, {});
  }

 private:
  using Noted = SmallVector<std::pair<std::uint64_t, bool>, 2>;
  std::unordered_map<ObjectKey, Noted, ObjectKeyHash> awaited_;
  std::vector<Written> written_;
};

}  // namespace starling::replica
