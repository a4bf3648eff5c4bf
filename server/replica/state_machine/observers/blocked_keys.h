// The keys on which clients are blocked (BLPOP), and the writes to these keys.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/types/stream_group.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::replica {

// Runs on: main thread.
class BlockedKeys {
 public:
  enum class Effect : std::uint8_t {
    changed,
    removed,  // an element of a list or sorted set, by any command but a blocking pop
    took,     // a blocking pop, or a delivery to a consumer of a group
  };
  struct Write {
    std::uint64_t node = 0;  // the node whose client wrote
    Effect effect = Effect::changed;
    std::string group{};  // of a delivery

    friend bool operator==(const Write&, const Write&) = default;
  };
  struct Written {
    ObjectKey key;
    Write write{};
  };

  void await(const ObjectKey& key) { awaited_.try_emplace(key); }
  void forget(const ObjectKey& key) { awaited_.erase(key); }
  [[nodiscard]] bool is_awaited(const ObjectKey& key) const { return awaited_.contains(key); }

  void wrote(const Entry& entry, const Op& op) {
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
    Write write{entry.origin.node};
    if (const auto* const assign = std::get_if<Assign>(&op.change)) {
      if (kind == CellKind::stream_state && is_stream_delivery(subkey, assign->bytes)) {
        write.effect = Effect::took;
        write.group = subkey.substr(1);
      }
    } else if (entry.is_blocking_pop) {
      write.effect = Effect::took;
    } else if (kind == CellKind::list_element || kind == CellKind::scored_member) {
      write.effect = Effect::removed;
    }
    if (std::ranges::find(found->second, write) == found->second.end()) {
      found->second.push_back(write);
      written_.push_back({op.key.object, std::move(write)});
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
  // The writes since the last call, without repetitions.
  [[nodiscard]] std::vector<Written> take() {
    for (const Written& written : written_) {
      if (const auto found = awaited_.find(written.key); found != awaited_.end()) {
        found->second.clear();
      }
    }
    return std::exchange(written_, {});
  }

 private:
  std::unordered_map<ObjectKey, std::vector<Write>, ObjectKeyHash> awaited_;
  std::vector<Written> written_;
};

}  // namespace starling::replica
