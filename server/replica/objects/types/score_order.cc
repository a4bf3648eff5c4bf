#include "server/replica/objects/types/score_order.h"

#include <algorithm>

namespace starling::replica {
namespace {

// An entry that can be copied.
struct Ranked {
  double score = 0;
  const ScoreIndex::Name* member = nullptr;
};

bool ranks_before(const Ranked& a, const Ranked& b, ScoreOrder::Direction direction) {
  const Ranked& low = direction == ScoreOrder::Direction::up ? a : b;
  const Ranked& high = direction == ScoreOrder::Direction::up ? b : a;
  return low.score != high.score ? low.score < high.score : *low.member < *high.member;
}

std::vector<Ranked> some_of(const ScoreIndex& index, std::size_t rank, std::size_t count,
                            ScoreOrder::Direction direction) {
  std::vector<Ranked> some;
  index.for_each(rank, count, direction, [&](const ScoreOrder::Entry& entry) {
    some.push_back({entry.score, &entry.member});
  });
  return some;
}

}  // namespace

std::size_t ScoreOrder::size() const {
  return changes_ == nullptr ? stored_.size()
                             : stored_.size() - changes_->removed.size() + changes_->added.size();
}

std::optional<double> ScoreOrder::score(std::string_view member) const {
  if (changes_ != nullptr) {
    if (const auto score = changes_->added.score(member)) {
      return score;
    }
    if (changes_->removed.score(member)) {
      return std::nullopt;
    }
  }
  return stored_.score(member);
}

std::size_t ScoreOrder::count_before(const std::function<bool(const Entry&)>& before) const {
  const std::size_t stored = stored_.count_before(before);
  return changes_ == nullptr ? stored
                             : stored - changes_->removed.count_before(before) +
                                   changes_->added.count_before(before);
}

std::optional<std::size_t> ScoreOrder::rank(std::string_view member) const {
  if (changes_ == nullptr) {
    return stored_.rank(member);
  }
  const auto score = this->score(member);
  if (!score) {
    return std::nullopt;
  }
  return count_before([&](const Entry& entry) {
    return entry.score != *score ? entry.score < *score : entry.member.view() < member;
  });
}

MergedPlace ScoreOrder::place(std::size_t rank, Direction direction) const {
  const auto in = [direction](const ScoreIndex& index) {
    return [direction, &index](std::size_t i) {
      std::optional<Ranked> found;
      index.for_each(i, 1, direction,
                     [&](const Entry& entry) { found = {entry.score, &entry.member}; });
      return found;
    };
  };
  const auto surely_in = [&in](const ScoreIndex& index) {
    return [of = in(index)](std::size_t i) { return *of(i); };
  };
  const auto before = [direction](const Ranked& a, const Ranked& b) {
    return ranks_before(a, b, direction);
  };
  return MergedOrder(in(stored_), surely_in(changes_->removed), changes_->removed.size(),
                     surely_in(changes_->added), changes_->added.size(), before)
      .place(rank);
}

void ScoreOrder::for_each(std::size_t rank, std::size_t count, Direction direction,
                          const std::function<void(const Entry&)>& visit) const {
  if (changes_ == nullptr) {
    stored_.for_each(rank, count, direction, visit);
    return;
  }
  constexpr std::size_t max_at_once = 64;
  const std::size_t size = this->size();
  for (std::size_t left = rank < size ? std::min(count, size - rank) : 0; left > 0;) {
    const std::size_t visited =
        visit_some(place(rank, direction), std::min(left, max_at_once), direction, visit);
    rank += visited;
    left -= visited;
  }
}

// Visits up to `max_count` members, and at least one. Ends early if it meets too many removed ones:
// `place` passes over these faster.
std::size_t ScoreOrder::visit_some(const MergedPlace& from, std::size_t max_count,
                                   Direction direction,
                                   const std::function<void(const Entry&)>& visit) const {
  const auto stored = some_of(stored_, from.stored, max_count, direction);
  const auto added = some_of(changes_->added, from.added, max_count, direction);
  auto old = stored.begin();
  auto own = added.begin();
  for (std::size_t visited = 0; visited < max_count; ++visited) {
    while (old != stored.end() && changes_->removed.score(*old->member)) {
      ++old;
    }
    if (old == stored.end() && stored.size() == max_count) {
      return visited;  // more stored members may follow
    }
    const bool takes_own =
        own != added.end() && (old == stored.end() || ranks_before(*own, *old, direction));
    const Ranked& next = takes_own ? *own++ : *old++;
    visit({next.score, *next.member});
  }
  return max_count;
}

}  // namespace starling::replica
