// Tells which master of a cluster has the truth about a key while slots move.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/replication/change.h"

namespace starling::migration {

inline constexpr std::string_view doubtful_after_move =
    "key that may be wrong, because its slot has moved";

// Each master has a stream of changes of its own, and one stream may be read later than another.
// When a key moves, the new master gets it by RESTORE, with the effect of all earlier changes, and
// the old one deletes it. So once the RESTORE has been read, the changes of the old master do not
// count any more, its DEL included.
// That is exact for a key that moves once. If it moves twice, nothing tells which RESTORE is the
// later one. So such keys are noted, and read from their master when the slots rest (`settle`).
class KeyHolders {
 public:
  // `fetch` returns the map as it is now.
  explicit KeyHolders(std::function<ClusterMap()> fetch) : fetch_(std::move(fetch)) {}

  // Call it when the copies of all masters are complete: whoever has a slot then, holds its keys.
  // `is_resumed`: an earlier run has applied a part of the streams.
  void begin(const ClusterMap& now, bool is_resumed = false);
  // Call it when the copy of a master begins that has joined later.
  void refresh() { map_ = fetch_(); }
  // True if the key in the copy of this master is the one that counts. `is_late`: the master has
  // joined after the others were copied.
  [[nodiscard]] bool accepts_copy(const std::string& master, const KeyName& key, bool is_late);
  struct Takeover {
    bool happened = false;  // apply the earlier changes of all other masters first
    // Keys that are new at this master. Values of an earlier master under their names are gone,
    // even if its DEL is still to come.
    std::vector<KeyName> new_keys;
  };
  // Removes the keys from a change that do not count, or all words. `reads`: a number that grows
  // whenever bytes of a stream have been read.
  Takeover filter(const std::string& master, std::uint32_t db, std::vector<std::string>& words,
                  std::uint64_t reads);

  // True if a flush at this master deletes the key.
  [[nodiscard]] bool holds(const std::string& master, const KeyName& key) const;
  [[nodiscard]] bool has_slots(const std::string& master) const;
  // Call it when no slot moves, and all streams have been read beyond the last move. Forgets the
  // moves, and returns the keys that may be wrong, by their masters.
  [[nodiscard]] std::map<std::string, std::vector<KeyName>> settle(const ClusterMap& now);
  // The next `settle` returns this key.
  void doubt(const KeyName& key) { note(key).is_doubtful = true; }
  [[nodiscard]] bool has_doubts() const;

  // The master has imported these slots as a whole. Returns those whose keys count: a slot may have
  // moved on, and the import of its present master may have been read first. `is_old`: the
  // import had ended before `begin`, so an earlier run may have read that of the present master.
  [[nodiscard]] SlotSet finish_import(const std::string& master, SlotSet slots, bool is_old);
  // The import of the master has brought this key.
  void hand_over(const std::string& master, const KeyName& key);
  // For a key in an import that does not count. True if the key must be deleted: the present master
  // has imported the slot without it, so it did not live to move on.
  [[nodiscard]] bool give_up_if_gone(const KeyName& key);
  // Of slots that have left the master, returns those whose keys may have been deleted elsewhere
  // without a change that counts: slots at a master that joined later, and slots that came back.
  [[nodiscard]] SlotSet stale_slots(const std::string& master, SlotSet slots);

 private:
  struct Holder {
    std::string master;        // empty: nobody
    bool has_arrived = false;  // false: `master` is only the first one of the slot
    bool is_doubtful = false;
  };
  struct KeyHash {
    std::size_t operator()(const KeyName& name) const { return hash_of(name.db, name.key); }
  };

  // Adds the key to `moved_`. It is read again unless it arrives at its last master, and only
  // there.
  Holder& note(const KeyName& key);
  [[nodiscard]] const Holder* arrival_of(const KeyName& key) const;
  // Passes the doubt about one key of a change on to its other keys.
  void spread_doubt(const std::vector<KeyName>& keys, bool all_count);
  [[nodiscard]] bool accepts(const std::string& master, const KeyName& key, bool arrives,
                             std::uint64_t reads, Takeover& takeover);
  void give_up(std::vector<KeyName> keys, Takeover& takeover);
  [[nodiscard]] bool has_slot(const std::string& master, std::uint16_t slot) const;

  std::function<ClusterMap()> fetch_;
  ClusterMap map_;
  std::vector<std::string> first_;  // the masters at the last `begin` or `settle`
  bool is_resumed_ = false;
  SlotSet half_read_;  // an earlier run may have applied a part of their move
  std::unordered_map<std::size_t, std::string> importers_;  // slot -> who imported it last
  std::unordered_map<KeyName, Holder, KeyHash> moved_;      // keys that may have moved since then
  std::uint64_t fetched_at_ = 0;                            // the count of bytes that had been read
};

}  // namespace starling::migration
