// The keys of small databases that lie among many keys of others.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"

namespace starling::replica {

// Objects are sorted by the hash of their key, whatever their database. So a scan of three keys
// passes all million keys of another database. The first scan notes the keys that it meets, and
// later ones look only at these. A list has every key of its database with a hash below `known_to`,
// and perhaps deleted ones: a walk adds what it meets, and a write adds its key.
// Runs on: main thread.
class KeyLists {
 public:
  using Key = std::pair<std::uint64_t, KeyText>;  // with its hash
  struct List {
    std::set<Key> keys;
    std::uint64_t known_to = 0;
  };
  // A database with more or longer keys gets no list.
  static constexpr std::size_t max_keys = 4096;
  static constexpr std::size_t longest_key = 1024;

  [[nodiscard]] bool empty() const { return lists_.empty(); }
  [[nodiscard]] const List* find(std::uint8_t db) const {
    const auto found = lists_.find(db);
    return found == lists_.end() ? nullptr : &found->second;
  }
  // A walk from `known_to` (0 if there is no list) has met these keys and no others below `to`.
  void learn(std::uint8_t db, const std::vector<Key>& keys, std::uint64_t to);
  void wrote(const ObjectKey& object, std::uint64_t key_hash);
  // The key does not exist. The next write adds it again.
  void forget(std::uint8_t db, const Key& key);

 private:
  void add(std::uint8_t db, const Key& key);

  std::map<std::uint8_t, List> lists_;
  std::bitset<256> large_;  // databases that had too many keys for a list
};

}  // namespace starling::replica
