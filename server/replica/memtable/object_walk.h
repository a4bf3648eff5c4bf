// All objects of a group, in the order of the state database.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/memtable/memtable.h"
#include "storage/store.h"

namespace starling::replica {

// Visits every object that is stored or dirty, and shows its cells as readers see them. Clean
// objects do not come into memory: they are read from their rows, only as far as the visitor
// asks, and a seek skips the rest.
// The walk may return an object that has no visible cell. Valid until the memtable changes.
// Runs on: main thread.
class ObjectWalk {
 public:
  ObjectWalk(MemTable& memtable, std::uint64_t from_place);

  [[nodiscard]] bool valid() const { return object_ != nullptr; }
  [[nodiscard]] std::uint64_t place() const { return place_; }
  [[nodiscard]] const ObjectKey& object() const { return *object_; }
  // Visits every cell that is not empty, in the order of names, until the visitor stops. May be
  // called once for each object.
  [[nodiscard]] StoreResult<void> cells(const MemTable::Visit& visit);
  // Like `cells`, but may leave out the cells that are no counters.
  [[nodiscard]] StoreResult<void> counters(const MemTable::Visit& visit);
  void next();
  // Ends the walk, and keeps its iterator for a walk from `place` on. Requires that this one has
  // passed exactly the objects before that place, and has not read the cells of the present one.
  void suspend(std::uint64_t place);
  // The error that ended the walk early, if there was one.
  [[nodiscard]] const StoreResult<void>& status() const { return status_; }

 private:
  void choose();
  void read_dirty();
  void read_stored();
  void skip_rows(const std::string& prefix);
  [[nodiscard]] StoreResult<void> stored_cells(const MemTable::Visit& visit);

  MemTable& memtable_;
  std::unique_ptr<Snapshot> snapshot_;
  std::unique_ptr<RowIterator> rows_;
  std::optional<ObjectKey> stored_;  // the object whose rows come next
  std::uint64_t stored_place_ = 0;
  std::string stored_prefix_;
  // The next dirty objects; those from `next_dirty_` on are not visited yet.
  struct Dirty {
    std::uint64_t place;
    ObjectKey object;
  };
  std::vector<Dirty> dirty_;
  std::size_t next_dirty_ = 0;
  std::uint64_t dirty_from_;           // the key hash behind them
  const ObjectKey* object_ = nullptr;  // points into `dirty_`, or to `stored_`
  std::uint64_t place_ = 0;
  StoreResult<void> status_;
};

}  // namespace starling::replica
