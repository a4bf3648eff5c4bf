// Commands on members of sorted sets. A score is a base and the increments over it
// (merge-rules.md).
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "crdt/types/sorted_set.h"
#include "crdt/types/string.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/values/element_scan.h"
#include "server/resp/values/elements.h"
#include "server/resp/values/pop_options.h"
#include "server/resp/values/random_elements.h"
#include "server/resp/values/scored.h"
#include "server/resp/values/set_algebra.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;
using replica::ScoreOrder;

void reply_score(const Call& call, std::optional<double> score) {
  score ? call.reply.number(*score) : call.reply.nil();
}

// ---------------------------------------------------------------- adding

struct AddOptions {
  bool if_absent = false;
  bool if_present = false;
  bool if_greater = false;
  bool if_less = false;
  bool count_changed = false;
  bool increment = false;
  std::size_t first = 2;  // argument: the first score
};

std::optional<AddOptions> add_options(const Call& call) {
  AddOptions options;
  for (; options.first < call.size(); ++options.first) {
    const std::string_view word = call[options.first];
    if (is_word(word, "NX")) {
      options.if_absent = true;
    } else if (is_word(word, "XX")) {
      options.if_present = true;
    } else if (is_word(word, "GT")) {
      options.if_greater = true;
    } else if (is_word(word, "LT")) {
      options.if_less = true;
    } else if (is_word(word, "CH")) {
      options.count_changed = true;
    } else if (is_word(word, "INCR")) {
      options.increment = true;
    } else {
      break;
    }
  }
  const std::size_t words = call.size() - options.first;
  if (words == 0 || words % 2 != 0) {
    call.syntax_error();
  } else if (options.if_absent && options.if_present) {
    call.reply.error("ERR XX and NX options at the same time are not compatible");
  } else if ((options.if_absent && (options.if_greater || options.if_less)) ||
             (options.if_greater && options.if_less)) {
    call.reply.error("ERR GT, LT, and/or NX options at the same time are not compatible");
  } else if (options.increment && words > 2) {
    call.reply.error("ERR INCR option supports a single increment-element pair");
  } else {
    return options;
  }
  return std::nullopt;
}

ScoreRule rule_of(const AddOptions& options) {
  return options.if_greater ? ScoreRule::raised
         : options.if_less  ? ScoreRule::lowered
                            : ScoreRule::plain;
}

enum class Effect : std::uint8_t { none, added, kept, changed };
struct Addition {
  Effect effect = Effect::none;
  double score = 0;  // NaN: the result would be no number, so nothing was written
};

Addition add(Object& object, std::string_view name, double number, const AddOptions& options) {
  CountedRegister member = CountedRegister::member(object, name);
  const auto before = member.score();
  if (before ? options.if_absent : options.if_present) {
    return {};
  }
  double score = options.increment ? before.value_or(0) + number : number;
  if (std::isnan(score)) {
    return {Effect::none, score};
  }
  if (before &&
      ((options.if_greater && score <= *before) || (options.if_less && score >= *before))) {
    return {};
  }
  object.create(ObjectType::sorted_set);
  // Concurrent increments add up, so they and the score that they change must be finite.
  if (options.increment && std::isfinite(score) && std::isfinite(before.value_or(0))) {
    member.add(Total::of_real(number));
    if (before) {  // a new member has exactly the given score, even a negative zero
      score = CountedRegister::member(object, name).score().value_or(score);
    }
  } else {
    member.assign(encode_score({score, rule_of(options)}));
  }
  return {!before ? Effect::added : score == *before ? Effect::kept : Effect::changed, score};
}

void add_members(Call& call, const AddOptions& options) {
  std::vector<double> scores;
  for (std::size_t i = options.first; i < call.size(); i += 2) {
    const auto score = parse_score(call[i]);
    if (!score) {
      call.not_a_float();
      return;
    }
    scores.push_back(*score + 0.0);  // minus zero becomes zero, as in Redis's small sets
  }
  auto object = sorted_set_at(call, call[1]);
  if (!object || !call.elements_fit(options.first + 1, 2)) {
    return;
  }
  std::int64_t added = 0;
  std::int64_t changed = 0;
  Addition last;
  for (std::size_t i = 0; i < scores.size(); ++i) {
    last = add(*object, call[options.first + 1 + 2 * i], scores[i], options);
    added += last.effect == Effect::added ? 1 : 0;
    changed += last.effect == Effect::changed ? 1 : 0;
  }
  call.notify(*object, EventClass::sorted_set, options.increment ? "zincr" : "zadd");
  if (!options.increment) {
    call.reply.integer(added + (options.count_changed ? changed : 0));
  } else if (std::isnan(last.score)) {
    call.reply.error("ERR resulting score is not a number (NaN)");
  } else {
    reply_score(call, last.effect == Effect::none ? std::nullopt : std::optional(last.score));
  }
}

void zadd(Call& call) {
  if (const auto options = add_options(call)) {
    add_members(call, *options);
  }
}

void zincrby(Call& call) { add_members(call, {.increment = true}); }

void zrem(Call& call) {
  auto object = sorted_set_at(call, call[1]);
  if (!object) {
    return;
  }
  std::int64_t removed = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    CountedRegister member = CountedRegister::member(*object, call[i]);
    if (member.exists()) {
      member.erase();
      ++removed;
    }
  }
  if (removed > 0) {
    object->settle(ObjectType::sorted_set);
    call.notify(*object, EventClass::sorted_set, "zrem");
  }
  call.reply.integer(removed);
}

// ---------------------------------------------------------------- reading

void zcard(Call& call) {
  if (const auto object = sorted_set_at(call, call[1])) {
    call.reply.integer(object->size(ObjectType::sorted_set));
  }
}

void zscore(Call& call) {
  if (const auto object = sorted_set_at(call, call[1])) {
    reply_score(call, CountedRegister::member(*object, call[2]).score());
  }
}

void zmscore(Call& call) {
  const auto object = sorted_set_at(call, call[1]);
  if (!object) {
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    reply_score(call, CountedRegister::member(*object, call[i]).score());
  }
}

void zrandmember(Call& call) {
  random_pairs(call, ObjectType::sorted_set, "WITHSCORES",
               [&](const Object& object, std::string_view name) {
                 reply_score(call, CountedRegister::member(object, name).score());
               });
}

// ZSCAN writes scores as strings, in RESP3 too.
void zscan(Call& call) {
  scan_elements(call, ObjectType::sorted_set, 2, [&](const Element& member) {
    call.reply.bulk(member.name);
    call.reply.bulk(format_score(member.score()));
  });
}

// ---------------------------------------------------------------- popping

using Direction = ScoreOrder::Direction;

// The caller removes them after its reply, because nothing may be removed if that is too large.
ScoredMembers first_members(const Object& object, std::size_t count, Direction direction) {
  ScoredMembers popped;
  object.transaction().by_score(object.key(), [&](const ScoreOrder& index) {
    if (!object.transaction().step(std::min(count, index.size()))) {
      return;
    }
    index.for_each(0, count, direction, [&](const ScoreOrder::Entry& entry) {
      if (object.transaction().charge(entry.member.size())) {
        popped.push_back({entry.score, std::string(entry.member)});
      }
      object.transaction().step(0);
    });
  });
  return popped;
}

void remove_popped(const Call& call, Object& object, const ScoredMembers& popped,
                   Direction direction) {
  remove_scored(object, popped);
  call.notify(object, EventClass::sorted_set, direction == Direction::up ? "zpopmin" : "zpopmax");
}

// Nodes that are cut off from each other may return the same member, as with SPOP.
void pop_from_one(Call& call, Direction direction) {
  if (call.size() > 3) {
    call.syntax_error();
    return;
  }
  const auto count = call.size() == 3 ? parse_integer(call[2]) : std::optional<std::int64_t>(1);
  if (!count || *count < 0) {
    call.reply.error("ERR value is out of range, must be positive");
    return;
  }
  auto object = sorted_set_at(call, call[1]);
  if (!object) {
    return;
  }
  const auto popped = object->exists()
                          ? first_members(*object, static_cast<std::size_t>(*count), direction)
                          : ScoredMembers{};
  if (call.size() == 3 || popped.empty()) {
    reply_scored(call, popped, true);
  } else {
    call.reply.array(2);  // flat in RESP3, too
    call.reply.bulk(popped.front().member);
    call.reply.number(popped.front().score);
  }
  remove_popped(call, *object, popped, direction);
}

void zpopmin(Call& call) { pop_from_one(call, Direction::up); }
void zpopmax(Call& call) { pop_from_one(call, Direction::down); }

void reply_popped_members(Call& call, Object& object, std::string_view key,
                          const PopOptions& options) {
  const Direction direction = options.from_first ? Direction::up : Direction::down;
  const auto popped = first_members(object, options.count, direction);
  call.reply.array(2);
  call.reply.bulk(key);
  call.reply.array(popped.size());
  for (const Scored& scored : popped) {
    call.reply.array(2);
    call.reply.bulk(scored.member);
    call.reply.number(scored.score);
  }
  remove_popped(call, object, popped, direction);
}

void zmpop(Call& call) {
  const auto options = pop_options(call, 1, "MIN", "MAX");
  if (!options) {
    return;
  }
  for (const std::string_view key : options->keys) {
    auto object = sorted_set_at(call, key);
    if (!object) {
      return;
    }
    if (object->exists()) {
      reply_popped_members(call, *object, key, *options);
      return;
    }
  }
  call.reply.nil_array();
}

// ---------------------------------------------------------------- waiting for a member

Taking taking_from(Direction direction) {
  Taking taking;
  taking.type = ObjectType::sorted_set;
  taking.first = [direction](Object& object) {
    std::string member;
    object.transaction().by_score(object.key(), [&](const ScoreOrder& index) {
      index.for_each(0, 1, direction,
                     [&](const ScoreOrder::Entry& entry) { member = entry.member.view(); });
    });
    return CellName(CellKind::scored_member, member);
  };
  return taking;
}

void pop_or_wait(Call& call, Direction direction) {
  const auto timeout = timeout_ms(call, call.size() - 1);
  if (!timeout) {
    return;
  }
  Taking taking = taking_from(direction);
  taking.keys.assign(call.args.begin() + 1, call.args.end() - 1);
  taking.timeout_ms = *timeout;
  taking.take = [&](Object& object, std::string_view key) {
    const auto popped = first_members(object, 1, direction);
    call.reply.array(3);
    call.reply.bulk(key);
    call.reply.bulk(popped.empty() ? std::string() : popped.front().member);
    call.reply.number(popped.empty() ? 0 : popped.front().score);
    remove_popped(call, object, popped, direction);
  };
  take_or_wait(call, taking);
}

void bzpopmin(Call& call) { pop_or_wait(call, Direction::up); }
void bzpopmax(Call& call) { pop_or_wait(call, Direction::down); }

void bzmpop(Call& call) {
  const auto options = pop_options(call, 2, "MIN", "MAX");
  const auto timeout = options ? timeout_ms(call, 1) : std::nullopt;
  if (!timeout) {
    return;
  }
  Taking taking = taking_from(options->from_first ? Direction::up : Direction::down);
  taking.keys = options->keys;
  taking.timeout_ms = *timeout;
  taking.take = [&](Object& object, std::string_view key) {
    reply_popped_members(call, object, key, *options);
  };
  take_or_wait(call, taking);
}

}  // namespace

void add_scored(Call& call) { zadd(call); }

CommandRows sorted_set_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"bzmpop", bzmpop, -5, write | blocking | movablekeys | on_data,
     found_keys(KeySearch::counted, 2, "RW access delete"),
     Group::sorted_set, "7.0.0", ReplyShape::scored,
     "timeout numkeys key [key ...] MIN|MAX [COUNT count]",
     "ZMPOP that waits for a member", "O(K + C log M) for the members removed",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"bzpopmax", bzpopmax, -3, write | blocking | fast | on_data,
     key_range(1, -2, 1, "RW access delete"),
     Group::sorted_set, "5.0.0", ReplyShape::scored, "key [key ...] timeout",
     "Removes the member with the highest score, or waits for one",
     "O(K + log M) for the given keys",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"bzpopmin", bzpopmin, -3, write | blocking | fast | on_data,
     key_range(1, -2, 1, "RW access delete"),
     Group::sorted_set, "5.0.0", ReplyShape::scored, "key [key ...] timeout",
     "Removes the member with the lowest score, or waits for one",
     "O(K + log M) for the given keys",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"zadd", zadd, -4, write | denyoom | fast | on_data, one_key("RW update"),
     Group::sorted_set, "1.2.0", ReplyShape::mixed,
     "key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]",
     "Adds members with scores, or changes their scores", "O(N log M) for the given members",
     "The later score is read; with GT the greater one, with LT the smaller. NX and XX go by the "
     "data of this node."},
    {"zcard", zcard, 2, readonly | fast | on_data, one_key("RO"),
     Group::sorted_set, "1.2.0", ReplyShape::integer, "key",
     "The number of members of a sorted set", "O(1)", "Counts the writes that this node has seen."},
    {"zincrby", zincrby, 4, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::sorted_set, "1.2.0", ReplyShape::number, "key increment member",
     "Adds to the score of a member", "O(1)", "Increments of both sides add up."},
    {"zmpop", zmpop, -4, write | movablekeys | on_data,
     found_keys(KeySearch::counted, 1, "RW access delete"),
     Group::sorted_set, "7.0.0", ReplyShape::mixed, "numkeys key [key ...] MIN|MAX [COUNT count]",
     "Removes the lowest or highest members of the first sorted set that is not empty",
     "O((1 + C) log M) for the members removed",
     "Both sides may return the same element; it is gone afterwards."},
    {"zmscore", zmscore, -3, readonly | fast | on_data, one_key("RO access"),
     Group::sorted_set, "6.2.0", ReplyShape::array, "key member [member ...]",
     "The scores of several members", "O(N) for the given members"},
    {"zpopmax", zpopmax, -2, write | fast | on_data, one_key("RW access delete"),
     Group::sorted_set, "5.0.0", ReplyShape::scored, "key [count]",
     "Removes and returns the members with the highest scores",
     "O((1 + C) log M) for the members removed",
     "Both sides may return the same element; it is gone afterwards."},
    {"zpopmin", zpopmin, -2, write | fast | on_data, one_key("RW access delete"),
     Group::sorted_set, "5.0.0", ReplyShape::scored, "key [count]",
     "Removes and returns the members with the lowest scores",
     "O((1 + C) log M) for the members removed",
     "Both sides may return the same element; it is gone afterwards."},
    {"zrandmember", zrandmember, -2, readonly | on_data, one_key("RO access"),
     Group::sorted_set, "6.2.0", ReplyShape::random, "key [count [WITHSCORES]]",
     "Random members of a sorted set", "O(C) for the returned members"},
    {"zrem", zrem, -3, write | fast | on_data, one_key("RW delete"),
     Group::sorted_set, "1.2.0", ReplyShape::integer, "key member [member ...]",
     "Removes members and returns their number", "O(N log M) for the given members",
     "Deletes the values that this node has seen; a concurrent write survives."},
    {"zscan", zscan, -3, readonly | on_data, one_key("RO access"),
     Group::sorted_set, "2.8.0", ReplyShape::scan, "key cursor [MATCH pattern] [COUNT count]",
     "The members of a sorted set with their scores, in portions", "O(COUNT)"},
    {"zscore", zscore, 3, readonly | fast | on_data, one_key("RO access"),
     Group::sorted_set, "1.2.0", ReplyShape::number_or_nil, "key member",
     "The score of a member", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
