// The keys that long commands have locked, from their first turn to their last.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <set>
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
//
// Waiting work runs in this order, so that nothing starves (decision 0008):
//   1. entries of peers;
//   2. work that takes no locks itself: commands, native requests, expiry;
//   3. long commands, in the order of their arrival.
// The first two wait only for locks that exist already. They cannot starve the third, because they
// do not queue up while nothing is locked.
// Runs on: main thread.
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
  // True if `allows` is true for everything.
  [[nodiscard]] bool is_idle() const { return !any() && !entries_wait_; }
  [[nodiscard]] bool has_flush() const { return databases_.any(); }
  [[nodiscard]] bool allows(std::uint8_t db, std::string_view key, Use use) const {
    if (databases_[db] || (use == Use::write && entries_wait_ && !any())) {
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
    ++releases_;
  }
  // Locks a pattern for reading. The same command must also lock a key.
  void lock(const Pattern& pattern) { read_.push_back(pattern); }
  void unlock(const Pattern& pattern) {
    read_.erase(std::ranges::find(read_, pattern));
    ++releases_;
  }
  // Locks every key of one database, or of all, for a flush. Requires that no key is locked.
  void lock_database(std::uint8_t db) { databases_.set(db); }
  void lock_all_databases() { databases_.set(); }
  void unlock_databases() {
    databases_.reset();
    ++releases_;
  }
  // Changes whenever waiting work should be tried again.
  [[nodiscard]] std::uint64_t releases() const { return releases_; }

  // Set from the moment that a lock stops an entry of a peer until the backlog is applied.
  void set_entries_wait(bool wait);
  [[nodiscard]] bool entries_wait() const { return entries_wait_; }

 private:
  friend class LockWait;
  struct Lock {
    std::size_t holders = 0;
    bool written = false;
  };
  std::unordered_map<std::string, Lock> locks_;
  std::vector<Pattern> read_;
  std::bitset<256> databases_;
  std::uint64_t releases_ = 0;
  bool entries_wait_ = false;
  std::size_t blocked_ = 0;        // the waits of the second kind
  std::set<std::uint64_t> queue_;  // the tickets of long commands that have not begun
  std::uint64_t last_ticket_ = 0;
};

// The place of one client, or one part of the node, among those that wait for KeyLocks. It delays
// long commands. So its owner must try again in each tick, and leave if it waits for something
// else. Runs on: main thread.
class LockWait {
 public:
  LockWait() = default;
  LockWait(const LockWait&) = delete;
  LockWait& operator=(const LockWait&) = delete;
  ~LockWait() { leave(); }

  // A lock has stopped the owner. A long command in the queue keeps its place.
  void block(KeyLocks& locks);
  // Puts a long command into the queue, unless it is there. True if nothing waits before it.
  [[nodiscard]] bool enqueue(KeyLocks& locks);
  void leave() {
    if (locks_ != nullptr) [[unlikely]] {
      remove();
    }
  }
  void set_blocked(KeyLocks& locks, bool blocked) { blocked ? block(locks) : leave(); }

 private:
  void remove();

  KeyLocks* locks_ = nullptr;  // null unless the owner waits
  std::uint64_t ticket_ = 0;   // 0 unless it is a long command
};

}  // namespace starling::replica
