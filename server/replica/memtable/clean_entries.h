// The entries of the memtable that have no dirty cells.
#pragma once

#include <cstdint>

#include <boost/intrusive/list.hpp>

#include "server/replica/memtable/object_table.h"

namespace starling::replica {

// Orders the entries for eviction, and finds those that nobody uses. Time goes in rounds. An entry
// waits in a queue for `idle_rounds`, and begins again if it was used meanwhile. Otherwise it is
// idle until its next use. So a use mostly writes one byte, and idle entries cause no work.
// Rounds wrap around, which can only delay an entry by `idle_rounds`. An entry leaves by itself
// when it is destroyed. Runs on: main thread.
class CleanEntries {
 public:
  static constexpr std::uint8_t idle_rounds = 5;
  static constexpr std::uint8_t long_idle_rounds = 60;

  // Puts the entry behind all others, as if it was just used.
  void push_back(ObjectEntry& entry) {
    entry.use_round = round_;
    enqueue(entry);
  }
  static void remove(ObjectEntry& entry) {
    entry.unlink();
    entry.is_idle = false;
  }
  // The entry becomes idle the next time once its periods without a use add up to so many rounds.
  static void set_wait(ObjectEntry& entry, std::uint8_t rounds) {
    entry.extra_waits = static_cast<std::uint8_t>(rounds / idle_rounds - 1);
  }
  // The entry may be dirty.
  void note_use(ObjectEntry& entry) {
    entry.used = true;
    entry.use_round = round_;
    if (entry.is_idle) {
      enqueue(entry);
    }
  }

  [[nodiscard]] bool empty() const { return idle_.empty() && queue_.empty(); }
  // The first candidate for eviction. Requires !empty().
  [[nodiscard]] ObjectEntry& front() { return idle_.empty() ? queue_.front() : idle_.front(); }
  // `visit` may destroy the entry that it gets.
  template <typename Visit>
  void for_each(const Visit& visit) {
    for (List* const list : {&idle_, &queue_}) {
      for (auto next = list->begin(); next != list->end();) {
        visit(*next++);
      }
    }
  }

  void set_round(std::uint64_t round) { round_ = static_cast<std::uint8_t>(round); }
  [[nodiscard]] bool has_due() const {
    return !queue_.empty() && is_long_ago(queue_.front().queue_round);
  }
  // Returns the first entry of the queue if it becomes idle; null if it has to wait again.
  // Requires has_due().
  [[nodiscard]] ObjectEntry* check_next() {
    ObjectEntry& entry = queue_.front();
    if (!is_long_ago(entry.use_round)) {
      enqueue(entry);
      return nullptr;
    }
    if (entry.extra_waits > 0) {
      --entry.extra_waits;
      push_back(entry);
      return nullptr;
    }
    entry.unlink();
    entry.is_idle = true;
    idle_.push_back(entry);
    return &entry;
  }

 private:
  using List = boost::intrusive::list<ObjectEntry, boost::intrusive::constant_time_size<false>>;

  [[nodiscard]] bool is_long_ago(std::uint8_t round) const {
    return static_cast<std::uint8_t>(round_ - round) >= idle_rounds;
  }
  void enqueue(ObjectEntry& entry) {
    remove(entry);
    entry.queue_round = entry.use_round;
    queue_.push_back(entry);
  }

  List queue_;
  List idle_;
  std::uint8_t round_ = 0;
};

}  // namespace starling::replica
