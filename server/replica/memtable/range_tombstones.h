// Deletes of whole keys, of databases and of everything, which are not yet applied to the rows on
// disk.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/version_vector.h"
#include "server/replica/base/linear_hash_map.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::replica {

// A kill of a key, a database or the group that is not yet applied to the rows on disk (R3.6).
// Reads apply it. The next checkpoint deletes the rows and the tombstone in the same file.
// Example: `DEL fruit` in database 0 leaves {level: key, scope: (0, fruit), killed: the context of
// the delete}.
struct RangeTombstone {
  ScopeLevel level = ScopeLevel::key;
  ObjectKey scope;  // only the parts that the level needs
  VersionVector killed;
  bool everything = false;  // `killed` covers all that the disk has

  [[nodiscard]] bool covers(const ObjectKey& object) const {
    switch (level) {
      case ScopeLevel::key:
        return object == scope;
      case ScopeLevel::database:
        return object.db == scope.db;
      case ScopeLevel::group:
        return true;
    }
    return false;
  }
};

// There may be many tombstones of keys: one for each key that was deleted since the last
// checkpoint. So they are in a hash map. There is at most one for each database, and one for the
// group.
class RangeTombstones {
 public:
  // Joins the tombstone with an existing one of the same scope.
  void add(RangeTombstone tombstone) {
    if (tombstone.level == ScopeLevel::key) {
      Kill& kill = of_keys_.try_emplace(tombstone.scope, Kill()).first->second;
      kill.killed.join(tombstone.killed);
      kill.everything = kill.everything || tombstone.everything;
      return;
    }
    const auto same = std::ranges::find_if(wide_, [&](const RangeTombstone& m) {
      return m.level == tombstone.level && m.scope == tombstone.scope;
    });
    if (same == wide_.end()) {
      wide_.push_back(std::move(tombstone));
    } else {
      same->killed.join(tombstone.killed);
      same->everything = same->everything || tombstone.everything;
    }
  }
  void add(const RangeTombstones& others) {
    for (const auto& [key, kill] : others.of_keys_) {
      add({ScopeLevel::key, key, kill.killed, kill.everything});
    }
    for (const RangeTombstone& tombstone : others.wide_) {
      add(tombstone);
    }
  }

  // Calls `visit` with the context of every tombstone that covers the object.
  template <typename Visit>
  void for_each_over(const ObjectKey& object, const Visit& visit) const {
    if (const auto own = of_keys_.find(object); own != of_keys_.end()) {
      visit(own->second.killed);
    }
    for_each_wide_over(object, visit);
  }
  template <typename Visit>
  void for_each_wide_over(const ObjectKey& object, const Visit& visit) const {
    for (const RangeTombstone& tombstone : wide_) {
      if (tombstone.covers(object)) {
        visit(tombstone.killed);
      }
    }
  }
  [[nodiscard]] bool cover(const ObjectKey& object) const {
    return of_keys_.contains(object) || any_wide_over(object.db);
  }
  [[nodiscard]] bool any_wide_over(std::uint8_t db) const {
    return std::ranges::any_of(
        wide_, [&](const RangeTombstone& tombstone) { return tombstone.covers({db, {}}); });
  }
  // True if they have killed every register that the disk has of this object.
  [[nodiscard]] bool kill_everything(const ObjectKey& object) const {
    const auto own = of_keys_.find(object);
    return (own != of_keys_.end() && own->second.everything) ||
           std::ranges::any_of(wide_, [&](const RangeTombstone& tombstone) {
             return tombstone.everything && tombstone.covers(object);
           });
  }
  [[nodiscard]] bool any_wide() const { return !wide_.empty(); }
  [[nodiscard]] const auto& of_keys() const { return of_keys_; }

  [[nodiscard]] bool empty() const { return of_keys_.empty() && wide_.empty(); }
  [[nodiscard]] std::size_t size() const { return of_keys_.size() + wide_.size(); }

 private:
  struct Kill {
    VersionVector killed;
    bool everything = false;
  };
  LinearHashMap<ObjectKey, Kill, ObjectKeyHash> of_keys_;
  std::vector<RangeTombstone> wide_;
};

}  // namespace starling::replica
