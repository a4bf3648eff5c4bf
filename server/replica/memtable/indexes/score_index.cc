#include "server/replica/memtable/indexes/score_index.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <list>
#include <utility>
#include <vector>

#include "crdt/allocated.h"
#include "crdt/types/sorted_set.h"
#include "server/replica/base/linear_hash_map.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/base/rank_tree.h"

namespace starling::replica {
struct ScoreIndex::Members {
  // `member` points into the table of scores, whose nodes never move.
  struct Position {
    double score;
    const Name* member;

    bool operator<(const Position& other) const {
      return score != other.score ? score < other.score : *member < *other.member;
    }
  };

  struct NameHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const {
      return std::hash<std::string_view>()(name);
    }
  };
  using Scores = LinearHashMap<Name, double, NameHash, std::equal_to<std::string_view>>;

  Scores scores;
  RankTree<Position> order;
  std::size_t bytes = 0;
};

namespace {

// The memory of one member. The slots include their share of free ones.
std::size_t bytes_of(const ScoreIndex::Name& member) {
  constexpr std::size_t slot_of_tree = 24;
  constexpr std::size_t slot_of_table = 32;
  return slot_of_tree + slot_of_table + sizeof(double) + sizeof member +
         allocated(member.heap_bytes());
}

}  // namespace

ScoreIndex::ScoreIndex() = default;
ScoreIndex::ScoreIndex(ScoreIndex&&) noexcept = default;
ScoreIndex& ScoreIndex::operator=(ScoreIndex&&) noexcept = default;
ScoreIndex::~ScoreIndex() = default;

std::size_t ScoreIndex::size() const { return members_ ? members_->scores.size() : few_.size(); }

std::size_t ScoreIndex::bytes() const {
  std::size_t bytes = members_ ? members_->bytes : 0;
  for (const auto& [score, member] : few_) {
    bytes += bytes_of(member);
  }
  return bytes;
}

std::optional<double> ScoreIndex::score(std::string_view member) const {
  if (!members_) {
    const auto at = rank(member);
    return at ? std::optional(few_[*at].first) : std::nullopt;
  }
  const auto found = members_->scores.find(member);
  return found == members_->scores.end() ? std::nullopt : std::optional(found->second);
}

void ScoreIndex::put_in_vector(std::string_view member, std::optional<double> score) {
  Vector::value_type entry(score.value_or(0), member);
  std::erase_if(few_, [&](const auto& old) { return old.second == entry.second; });
  if (score) {
    const auto place = std::ranges::lower_bound(few_, entry);
    few_.insert(place, std::move(entry));
  }
  if (few_.size() > max_in_vector) {
    members_ = std::make_unique<Members>();
    for (const auto& [its_score, name] : std::exchange(few_, {})) {
      put(name, its_score);
    }
  }
}

void ScoreIndex::put(std::string_view member, std::optional<double> score) {
  if (!members_) {
    put_in_vector(member, score);
    return;
  }
  auto& [scores, order, bytes] = *members_;
  auto found = scores.find(member);
  if (found != scores.end()) {
    if (score &&
        std::bit_cast<std::uint64_t>(*score) == std::bit_cast<std::uint64_t>(found->second)) {
      return;
    }
    order.erase(Members::Position{found->second, &found->first});
    if (!score) {
      bytes -= bytes_of(found->first);
      scores.erase(found);
      return;
    }
    found->second = *score;
  } else if (score) {
    found = scores.try_emplace(member, *score).first;
    bytes += bytes_of(found->first);
  } else {
    return;
  }
  order.insert(Members::Position{*score, &found->first});
}

std::size_t ScoreIndex::count_before(const std::function<bool(const Entry&)>& before) const {
  if (!members_) {
    const auto end = std::ranges::partition_point(
        few_, [&](const auto& one) { return before({one.first, one.second}); });
    return static_cast<std::size_t>(end - few_.begin());
  }
  return members_->order.count_before(
      [&](const Members::Position& one) { return before({one.score, *one.member}); });
}

std::optional<std::size_t> ScoreIndex::rank(std::string_view member) const {
  if (!members_) {
    const auto at =
        std::ranges::find(few_, member, [](const auto& one) { return one.second.view(); });
    return at == few_.end() ? std::nullopt
                            : std::optional(static_cast<std::size_t>(at - few_.begin()));
  }
  const auto found = members_->scores.find(member);
  if (found == members_->scores.end()) {
    return std::nullopt;
  }
  const Members::Position position{found->second, &found->first};
  return members_->order.count_before([&](const Members::Position& one) { return one < position; });
}

void ScoreIndex::for_each(std::size_t rank, std::size_t count, Direction direction,
                          const std::function<void(const Entry&)>& visit) const {
  if (rank >= size() || count == 0) {
    return;
  }
  const bool up = direction == Direction::up;
  if (!members_) {
    for (; rank < few_.size() && count > 0; ++rank, --count) {
      const auto& [score, member] = few_[up ? rank : few_.size() - 1 - rank];
      visit({score, member});
    }
    return;
  }
  for (const std::size_t end = rank + std::min(count, size() - rank); rank < end;) {
    const auto [leaf, first] = members_->order.find(up ? rank : size() - 1 - rank);
    const std::size_t some = std::min(end - rank, up ? leaf.size() - first : first + 1);
    const auto positions = leaf.subspan(up ? first : first + 1 - some, some);
    for (const Members::Position& one : positions) {
      prefetch_line(one.member);
    }
    for (std::size_t i = 0; i < some; ++i) {
      const Members::Position& one = positions[up ? i : some - 1 - i];
      visit({one.score, *one.member});
    }
    rank += some;
  }
}

// ---------------------------------------------------------------- ScoreIndexBuilder

// Members are inserted in order, so that their neighbours in the tree are still in the processor's
// cache. To keep each step short, the members are sorted in runs, which are then merged.
struct ScoreIndexBuilder::Parts {
  using Run = ScoreIndex::Vector;  // the lowest member is the last one
  static bool is_later(const Run& a, const Run& b) { return b.back() < a.back(); }

  void add(std::string_view member, const DottedCell& base, const OriginTotals& totals) {
    constexpr std::size_t run_members = 2048;
    unsorted.emplace_back(*ScoreView(base, totals).score(), member);
    ++members;
    name_bytes += member.size();
    if (unsorted.size() == run_members) {
      end_run();
    }
  }
  void end_run() {
    if (!unsorted.empty()) {
      std::sort(unsorted.rbegin(), unsorted.rend());
      runs.push_back(std::exchange(unsorted, {}));
      std::ranges::push_heap(runs, is_later);
    }
  }
  void move_lowest(ScoreIndex& index) {
    std::ranges::pop_heap(runs, is_later);
    Run& run = runs.back();
    index.put(run.back().second, run.back().first);
    name_bytes -= run.back().second.size();
    run.pop_back();
    --members;
    if (run.empty()) {
      runs.pop_back();
    } else {
      std::ranges::push_heap(runs, is_later);
    }
  }

  // By the names of their registers. Those before `next` have no register.
  std::list<std::pair<CellName, OriginTotals>> increments;
  decltype(increments)::iterator next = increments.end();
  Run unsorted;
  std::vector<Run> runs;  // a heap
  std::size_t members = 0;
  std::size_t name_bytes = 0;
};

ScoreIndexBuilder::ScoreIndexBuilder() : parts_(std::make_unique<Parts>()) {
  parts_->unsorted.reserve(ScoreIndex::max_in_vector);
}

ScoreIndexBuilder::~ScoreIndexBuilder() = default;

std::size_t ScoreIndexBuilder::size() const { return parts_->members + parts_->increments.size(); }

std::size_t ScoreIndexBuilder::bytes() const {
  constexpr std::size_t bytes_each = 88;
  return (size() + parts_->increments.size()) * bytes_each + parts_->name_bytes;
}

void ScoreIndexBuilder::increments(const CellName& name, const CellValue& value) {
  if (is_present(value)) {
    parts_->increments.emplace_back(CellName(CellKind::scored_member, name.subkey()),
                                    std::get<OriginTotals>(value));
    parts_->next = parts_->increments.begin();
    parts_->name_bytes += name.subkey().size();
  }
}

void ScoreIndexBuilder::member(const CellName& name, const CellValue& value) {
  if (!is_present(value)) {
    return;
  }
  static const OriginTotals none;
  auto& next = parts_->next;
  const auto end = parts_->increments.end();
  next = std::find_if(next, end, [&](const auto& one) { return one.first >= name; });
  const bool both = next != end && next->first == name;
  parts_->add(name.subkey(), std::get<DottedCell>(value), both ? next->second : none);
  if (both) {
    parts_->name_bytes -= name.subkey().size();
    next = parts_->increments.erase(next);
  }
}

bool ScoreIndexBuilder::fill(ScoreIndex& index, std::int64_t& members) {
  static const DottedCell none;
  for (auto& increments = parts_->increments; !increments.empty(); increments.pop_front()) {
    if (members-- <= 0) {
      return false;
    }
    parts_->name_bytes -= increments.front().first.subkey().size();
    parts_->add(increments.front().first.subkey(), none, increments.front().second);
  }
  if (Parts::Run& few = parts_->unsorted;
      parts_->runs.empty() && few.size() <= ScoreIndex::max_in_vector) {
    std::sort(few.begin(), few.end());
    index.few_.assign(std::move_iterator(few.begin()), std::move_iterator(few.end()));
    return true;
  }
  parts_->end_run();
  for (; !parts_->runs.empty() && members > 0; --members) {
    parts_->move_lowest(index);
  }
  return parts_->runs.empty();
}

}  // namespace starling::replica
