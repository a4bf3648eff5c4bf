// Where the next read of a consumer group may find an entry.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>

#include "crdt/entry.h"
#include "crdt/types/stream_group.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::replica {

// Remembers for each group an ID below which every entry was delivered, so that a read need not
// pass over the whole stream. The memory of this node only: after a restart the first read looks at
// all entries.
// Runs on: main thread.
class GroupStarts {
 public:
  // `era` tells a group from an earlier one of the same name.
  [[nodiscard]] StreamId find(const ObjectKey& key, std::string_view group,
                              StreamGroup::Era era) const {
    const auto groups = keys_.find(key);
    if (groups == keys_.end()) {
      return {};
    }
    const auto start = groups->second.find(group);
    return start == groups->second.end() || start->second.era != era ? StreamId{}
                                                                     : start->second.from;
  }
  void note(const ObjectKey& key, std::string_view group, StreamGroup::Era era,
            const StreamId& from) {
    constexpr std::size_t max_count = 100'000;
    if (count_ >= max_count) {
      clear();
    }
    auto& groups = keys_[key];
    const auto [start, is_new] = groups.try_emplace(std::string(group));
    count_ += is_new ? 1 : 0;
    start->second = {era, from};
  }
  // An entry may have come with an ID below others. A removal may also take away what one of
  // several nodes has noted about a group.
  void wrote(const Op& op) {
    if (keys_.empty()) {
      return;
    }
    const CellKind kind = op.key.cell.kind();
    if (const auto* kill = std::get_if<Kill>(&op.change)) {
      kill->level == ScopeLevel::key        ? forget(op.key.object)
      : kill->level == ScopeLevel::database ? forget_database(op.key.object.db)
                                            : clear();
    } else if (std::holds_alternative<Remove>(op.change)) {
      if (kind == CellKind::stream_state && op.key.cell.subkey().starts_with(group_prefix)) {
        forget_group(op.key.object, op.key.cell.subkey().substr(1));
      }
    } else if (kind == CellKind::stream_entry) {
      came(op.key.object, stream_id(op.key.cell.subkey()));
    }
  }
  void clear() {
    keys_.clear();
    count_ = 0;
  }

 private:
  void came(const ObjectKey& key, const StreamId& id) {
    if (const auto groups = keys_.find(key); groups != keys_.end()) {
      for (auto& [group, start] : groups->second) {
        start.from = std::min(start.from, id);
      }
    }
  }
  void forget(const ObjectKey& key) {
    if (const auto groups = keys_.find(key); groups != keys_.end()) {
      count_ -= groups->second.size();
      keys_.erase(groups);
    }
  }
  void forget_group(const ObjectKey& key, std::string_view group) {
    if (const auto groups = keys_.find(key); groups != keys_.end()) {
      count_ -= groups->second.erase(std::string(group));
      if (groups->second.empty()) {
        keys_.erase(groups);
      }
    }
  }
  void forget_database(std::uint8_t db) {
    std::erase_if(keys_, [&](const auto& one) {
      count_ -= one.first.db == db ? one.second.size() : 0;
      return one.first.db == db;
    });
  }

  struct Start {
    StreamGroup::Era era;
    StreamId from;
  };
  std::unordered_map<ObjectKey, std::map<std::string, Start, std::less<>>, ObjectKeyHash> keys_;
  std::size_t count_ = 0;
};

}  // namespace starling::replica
