// The keys that an import has written. Databases have the numbers of the node.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include "client/kvctl/redis/replication/change.h"

namespace starling::cli {

// Distinguishes keys of the source from keys that only clients of the node have written.
struct ImportedKeys {
  std::unordered_set<std::uint64_t> hashes;  // since the last full copy began
  std::set<std::uint8_t> databases;          // of earlier runs, too

  // True if the key is new.
  bool add(std::uint8_t db, const std::string& key) {
    databases.insert(db);
    return hashes.insert(migration::hash_of(db, key)).second;
  }
  [[nodiscard]] bool contains(std::uint8_t db, const std::string& key) const {
    return hashes.contains(migration::hash_of(db, key));
  }
};

// Keys that skip changes, because their value at the node is ahead of the stream or unknown.
struct KeysAhead {
  struct Entry {
    std::uint8_t db = 0;
    std::uint64_t since = 0;           // the change that caused the refetch
    std::uint64_t until = UINT64_MAX;  // the last change that the value includes
    std::string key{};                 // only if the value is unknown

    [[nodiscard]] bool is_unknown() const { return until == UINT64_MAX; }
  };
  std::unordered_map<std::uint64_t, Entry> by_hash;

  // Null unless the key skips the change that ends at `offset`.
  [[nodiscard]] const Entry* find(std::uint8_t db, const std::string& key,
                                  std::uint64_t offset) const {
    const auto found = by_hash.empty() ? by_hash.end() : by_hash.find(migration::hash_of(db, key));
    return found != by_hash.end() && found->second.until >= offset ? &found->second : nullptr;
  }
  void erase(std::uint8_t db, const std::string& key) {
    if (!by_hash.empty()) {
      by_hash.erase(migration::hash_of(db, key));
    }
  }
};

struct KeyLedger {
  ImportedKeys imported;
  KeysAhead ahead;
};

}  // namespace starling::cli
