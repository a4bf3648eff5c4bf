// The members of a sorted set by score, as a transaction sees them.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/memtable/indexes/score_index.h"
#include "server/replica/objects/merged_order.h"

namespace starling::replica {

// The members whose scores a transaction has changed.
struct ScoreChanges {
  ScoreIndex removed;               // with their stored scores
  ScoreIndex added;                 // with their new scores
  std::vector<std::string> unread;  // written since these two were updated

  void note(std::string_view member) {
    if (unread.empty() || unread.back() != member) {
      unread.emplace_back(member);
    }
  }
  void put(std::string_view member, std::optional<double> stored, std::optional<double> now) {
    removed.put(member, stored);
    added.put(member, now);
  }
};

// Answers as a ScoreIndex does. Both parts stay as they are, and must outlive the order.
// Runs on: main thread, within one step.
class ScoreOrder {
 public:
  using Entry = ScoreIndex::Entry;
  using Direction = ScoreIndex::Direction;

  // `changes`: null if there are none.
  explicit ScoreOrder(const ScoreIndex& stored, const ScoreChanges* changes = nullptr)
      : stored_(stored), changes_(changes) {}

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::optional<double> score(std::string_view member) const;
  [[nodiscard]] std::size_t count_before(const std::function<bool(const Entry&)>& before) const;
  [[nodiscard]] std::optional<std::size_t> rank(std::string_view member) const;
  void for_each(std::size_t rank, std::size_t count, Direction direction,
                const std::function<void(const Entry&)>& visit) const;

 private:
  [[nodiscard]] MergedPlace place(std::size_t rank, Direction direction) const;
  std::size_t visit_some(const MergedPlace& from, std::size_t max_count, Direction direction,
                         const std::function<void(const Entry&)>& visit) const;

  const ScoreIndex& stored_;
  const ScoreChanges* changes_;
};

}  // namespace starling::replica
