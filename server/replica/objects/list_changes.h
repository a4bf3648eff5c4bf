// The elements that a transaction has added to a list and removed from it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "crdt/types/list.h"
#include "server/replica/memtable/indexes/position_index.h"

namespace starling::replica {

// Runs on: main thread.
class ListChanges {
 public:
  // Notes that the element at this position was there before a write, and is there now.
  void note(std::string_view position, bool was, bool is);
  // The number of stored elements that were removed. To find an element, as many more of the stored
  // ones must be known.
  [[nodiscard]] std::size_t removed() const { return removed_.size(); }
  // The position of the element with this number, counted from this end; empty if there is none.
  // `stored`: the positions without these changes.
  [[nodiscard]] std::string position(const PositionIndex& stored, ListEnd end,
                                     std::size_t number) const;

 private:
  PositionIndex added_;
  PositionIndex removed_;
};

}  // namespace starling::replica
