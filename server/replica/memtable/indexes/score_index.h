// The members of one sorted set in the order of their scores.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/short_string.h"

namespace starling::replica {

// The members of one sorted set, ordered by score and then by name. Derived from the member cells
// of the object, local, never replicated (R4.1).
// A `RankTree` gives ranks and positions in O(log n). A hash
// table finds the score of a member. Up to 64 members are a sorted vector instead.
class ScoreIndex {
 public:
  using Name = ShortString<23>;  // with a score it takes 32 bytes
  struct Entry {
    double score = 0;
    const Name& member;
  };

  ScoreIndex();
  ScoreIndex(ScoreIndex&&) noexcept;
  ScoreIndex& operator=(ScoreIndex&&) noexcept;
  ~ScoreIndex();

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::size_t bytes() const;
  [[nodiscard]] std::size_t allocations() const { return size(); }
  [[nodiscard]] std::optional<double> score(std::string_view member) const;
  // Sets the score of a member; nullopt removes the member.
  void put(std::string_view member, std::optional<double> score);

  // The number of members for which `before` is true. `before` must be true for a first part of the
  // order and false for the rest.
  [[nodiscard]] std::size_t count_before(const std::function<bool(const Entry&)>& before) const;
  [[nodiscard]] std::optional<std::size_t> rank(std::string_view member) const;
  // Visits `count` members from this rank on. With `Direction::down`, ranks count from the end and
  // the visit goes backwards.
  enum class Direction : std::uint8_t { up, down };
  void for_each(std::size_t rank, std::size_t count, Direction direction,
                const std::function<void(const Entry&)>& visit) const;

 private:
  friend class ScoreIndexBuilder;
  static constexpr std::size_t max_in_vector = 64;
  using Vector = std::vector<std::pair<double, Name>>;
  struct Members;

  void put_in_vector(std::string_view member, std::optional<double> score);

  Vector few_;                        // empty if there is a tree
  std::unique_ptr<Members> members_;  // null until the vector is outgrown
};

// Builds an index from the cells of an object. The cells arrive in the order of their names, kind
// by kind.
class ScoreIndexBuilder {
 public:
  ScoreIndexBuilder();
  ScoreIndexBuilder(const ScoreIndexBuilder&) = delete;
  ScoreIndexBuilder& operator=(const ScoreIndexBuilder&) = delete;
  ~ScoreIndexBuilder();

  // Requires that all increments are added before the first member.
  void increments(const CellName& name, const CellValue& value);
  void member(const CellName& name, const CellValue& value);
  // After the last cell: moves up to `members` into the index, and counts them down. Returns true
  // if none is left.
  [[nodiscard]] bool fill(ScoreIndex& index, std::int64_t& members);
  [[nodiscard]] std::size_t size() const;   // the cells that it still holds
  [[nodiscard]] std::size_t bytes() const;  // that these will take in the index

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace starling::replica
