#include "server/replica/memtable/score_index.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <queue>
#include <unordered_map>
#include <utility>
#include <vector>

#include <ext/pb_ds/assoc_container.hpp>
#include <ext/pb_ds/tree_policy.hpp>

#include "crdt/sorted_set.h"
#include "server/replica/base/linear_hash_map.h"

namespace starling::replica {
struct ScoreIndex::Members {
  // `member` points into the table of scores, whose nodes never move.
  struct Position {
    double score;
    const std::string* member;
  };
  struct Before {
    bool operator()(const Position& a, const Position& b) const {
      return a.score != b.score ? a.score < b.score : *a.member < *b.member;
    }
  };
  using Order = __gnu_pbds::tree<Position, __gnu_pbds::null_type, Before, __gnu_pbds::rb_tree_tag,
                                 __gnu_pbds::tree_order_statistics_node_update>;

  struct NameHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const {
      return std::hash<std::string_view>()(name);
    }
  };
  using Scores = LinearHashMap<std::string, double, NameHash, std::equal_to<>>;

  Scores scores;
  Order order;
  std::size_t bytes = 0;
};

namespace {

// The memory of one member: a node of the tree, a node and a bucket of the table, and the name if
// it is too long for the string itself.
std::size_t bytes_of(const std::string& member) {
  constexpr std::size_t nodes = 64 + 64 + 8;
  constexpr std::size_t within = 15;
  return nodes + (member.capacity() > within ? member.capacity() + 1 : 0);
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
  std::pair<double, std::string> entry(score.value_or(0), member);
  std::erase_if(few_, [&](const auto& old) { return old.second == entry.second; });
  if (score) {
    const auto place = std::ranges::lower_bound(few_, entry);
    few_.insert(place, std::move(entry));
  }
  if (few_.size() > most_in_vector) {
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
    found = scores.try_emplace(std::string(member), *score).first;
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
  const Members::Order& order = members_->order;
  std::size_t count = 0;
  for (auto node = order.node_begin(); node != order.node_end();) {
    const Members::Position& here = **node;
    const auto left = node.get_l_child();
    if (before({here.score, *here.member})) {
      count += 1 + (left == order.node_end() ? 0 : left.get_metadata());
      node = node.get_r_child();
    } else {
      node = left;
    }
  }
  return count;
}

std::optional<std::size_t> ScoreIndex::rank(std::string_view member) const {
  if (!members_) {
    const auto at = std::ranges::find(few_, member, &Vector::value_type::second);
    return at == few_.end() ? std::nullopt
                            : std::optional(static_cast<std::size_t>(at - few_.begin()));
  }
  const auto found = members_->scores.find(member);
  if (found == members_->scores.end()) {
    return std::nullopt;
  }
  return members_->order.order_of_key(Members::Position{found->second, &found->first});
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
  const Members::Order& order = members_->order;
  auto at = order.find_by_order(up ? rank : size() - 1 - rank);
  for (std::size_t left = std::min(count, size() - rank); left > 0; --left) {
    visit({at->score, *at->member});
    if (left > 1) {
      up ? ++at : --at;
    }
  }
}

// ---------------------------------------------------------------- ScoreIndexBuilder

struct ScoreIndexBuilder::Parts {
  std::unordered_map<std::string, OriginTotals> increments;
  std::vector<std::pair<double, std::string>> members;
};

ScoreIndexBuilder::ScoreIndexBuilder() : parts_(std::make_unique<Parts>()) {
  parts_->members.reserve(ScoreIndex::most_in_vector);
}

ScoreIndexBuilder::~ScoreIndexBuilder() = default;

void ScoreIndexBuilder::increments(const CellName& name, const CellValue& value) {
  if (is_present(value)) {
    parts_->increments.emplace(name.subkey(), std::get<OriginTotals>(value));
  }
}

void ScoreIndexBuilder::member(const CellName& name, const CellValue& value) {
  if (!is_present(value)) {
    return;
  }
  static const OriginTotals none;
  const auto increments = parts_->increments.empty()
                              ? parts_->increments.end()
                              : parts_->increments.find(std::string(name.subkey()));
  const bool both = increments != parts_->increments.end();
  const ScoreView view(std::get<DottedCell>(value), both ? increments->second : none);
  parts_->members.emplace_back(*view.score(), name.subkey());
  if (both) {
    parts_->increments.erase(increments);
  }
}

// Members are inserted in order, so that their neighbours in the tree are still in the processor's
// cache. To keep each step short, the members are sorted in runs, which are then merged.
std::optional<ScoreIndex> ScoreIndexBuilder::finish(Yielder* turns) {
  static const DottedCell none;
  auto& [increments, members] = *parts_;
  for (const auto& [name, totals] : increments) {
    members.emplace_back(*ScoreView(none, totals).score(), name);
  }
  increments.clear();
  ScoreIndex index;
  if (members.size() <= ScoreIndex::most_in_vector) {
    // Strings are slow to swap, so their addresses are sorted.
    SmallVector<ScoreIndex::Vector::value_type*, ScoreIndex::most_in_vector> order;
    for (auto& member : members) {
      order.push_back(&member);
    }
    std::sort(order.begin(), order.end(), [](const auto* a, const auto* b) { return *a < *b; });
    index.few_.reserve(order.size());
    for (auto* const member : order) {
      index.few_.push_back(std::move(*member));
    }
    return index;
  }
  const auto goes_on = [&] { return turns == nullptr || !turns->should_yield() || turns->yield(); };
  constexpr std::ptrdiff_t run = 2048;
  using Member = std::vector<std::pair<double, std::string>>::iterator;
  struct Run {
    Member next;
    Member end;
  };
  const auto later = [](const Run& a, const Run& b) { return *b.next < *a.next; };
  std::priority_queue<Run, std::vector<Run>, decltype(later)> runs(later);
  for (auto from = members.begin(); from != members.end();) {
    const auto end = from + std::min(run, members.end() - from);
    std::sort(from, end);
    runs.push({from, end});
    from = end;
    if (!goes_on()) {
      return std::nullopt;
    }
  }
  while (!runs.empty()) {
    auto [next, end] = runs.top();
    runs.pop();
    index.put(next->second, next->first);
    if (++next != end) {
      runs.push({next, end});
    }
    if (!goes_on()) {
      return std::nullopt;
    }
  }
  return index;
}

}  // namespace starling::replica
