// The stream under a key, for the commands of all listeners.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/types/stream.h"
#include "crdt/types/stream_copy.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// XTRIM: removes the oldest entries.
struct StreamTrim {
  std::optional<std::uint64_t> length;  // keep so many entries; nullopt: go by `min_id`
  StreamId min_id;                      // keep the entries from this ID on
  // Redis's `~`: remove whole blocks of 100 entries only, so that not every XADD has to remove one.
  bool in_blocks = false;
  std::uint64_t limit = 0;  // remove at most so many; 0: no limit
};

// Each entry is one cell, named by its ID. A stream exists while it has entries or a state cell, so
// it stays when its last entry is removed, as in Redis.
// Valid while the Object is. Runs on: main thread, within one step.
class Stream {
 public:
  explicit Stream(Object& object);

  // The number of IDs.
  [[nodiscard]] std::uint64_t size() const {
    return static_cast<std::uint64_t>(object_.size(ObjectType::stream));
  }
  [[nodiscard]] StreamState state() const;
  // The same for people. Entries that several nodes add at the same time get equal numbers, so the
  // number of added entries may be less than the size.
  [[nodiscard]] StreamState counted_state() const;
  // Visits the entries from `first` to `last`, both included, until the visitor returns false.
  // `stream_entries` reads a cell.
  using Visit = std::function<bool(const StreamId& id, const DottedCell& entry)>;
  void for_each(const StreamId& first, const StreamId& last, const Visit& visit) const;
  void for_each_back(const StreamId& first, const StreamId& last, const Visit& visit) const;
  [[nodiscard]] std::optional<DottedCell> entry(const StreamId& id) const;
  // The ID of the last entry; nullopt if there is none.
  [[nodiscard]] std::optional<StreamId> last_entry() const;

  // Adds an entry behind all others. `before`: the present state.
  void add(const StreamId& id, std::span<const std::string_view> fields, const StreamState& before);
  // Writes an entry under any ID. It replaces the entries that this node sees there. `seen` tells
  // whether there are any.
  void put(const StreamId& id, const StreamEntry& entry, Seen seen = {});
  void set_state(const StreamState& state);
  // These return the number of removed IDs.
  std::uint64_t remove(std::span<const StreamId> ids);
  std::uint64_t trim(const StreamTrim& rule);
  [[nodiscard]] bool has_failed() const { return tx_.error().has_value(); }

 private:
  struct Last {
    StreamId id;
    std::uint64_t number = 0;  // the greatest of its entries
  };
  // nullopt if there is no entry. It may also be nullopt if there is none behind `behind`.
  [[nodiscard]] std::optional<Last> last(const std::optional<StreamId>& behind = {}) const;
  [[nodiscard]] bool has_changed() const { return !tx_.empty() && tx_.has_changed(object_.key()); }
  void remove_all(const std::vector<StreamId>& ids, const std::optional<StreamState>& state);

  Object& object_;
  Transaction& tx_;
  // True while this entry has only added entries behind the others of this stream. Then the first
  // entry that a walk finds is the first one of the memtable, too.
  bool begins_as_stored_;
  std::string begin_;  // no entry has a lesser subkey
};

// Calls `visit` with every entry from `first` to `last`, in order, under the ID that it has in a
// copy. Returns the map of these IDs.
CopiedIds for_each_apart(
    const Stream& stream, const StreamId& first, const StreamId& last,
    const std::function<void(const StreamId& id, const StreamEntry& entry)>& visit);

}  // namespace starling::replica
