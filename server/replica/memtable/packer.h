// Packs objects after their load, and again when nobody uses them (decision 0046).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "server/replica/memtable/object_table.h"

namespace starling::replica {

class MemTable;

// A part of the memtable. The next command may undo any packing, so something must bound its cost.
// After a load, the new cells pay for it. Idle objects share a budget of cells (a token bucket).
// Runs on: main thread, between commands.
class Packer {
 public:
  static constexpr std::int64_t budget_per_round = 20'000;
  static constexpr std::int64_t most_budget = 100 * budget_per_round;

  explicit Packer(MemTable& table) : table_(table) {}

  // A checkpoint has written cells of this object.
  void note_checkpoint(ObjectEntry& entry);
  // Tells the time, which must not go back.
  void set_round(std::uint64_t round);

  [[nodiscard]] bool has_work() const;
  // Packs about so many cells.
  void run(std::size_t cells);

 private:
  struct Plan {
    ObjectKey object;
    std::size_t next_page = 0;
  };

  // These return false if the object has to stay as it is.
  [[nodiscard]] bool pack_whole(ObjectEntry& entry);
  bool plan_pages(ObjectEntry& entry);
  // These return their effort in cells.
  [[nodiscard]] std::size_t pack_next_page();
  [[nodiscard]] std::size_t pack_next_idle();

  MemTable& table_;
  std::deque<Plan> plans_;  // if it is full, further objects wait until they are idle
  std::uint64_t round_ = 0;
  std::int64_t budget_ = most_budget;  // a large object may leave a debt
};

}  // namespace starling::replica
