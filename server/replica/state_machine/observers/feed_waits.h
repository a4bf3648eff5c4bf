// Readers of the change feed that wait for a key of their prefix (R13.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/check.h"
#include "crdt/entry.h"

namespace starling::replica {

// A node whose state was replaced removes this cell, which never exists. The op changes no data.
// It expires the cursors before it, whose readers may have got wrong values (R13.2).
[[nodiscard]] CellKey repair_cell();
[[nodiscard]] bool announces_repair(const Op& op);

// The keys of one database that begin with a prefix.
struct FeedScope {
  std::uint8_t db = 0;
  std::string prefix{};

  // True if the op may change such a key.
  [[nodiscard]] bool has(const Op& op) const;
};

// An op costs one lookup for each length of a prefix, however many readers wait. A reader that
// wakes up skips the entries of its wait without reading the log.
// Runs on: main thread.
class FeedWaits {
 public:
  // One wait of a reader that has all of V. It must not outlive its FeedWaits.
  class Wait {
   public:
    Wait(FeedWaits& waits, std::uint64_t reader, FeedScope scope, std::uint64_t until_us);
    ~Wait() { leave(); }
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;

    // The scope has no change up to this V. Empty until the wait has ended.
    [[nodiscard]] const std::optional<VersionVector>& quiet_until() const { return quiet_until_; }

   private:
    friend class FeedWaits;
    void leave();

    FeedWaits& waits_;
    std::uint64_t reader_;
    FeedScope scope_;
    std::uint64_t until_us_;  // monotonic
    std::optional<VersionVector> quiet_until_;
  };

  [[nodiscard]] bool any() const { return !by_timeout_.empty(); }
  // `applied` is V before the entry.
  void wrote(const Op& op, const VersionVector& applied);
  void wrote_everything(const VersionVector& applied);
  // The readers whose wait has ended since the last call.
  [[nodiscard]] std::vector<std::uint64_t> take_ended(std::uint64_t now_us,
                                                      const VersionVector& applied);
  [[nodiscard]] std::uint64_t next_timeout_us() const {
    STARLING_CHECK(any());
    return by_timeout_.begin()->first.first;
  }

 private:
  void end(Wait& wait, const VersionVector& applied);

  // Keys are views of the prefixes of the waits.
  std::unordered_multimap<std::string_view, Wait*> by_prefix_;
  std::map<std::size_t, std::size_t> lengths_;  // the number of waits for each length of a prefix
  std::map<std::pair<std::uint64_t, std::uint64_t>, Wait*> by_timeout_;  // and by reader
  std::vector<std::uint64_t> ended_;
};

}  // namespace starling::replica
