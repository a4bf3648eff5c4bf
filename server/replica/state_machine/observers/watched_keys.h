// The keys that clients watch (WATCH), and whether they were written since.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <unordered_map>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/internal_db.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// Counts the writes to watched keys, by clients of this node and by other nodes.
// Runs on: main thread.
class WatchedKeys {
 public:
  struct Stamp {
    std::uint64_t writes = 0;
    std::uint64_t additions = 0;  // the writes that remove nothing
  };

  // Each `watch` needs one `unwatch`.
  [[nodiscard]] Stamp watch(const ObjectKey& key);
  void unwatch(const ObjectKey& key);
  // True if the key was written after `watch` returned `since`. Requires that the key is watched.
  // If it has not `existed` then, the delete of its expired data does not count.
  [[nodiscard]] bool changed(const ObjectKey& key, Stamp since, bool existed) const;

  [[nodiscard]] bool is_watched(const ObjectKey& key) const {
    return !keys_.empty() && keys_.contains(key);
  }
  // Counts an operation on one key.
  void wrote(const Op& op);
  // Counts the delete of all keys of a database, or of all databases. Only keys that existed count
  // as written.
  void emptied(const Op& op, const std::function<bool(const ObjectKey&)>& existed);
  void wrote_everything();  // after a state transfer

  // Grows when something in `internal_db` may have changed.
  [[nodiscard]] std::uint64_t internal_writes() const { return internal_writes_; }

 private:
  struct Watched {
    std::size_t watchers = 0;
    Stamp stamp;
  };
  std::unordered_map<ObjectKey, Watched, ObjectKeyHash> keys_;
  std::uint64_t internal_writes_ = 0;
};

}  // namespace starling::replica
