// Removes the cells of JSON documents that a concurrent delete has made unreachable (decision
// 0071).
#pragma once

#include <set>
#include <string_view>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/base/clock.h"

namespace starling::replica {

class Group;

// Each node that finds an orphan removes it. A second remove of the same cell does no harm.
// Runs on: main thread.
class OrphanSweep {
 public:
  // A place is a key, and a prefix of the names of its `json_node` cells.
  void note(CellKey place) { places_.insert(std::move(place)); }
  [[nodiscard]] std::vector<CellKey> places() const { return {places_.begin(), places_.end()}; }
  [[nodiscard]] bool has_work() const { return !places_.empty(); }

  // Writes at most a few entries.
  void step(Group& group, Now now, std::int64_t now_ms);

 private:
  std::set<CellKey> places_;
  CellKey next_;  // so that a locked key does not hold up the others
};

}  // namespace starling::replica
