// The IDs that the entries of a stream have in a copy, a dump or a backup.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "crdt/types/stream.h"

namespace starling {

// A copy has one entry for each ID. So an entry whose ID is taken gets the next free one:
// 5-0, 5-0, 5-1, 6-0 become 5-0, 5-1, 5-2, 6-0. Consumer groups follow their entries by this map.
// It stores only the IDs that change.
class CopiedIds {
 public:
  CopiedIds() = default;
  // For a later part of a stream. `first_free` is that of the part before.
  explicit CopiedIds(const StreamId& first_free) : first_free_(first_free) {}

  // Takes the next `count` entries, which share this ID. Returns the new ID of the first one.
  StreamId add(const StreamId& id, std::size_t count) {
    first_free_ = std::max(first_free_, id);
    Move move{id, first_free_, id};
    for (; count > 0; --count) {
      move.last = std::exchange(first_free_, after(first_free_));
    }
    if (move.last != id) {
      moves_.push_back(move);
    }
    return move.first;
  }
  // Calls `visit` with the new ID of each entry of the cell, and the entry. Cells come in order.
  template <typename Visit>
  void add(const StreamId& id, const DottedCell& cell, const Visit& visit) {
    const auto entries = stream_entries(cell);
    StreamId next = add(id, entries.size());
    for (const StreamEntry& entry : entries) {
      visit(std::exchange(next, after(next)), entry);
    }
  }
  void add(const StreamId& id, const DottedCell& cell) { add(id, stream_entries(cell).size()); }
  [[nodiscard]] StreamId first_free() const { return first_free_; }

  // The last delivered ID of the copy of a group that has delivered the entries up to `id`.
  [[nodiscard]] StreamId position(const StreamId& id) const {
    const auto behind = std::ranges::upper_bound(moves_, id, {}, &Move::original);
    return behind == moves_.begin() ? id : std::max(id, std::prev(behind)->last);
  }

  // The IDs that are pending in the copy if `id` is pending in the original. Empty if its entry was
  // deleted and another entry has taken the ID.
  [[nodiscard]] std::vector<StreamId> pending(const StreamId& id) const {
    const auto move = std::ranges::lower_bound(moves_, id, {}, &Move::original);
    if (move == moves_.end() || move->original != id) {
      return original(id) == id ? std::vector{id} : std::vector<StreamId>();
    }
    std::vector ids{move->first};
    while (ids.back() < move->last) {
      ids.push_back(after(ids.back()));
    }
    return ids;
  }

  // The ID that an entry of the copy has in the original.
  [[nodiscard]] StreamId original(const StreamId& copied) const {
    const auto move = std::ranges::lower_bound(moves_, copied, {}, &Move::last);
    return move != moves_.end() && move->first <= copied ? move->original : copied;
  }

 private:
  [[nodiscard]] static StreamId after(const StreamId& id) {
    return next_stream_id(id).value_or(last_stream_id);
  }

  struct Move {
    StreamId original;
    StreamId first;  // of its entries in the copy
    StreamId last;
  };

  StreamId first_free_;
  std::vector<Move> moves_;  // ascending in all three IDs
};

}  // namespace starling
