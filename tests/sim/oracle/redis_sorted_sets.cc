// The specification of commands for sorted sets.
#include <algorithm>
#include <map>
#include <utility>

#include "tests/sim/oracle/redis.h"

namespace starling::sim {

using wire::Error;
using wire::ErrorCode;
using wire::Nil;
using wire::Ok;
using wire::Result;

namespace {

// A command for a sorted set.
class SortedSetCommand : public OracleCommand {
 public:
  using OracleCommand::OracleCommand;

  std::optional<Result> run() {
    static const std::map<std::string, Result (SortedSetCommand::*)()> known = {
        {"ZADD", &SortedSetCommand::zadd},
        {"ZINCRBY", &SortedSetCommand::zincrby},
        {"ZREM", &SortedSetCommand::zrem},
        {"ZREMRANGEBYRANK", &SortedSetCommand::zremrangebyrank},
        {"ZSCORE", &SortedSetCommand::zscore},
        {"ZCARD", &SortedSetCommand::zcard},
        {"ZRANK", &SortedSetCommand::zrank},
        {"ZRANGE", &SortedSetCommand::zrange},
        {"ZPOPMIN", &SortedSetCommand::zpopmin},
        {"BZPOPMIN", &SortedSetCommand::bzpopmin},
    };
    const auto found = known.find(words_.front());
    return found == known.end() ? std::nullopt : std::optional((this->*found->second)());
  }

 private:
  struct AddOptions {
    bool if_absent = false;
    bool if_present = false;
    bool greater = false;
    bool less = false;
    bool changed = false;
    bool increment = false;
  };
  [[nodiscard]] std::optional<double> score_of(const std::string& member) const {
    if (const auto written = written_.find(member); written != written_.end()) {
      return written->second;
    }
    const auto found = act_.object().members.find(member);
    return found == act_.object().members.end() ? std::nullopt
                                                : std::optional(found->second.score());
  }
  // ZADD for one member. Returns its new score, or nullopt if nothing was written.
  std::optional<double> add_member(const std::string& member, double number,
                                   const AddOptions& options) {
    const auto before = score_of(member);
    if (before ? options.if_absent : options.if_present) {
      return std::nullopt;
    }
    const double score = options.increment ? before.value_or(0) + number : number;
    if (std::isnan(score) || (before && options.greater && score <= *before) ||
        (before && options.less && score >= *before)) {
      return std::isnan(score) ? std::optional(score) : std::nullopt;
    }
    if (written_.empty()) {
      act_.create(ObjectType::sorted_set);
    }
    if (options.increment && std::isfinite(score) && std::isfinite(before.value_or(0))) {
      act_.leave({.part = Act::Part::score_increment,
                  .type = ObjectType::sorted_set,
                  .sub = member,
                  .real = number});
    } else {
      act_.take_part(Act::Part::score, member);
      act_.take_part(Act::Part::score_increment, member);
      act_.leave({.part = Act::Part::score,
                  .type = ObjectType::sorted_set,
                  .sub = member,
                  .real = score,
                  .rule = options.greater ? Act::Rule::greatest
                          : options.less  ? Act::Rule::smallest
                                          : Act::Rule::plain});
    }
    return written_[member] = score;
  }
  Result zadd() {
    AddOptions options;
    std::size_t i = 2;
    for (; i < words_.size(); ++i) {
      const std::string& word = words_[i];
      if (word == "NX") {
        options.if_absent = true;
      } else if (word == "XX") {
        options.if_present = true;
      } else if (word == "GT") {
        options.greater = true;
      } else if (word == "LT") {
        options.less = true;
      } else if (word == "CH") {
        options.changed = true;
      } else if (word == "INCR") {
        options.increment = true;
      } else {
        break;
      }
    }
    return add_members(i, options);
  }
  Result zincrby() { return add_members(2, {.increment = true}); }
  Result add_members(std::size_t first, const AddOptions& options) {
    if (act_.wrong(ObjectType::sorted_set)) {
      return wrong_type();
    }
    std::int64_t count = 0;
    std::optional<double> score;
    for (std::size_t i = first; i + 1 < words_.size(); i += 2) {
      const auto before = score_of(words_[i + 1]);
      score = add_member(words_[i + 1], real(words_[i]) + 0.0, options);
      if (score && !std::isnan(*score)) {
        count += !before ? 1 : options.changed && *score != *before ? 1 : 0;
      }
    }
    if (!options.increment) {
      return count;
    }
    if (score && std::isnan(*score)) {
      return Error{ErrorCode::not_a_number, {}};
    }
    return score ? Result(text_of(*score)) : Result(Nil{});
  }
  Result zrem() {
    return of_type(ObjectType::sorted_set, [&] {
      std::int64_t removed = 0;
      for (const std::string& member : from(2)) {
        removed += remove_member(member) ? 1 : 0;
      }
      return removed;
    });
  }
  bool remove_member(const std::string& member) {
    if (!score_of(member)) {
      return false;
    }
    act_.take_part(Act::Part::score, member);
    act_.take_part(Act::Part::score_increment, member);
    act_.wrote();
    act_.settle(ObjectType::sorted_set);
    return true;
  }
  // Only from rank 0 on.
  Result zremrangebyrank() {
    return of_type(ObjectType::sorted_set, [&] {
      auto order = in_order();
      order.resize(std::min(order.size(), static_cast<std::size_t>(integer(words_.at(3))) + 1));
      for (const auto& [score, member] : order) {
        remove_member(member);
      }
      return static_cast<std::int64_t>(order.size());
    });
  }
  using Scored = std::pair<double, std::string>;
  [[nodiscard]] std::vector<Scored> in_order() const {
    std::vector<Scored> order;
    for (const auto& [name, member] : act_.object().members) {
      order.emplace_back(member.score(), name);
    }
    std::ranges::sort(order);
    return order;
  }
  Result zscore() {
    return of_type(ObjectType::sorted_set, [&] {
      const auto score = score_of(words_.at(2));
      return score ? Result(text_of(*score)) : Result(Nil{});
    });
  }
  Result zcard() {
    return of_type(ObjectType::sorted_set,
                   [&] { return static_cast<std::int64_t>(act_.object().members.size()); });
  }
  Result zrank() {
    return of_type(ObjectType::sorted_set, [&] {
      const auto order = in_order();
      const auto at = std::ranges::find(order, words_.at(2), &Scored::second);
      return at == order.end() ? Result(Nil{}) : Result(std::int64_t{at - order.begin()});
    });
  }
  // Only for the whole range.
  Result zrange() {
    return of_type(ObjectType::sorted_set, [&] {
      std::vector<std::string> flat;
      for (const auto& [score, member] : in_order()) {
        flat.push_back(member);
        if (words_.back() == "WITHSCORES") {
          flat.push_back(text_of(score));
        }
      }
      return flat;
    });
  }
  Result zpopmin() {
    return of_type(ObjectType::sorted_set, [&] {
      std::vector<std::string> popped;
      if (const auto order = in_order(); !order.empty()) {
        popped = {order.front().second, text_of(order.front().first)};
        remove_member(order.front().second);
      }
      return popped;
    });
  }
  Result bzpopmin() {
    return of_type(ObjectType::sorted_set, [&]() -> Result {
      const auto order = in_order();
      if (order.empty() || !act_.has_entry()) {
        return Nil{};
      }
      const auto& [score, member] = order.front();
      remove_member(member);
      return std::vector<std::string>{words_.at(1), member, text_of(score)};
    });
  }

  std::map<std::string, double>
      written_;  // scores that this command has written, so that they need not be read again
};

}  // namespace

std::optional<Result> act_on_sorted_set(Act& act, const wire::Command& command) {
  return SortedSetCommand(act, command).run();
}

}  // namespace starling::sim
