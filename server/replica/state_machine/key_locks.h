// The keys that long commands have locked, from their first turn to their last.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "crdt/entry.h"

namespace starling::replica {

// The keys that a long command reads must not change, and its unfinished writes must not be
// visible. So other commands and entries of peers that touch these keys wait. The locks are local
// to this node and promise nothing to other nodes.
// The lock of a key covers its name in every database, so that it also holds for COPY and MOVE.
// Runs on: core strand.
class KeyLocks {
 public:
  enum class Use : std::uint8_t { read, write };
  // All keys with this beginning and end. SORT reads such keys for its patterns.
  struct Pattern {
    std::string begin;
    std::string end;
    [[nodiscard]] bool matches(std::string_view key) const {
      return key.size() >= begin.size() + end.size() && key.starts_with(begin) &&
             key.ends_with(end);
    }
    friend bool operator==(const Pattern&, const Pattern&) = default;
  };

  [[nodiscard]] bool any() const { return !locks_.empty() || has_flush(); }
  [[nodiscard]] bool has_flush() const { return databases_.any(); }
  [[nodiscard]] bool allows(std::uint8_t db, std::string_view key, Use use) const {
    if (databases_[db]) {
      return false;
    }
    const auto lock = locks_.find(std::string(key));
    return use == Use::read
               ? lock == locks_.end() || !lock->second.written
               : lock == locks_.end() && std::ranges::none_of(read_, [&](const Pattern& pattern) {
                   return pattern.matches(key);
                 });
  }
  // True if all keys that match the pattern may be read, in a database that is not locked.
  [[nodiscard]] bool allows(const Pattern& pattern) const {
    return std::ranges::none_of(locks_, [&](const auto& lock) {
      return lock.second.written && pattern.matches(lock.first);
    });
  }
  // True if an entry of a peer may be applied, because it writes no locked key.
  [[nodiscard]] bool allow(const Entry& entry) const;

  // Requires that `allows` is true for each key.
  void lock(std::span<const std::string> keys, Use use) {
    for (const std::string& key : keys) {
      Lock& lock = locks_[key];
      ++lock.holders;
      lock.written = use == Use::write;
    }
  }
  void unlock(std::span<const std::string> keys) {
    for (const std::string& key : keys) {
      if (const auto lock = locks_.find(key); --lock->second.holders == 0) {
        locks_.erase(lock);
      }
    }
    released_ = true;
  }
  // Locks a pattern for reading. The same command must also lock a key.
  void lock(const Pattern& pattern) { read_.push_back(pattern); }
  void unlock(const Pattern& pattern) {
    read_.erase(std::ranges::find(read_, pattern));
    released_ = true;
  }
  // Locks every key of one database, or of all, for a flush. Requires that no key is locked.
  void lock_database(std::uint8_t db) { databases_.set(db); }
  void lock_all_databases() { databases_.set(); }
  void unlock_databases() {
    databases_.reset();
    released_ = true;
  }
  // True if a lock was released since the last call, so that waiting work can be tried again.
  [[nodiscard]] bool take_released() { return std::exchange(released_, false); }

 private:
  struct Lock {
    std::size_t holders = 0;
    bool written = false;
  };
  std::unordered_map<std::string, Lock> locks_;
  std::vector<Pattern> read_;
  std::bitset<256> databases_;
  bool released_ = false;
};

}  // namespace starling::replica
