// Sets: an add wins over a concurrent remove (merge-rules.md).
#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/set_elements.h"
#include "server/resp/commands/families.h"
#include "server/resp/values/element_scan.h"
#include "server/resp/values/elements.h"
#include "server/resp/values/random_elements.h"
#include "server/resp/values/set_algebra.h"

namespace starling::resp {
namespace {

using replica::Object;

using Strings = std::vector<std::string>;

std::optional<Object> set_at(Call& call, std::string_view key) {
  return call.object(key, ObjectType::set);
}

void reply_set(const Call& call, const Strings& names) {
  call.reply.set(names.size());
  for (const std::string& name : names) {
    if (!call.tx->step()) {
      return;
    }
    call.reply.bulk(name);
  }
}

// ---------------------------------------------------------------- one set

void sadd(Call& call) {
  auto object = set_at(call, call[1]);
  if (!object || !call.elements_fit(2)) {
    return;
  }
  object->create(ObjectType::set);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    added += add(*object, call[i]) ? 1 : 0;
  }
  if (added > 0) {
    call.notify(*object, EventClass::set, "sadd");
  }
  call.reply.integer(added);
}

void srem(Call& call) {
  auto object = set_at(call, call[1]);
  if (!object) {
    return;
  }
  std::int64_t removed = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    removed += remove(*object, call[i]) ? 1 : 0;
  }
  if (removed > 0) {
    object->settle(ObjectType::set);
    call.notify(*object, EventClass::set, "srem");
  }
  call.reply.integer(removed);
}

void sismember(Call& call) {
  if (const auto object = set_at(call, call[1])) {
    call.reply.integer(contains(*object, call[2]) ? 1 : 0);
  }
}

void smismember(Call& call) {
  const auto object = set_at(call, call[1]);
  if (!object) {
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.reply.integer(contains(*object, call[i]) ? 1 : 0);
  }
}

void scard(Call& call) {
  if (const auto object = set_at(call, call[1])) {
    call.reply.integer(object->size(ObjectType::set));
  }
}

void smembers(Call& call) {
  if (const auto object = set_at(call, call[1])) {
    const auto size = static_cast<std::size_t>(object->size(ObjectType::set));
    call.reply.set(size);
    RedisOrder order(call.reply, ObjectType::set, size);
    for_each_element(*object, ObjectType::set, [&](const Element& element) {
      order.add(element);
      call.reply.bulk(element.name);
    });
    order.finish();
  }
}

void sscan(Call& call) {
  scan_elements(call, ObjectType::set, 1,
                [&](const Element& element) { call.reply.bulk(element.name); });
}

void smove(Call& call) {
  Object source = call.object(call[1]);
  if (!source.exists()) {
    call.reply.integer(0);
    return;
  }
  const bool within = call[1] == call[2];
  if (!source.is(ObjectType::set) || (!within && !set_at(call, call[2]))) {
    if (!source.is(ObjectType::set)) {
      call.wrong_type();
    }
    return;
  }
  if (within || !contains(source, call[3])) {
    call.reply.integer(contains(source, call[3]) ? 1 : 0);
    return;
  }
  remove(source, call[3]);
  source.settle(ObjectType::set);
  call.notify(source, EventClass::set, "srem");
  Object target = call.object(call[2]);
  target.create(ObjectType::set);
  if (add(target, call[3])) {
    call.notify(target, EventClass::set, "sadd");
  }
  call.reply.integer(1);
}

// ---------------------------------------------------------------- random elements

void spop_one(Call& call, Object& object) {
  const auto chosen = Chooser(call, object, ObjectType::set).one();
  if (!chosen) {
    call.reply.nil();
    return;
  }
  remove(object, *chosen);
  object.settle(ObjectType::set);
  call.notify(object, EventClass::set, "spop");
  call.reply.bulk(*chosen);
}

// Nodes that are cut off from each other may return the same element (merge-rules.md).
void spop(Call& call) {
  if (call.size() > 3) {
    call.syntax_error();
    return;
  }
  std::uint64_t count = 0;
  if (call.size() == 3) {
    const auto number = parse_integer(call[2]);
    if (!number || *number < 0) {
      call.reply.error("ERR value is out of range, must be positive");
      return;
    }
    count = static_cast<std::uint64_t>(*number);
  }
  auto object = set_at(call, call[1]);
  if (!object) {
    return;
  }
  if (call.size() == 2) {
    spop_one(call, *object);
    return;
  }
  const Strings chosen = Chooser(call, *object, ObjectType::set).different(count);
  reply_set(call, chosen);  // first, because nothing may be removed if the reply is too large
  remove_elements(*object, ObjectType::set, chosen);
  call.notify(*object, EventClass::set, "spop");
}

void srandmember(Call& call) {
  if (call.size() > 3) {
    call.syntax_error();
    return;
  }
  const auto count = call.size() == 3 ? random_count(call, 2) : std::optional<std::int64_t>(1);
  if (!count) {
    return;
  }
  const auto object = set_at(call, call[1]);
  if (!object) {
    return;
  }
  if (call.size() == 2) {
    const auto chosen = Chooser(call, *object, ObjectType::set).one();
    chosen ? call.reply.bulk(*chosen) : call.reply.nil();
    return;
  }
  if (const auto chosen = choose(call, *object, ObjectType::set, *count)) {
    call.reply.array(chosen->size());
    for (const std::string& name : *chosen) {
      call.reply.bulk(name);
    }
  }
}

// ---------------------------------------------------------------- several sets

// The sets under `count` keys. If one has another type, answers the error and returns nullopt.
std::optional<std::vector<Object>> sets_at(Call& call, std::size_t first, std::size_t count) {
  std::vector<Object> sets;
  sets.reserve(count);
  for (std::size_t i = first; i < first + count; ++i) {
    auto object = set_at(call, call[i]);
    if (!object) {
      return std::nullopt;
    }
    call.notify_if_missing(*object);
    sets.push_back(std::move(*object));
  }
  return sets;
}

// The elements of all sets, at most `max`.
// Reads the smallest set in ranges of hashes, so that few elements cost little if they are enough.
Strings intersection(const std::vector<Object>& sets,
                     std::size_t max = std::numeric_limits<std::size_t>::max()) {
  constexpr std::uint64_t all_places = std::uint64_t{1} << 32;
  constexpr std::uint64_t elements_per_range = 512;
  const auto size = [](const Object& set) { return set.size(ObjectType::set); };
  const Object& smallest = *std::ranges::min_element(sets, {}, size);
  const auto is_in_all = [&](const std::string& name) {
    return std::ranges::all_of(
        sets, [&](const Object& set) { return &set == &smallest || contains(set, name); });
  };
  const std::uint64_t ranges = static_cast<std::uint64_t>(size(smallest)) / elements_per_range + 1;
  Strings found;
  for (std::uint64_t i = 0; i < ranges; ++i) {
    const Places places{static_cast<std::uint32_t>(i * all_places / ranges),
                        static_cast<std::uint32_t>((i + 1) * all_places / ranges - 1)};
    for (std::string& name : element_names(smallest, ObjectType::set, places)) {
      if (found.size() == max || !smallest.transaction().step(sets.size())) {
        return found;
      }
      if (is_in_all(name)) {
        found.push_back(std::move(name));
      } else {
        smallest.transaction().uncharge(name.size());
      }
    }
  }
  return found;
}

Strings set_union(const std::vector<Object>& sets) {
  if (std::ranges::count_if(sets, &Object::exists) == 1) {
    return element_names(*std::ranges::find_if(sets, &Object::exists), ObjectType::set);
  }
  Strings found;
  std::unordered_set<std::string> known;
  for (const Object& set : sets) {
    for_each_element(set, ObjectType::set, [&](const Element& element) {
      if (known.emplace(element.name).second) {
        found.emplace_back(element.name);
        set.transaction().charge(sizeof(std::string) + 2 * element.name.size());
      }
    });
  }
  sets.front().transaction().discard(std::move(known), found.size());
  return found;
}

// The elements of the first set that are in no other.
Strings difference(const std::vector<Object>& sets) {
  Strings found = element_names(sets.front(), ObjectType::set);
  for (std::size_t i = 1; i < sets.size(); ++i) {
    if (sets[i].exists()) {
      std::erase_if(found, [&](const std::string& name) {
        return sets[i].transaction().step() && contains(sets[i], name);
      });
    }
  }
  return found;
}

Strings combine(SetOperation operation, const std::vector<Object>& sets) {
  switch (operation) {
    case SetOperation::intersection:
      return intersection(sets);
    case SetOperation::union_:
      return set_union(sets);
    case SetOperation::difference:
      break;
  }
  return difference(sets);
}

template <SetOperation operation>
void combined(Call& call) {
  if (const auto sets = sets_at(call, 1, call.size() - 1)) {
    Strings names = combine(operation, *sets);
    sort_integers(names);
    reply_set(call, names);
  }
}

// The target may be one of the sources, so it is read again after them.
template <SetOperation operation>
void store_combined(Call& call) {
  const auto sets = sets_at(call, 2, call.size() - 2);
  if (!sets) {
    return;
  }
  const Strings names = combine(operation, *sets);
  Object target = call.object(call[1]);
  if (names.empty()) {
    call.erase(target);
  } else {
    target.clear_for(ObjectType::set);
    for (const std::string& name : names) {
      add(target, name);
    }
    call.notify(target, EventClass::set, call.info.name);
  }
  call.reply.integer(static_cast<std::int64_t>(names.size()));
}

void sintercard(Call& call) {
  const auto keys = key_count(call, 1, "numkeys should be greater than 0");
  if (!keys) {
    return;
  }
  const auto limit = cardinality_limit(call, *keys + 2);
  if (!limit) {
    return;
  }
  if (const auto sets = sets_at(call, 2, *keys)) {
    call.reply.integer(static_cast<std::int64_t>(intersection(*sets, *limit).size()));
  }
}

}  // namespace

CommandRows set_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"sadd", sadd, -3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::set, "1.0.0", ReplyShape::integer, "key member [member ...]",
     "Adds members and returns the number of new ones", "O(N) for the given elements",
     "Elements of both sides are kept; an add wins over a concurrent remove."},
    {"scard", scard, 2, readonly | fast | on_data, one_key("RO"),
     Group::set, "1.0.0", ReplyShape::integer, "key",
     "The number of members of a set", "O(1)", "Counts the writes that this node has seen."},
    {"sdiff", combined<SetOperation::difference>, -2, readonly | on_data,
     key_range(1, -1, 1, "RO access"),
     Group::set, "1.0.0", ReplyShape::set, "key [key ...]",
     "The members of the first set that no other set has",
     "O(N*M) for the first set and the number of sets"},
    {"sdiffstore", store_combined<SetOperation::difference>, -3, write | denyoom | on_data,
     key_range(1, -1, 1, "OW update", "RO access"),
     Group::set, "1.0.0", ReplyShape::integer, "destination key [key ...]",
     "Stores the members of the first set that no other set has",
     "O(N*M) for the first set and the number of sets",
     "Replaces the elements that this node has seen in the destination; concurrent elements join "
     "it."},
    {"sinter", combined<SetOperation::intersection>, -2, readonly | on_data,
     key_range(1, -1, 1, "RO access"),
     Group::set, "1.0.0", ReplyShape::set, "key [key ...]",
     "The members that all sets have", "O(N*M) for the smallest set and the number of sets"},
    {"sintercard", sintercard, -3, readonly | movablekeys | on_data,
     found_keys(KeySearch::counted, 1, "RO access"),
     Group::set, "7.0.0", ReplyShape::integer, "numkeys key [key ...] [LIMIT limit]",
     "The number of members that all sets have",
     "O(N*M) for the smallest set and the number of sets"},
    {"sinterstore", store_combined<SetOperation::intersection>, -3, write | denyoom | on_data,
     key_range(1, -1, 1, "RW update", "RO access"),
     Group::set, "1.0.0", ReplyShape::integer, "destination key [key ...]",
     "Stores the members that all sets have", "O(N*M) for the smallest set and the number of sets",
     "Replaces the elements that this node has seen in the destination; concurrent elements join "
     "it."},
    {"sismember", sismember, 3, readonly | fast | on_data, one_key("RO"),
     Group::set, "1.0.0", ReplyShape::integer, "key member",
     "Whether a set has a member", "O(1)"},
    {"smembers", smembers, 2, readonly | on_data, one_key("RO access"),
     Group::set, "1.0.0", ReplyShape::set, "key",
     "All members of a set", "O(N) for the elements of the value"},
    {"smismember", smismember, -3, readonly | fast | on_data, one_key("RO access"),
     Group::set, "6.2.0", ReplyShape::array, "key member [member ...]",
     "Whether a set has each of these members", "O(N) for the given elements"},
    {"smove", smove, 4, write | fast | on_data, key_range(1, 2, 1, "RW access delete", "RW insert"),
     Group::set, "1.0.0", ReplyShape::integer, "source destination member",
     "Moves a member from one set to another", "O(1)",
     "If both sides move the element, it may be in two sets."},
    {"spop", spop, -2, write | fast | on_data, one_key("RW access delete"),
     Group::set, "1.0.0", ReplyShape::random, "key [count]",
     "Removes and returns random members of a set", "O(C) for the returned elements",
     "Both sides may return the same element; it is gone afterwards."},
    {"srandmember", srandmember, -2, readonly | on_data, one_key("RO access"),
     Group::set, "1.0.0", ReplyShape::random, "key [count]",
     "Random members of a set", "O(C) for the returned elements"},
    {"srem", srem, -3, write | fast | on_data, one_key("RW delete"),
     Group::set, "1.0.0", ReplyShape::integer, "key member [member ...]",
     "Removes members and returns their number", "O(N) for the given elements",
     "Removes the elements that this node has seen; a concurrent add survives."},
    {"sscan", sscan, -3, readonly | on_data, one_key("RO access"),
     Group::set, "2.8.0", ReplyShape::scan, "key cursor [MATCH pattern] [COUNT count]",
     "The members of a set, in portions", "O(COUNT)"},
    {"sunion", combined<SetOperation::union_>, -2, readonly | on_data,
     key_range(1, -1, 1, "RO access"),
     Group::set, "1.0.0", ReplyShape::set, "key [key ...]",
     "The members of all sets together", "O(N) for the elements of all sets"},
    {"sunionstore", store_combined<SetOperation::union_>, -3, write | denyoom | on_data,
     key_range(1, -1, 1, "OW update", "RO access"),
     Group::set, "1.0.0", ReplyShape::integer, "destination key [key ...]",
     "Stores the members of all sets together", "O(N) for the elements of all sets",
     "Replaces the elements that this node has seen in the destination; concurrent elements join "
     "it."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
