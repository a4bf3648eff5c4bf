// Lists: one cell per element, in the order of positions (crdt/types/list.h).
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/list.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/values/pop_options.h"

namespace starling::resp {
namespace {

using replica::List;
using replica::Object;

std::optional<Object> list_at(Call& call, std::string_view key) {
  return call.object(key, ObjectType::list);
}

std::int64_t length(const Object& list) { return list.size(ObjectType::list); }

// ---------------------------------------------------------------- both ends

void notify_push(const Call& call, const Object& list, ListEnd end) {
  call.notify(list, EventClass::list, end == ListEnd::left ? "lpush" : "rpush");
}
void notify_pop(const Call& call, const Object& list, ListEnd end) {
  call.notify(list, EventClass::list, end == ListEnd::left ? "lpop" : "rpop");
}

void push(Call& call, ListEnd end, bool only_if_there) {
  const auto values = call.args.subspan(2);
  if (!std::ranges::all_of(values,
                           [&](std::string_view value) { return call.value_fits(value.size()); })) {
    return;
  }
  auto object = list_at(call, call[1]);
  if (!object) {
    return;
  }
  if (only_if_there && !object->exists()) {
    call.reply.integer(0);
    return;
  }
  List(*object).push(end, values);
  notify_push(call, *object, end);
  call.reply.integer(object->list_elements() + static_cast<std::int64_t>(values.size()));
}

void lpush(Call& call) { push(call, ListEnd::left, false); }
void rpush(Call& call) { push(call, ListEnd::right, false); }
void lpushx(Call& call) { push(call, ListEnd::left, true); }
void rpushx(Call& call) { push(call, ListEnd::right, true); }

// Takes elements from one end. Partitioned nodes may return the same element, as with SPOP.
// The reply comes first, because nothing may be removed if it is too large.
void pop_many(Call& call, Object& object, ListEnd end, std::size_t count) {
  List list(object);
  auto elements = list.ends(end, count);
  if (call.tx->error()) {
    return;
  }
  call.reply.array(elements.size());
  for (const List::Element& element : elements) {
    call.reply.bulk(element.value);
  }
  list.remove(elements);
  notify_pop(call, object, end);
  call.tx->discard(std::move(elements), elements.size());
}

void pop_one(Call& call, Object& object, ListEnd end) {
  if (!List(object).pop(end, [&](std::string_view value) { call.reply.bulk(value); })) {
    call.reply.nil();
  }
  notify_pop(call, object, end);
}

void pop(Call& call, ListEnd end) {
  if (call.size() > 3) {
    call.wrong_arity();
    return;
  }
  const bool many = call.size() == 3;
  const auto count = many ? parse_integer(call[2]) : std::optional<std::int64_t>(1);
  if (!count || *count < 0) {
    call.reply.error("ERR value is out of range, must be positive");
    return;
  }
  auto object = list_at(call, call[1]);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    many ? call.reply.nil_array() : call.reply.nil();
    return;
  }
  many ? pop_many(call, *object, end, static_cast<std::size_t>(*count))
       : pop_one(call, *object, end);
}

void lpop(Call& call) { pop(call, ListEnd::left); }
void rpop(Call& call) { pop(call, ListEnd::right); }

std::optional<ListEnd> end_at(const Call& call, std::size_t argument) {
  if (is_word(call[argument], "LEFT")) {
    return ListEnd::left;
  }
  if (is_word(call[argument], "RIGHT")) {
    return ListEnd::right;
  }
  call.syntax_error();
  return std::nullopt;
}

void reply_taken(Call& call, Object& object, std::string_view key, const PopOptions& options) {
  call.reply.array(2);
  call.reply.bulk(key);
  pop_many(call, object, options.from_first ? ListEnd::left : ListEnd::right, options.count);
}

void lmpop(Call& call) {
  const auto options = pop_options(call, 1, "LEFT", "RIGHT");
  if (!options) {
    return;
  }
  for (const std::string_view key : options->keys) {
    auto object = list_at(call, key);
    if (!object) {
      return;
    }
    if (object->exists()) {
      reply_taken(call, *object, key, *options);
      return;
    }
  }
  call.reply.nil_array();
}

// If source and target are the same list, the element is pushed before it is popped, so that a list
// with one element is not deleted.
void move(Call& call, ListEnd from, ListEnd to) {
  auto source = list_at(call, call[1]);
  if (!source) {
    return;
  }
  if (!source->exists()) {
    call.reply.nil();
    return;
  }
  const auto elements = List(*source).ends(from, 1);
  if (elements.empty()) {
    return;  // the transaction answers the error
  }
  if (call[1] == call[2]) {
    List(*source).take_in(to, elements.front());
    notify_push(call, *source, to);
    List(*source).remove(elements);
  } else {
    auto destination = list_at(call, call[2]);
    if (!destination) {
      return;
    }
    List(*source).remove(elements);
    List(*destination).take_in(to, elements.front());
    notify_push(call, *destination, to);
  }
  notify_pop(call, *source, from);
  call.reply.bulk(elements.front().value);
}

void lmove(Call& call) {
  const auto from = end_at(call, 3);
  const auto to = from ? end_at(call, 4) : std::nullopt;
  if (to) {
    move(call, *from, *to);
  }
}

void rpoplpush(Call& call) { move(call, ListEnd::right, ListEnd::left); }

// ---------------------------------------------------------------- waiting for an element

Taking taking_from(ListEnd end) {
  Taking taking;
  taking.type = ObjectType::list;
  taking.first = [end](Object& object) {
    const auto elements = List(object).ends(end, 1);
    return CellName(CellKind::list_element,
                    elements.empty() ? std::string() : elements.front().position);
  };
  return taking;
}

void pop_or_wait(Call& call, ListEnd end) {
  const auto timeout = timeout_ms(call, call.size() - 1);
  if (!timeout) {
    return;
  }
  Taking taking = taking_from(end);
  taking.keys.assign(call.args.begin() + 1, call.args.end() - 1);
  taking.timeout_ms = *timeout;
  taking.take = [&](Object& object, std::string_view key) {
    call.reply.array(2);
    call.reply.bulk(key);
    pop_one(call, object, end);
  };
  take_or_wait(call, taking);
}

void blpop(Call& call) { pop_or_wait(call, ListEnd::left); }
void brpop(Call& call) { pop_or_wait(call, ListEnd::right); }

void blmpop(Call& call) {
  const auto options = pop_options(call, 2, "LEFT", "RIGHT");
  const auto timeout = options ? timeout_ms(call, 1) : std::nullopt;
  if (!timeout) {
    return;
  }
  Taking taking = taking_from(options->from_first ? ListEnd::left : ListEnd::right);
  taking.keys = options->keys;
  taking.timeout_ms = *timeout;
  taking.take = [&](Object& object, std::string_view key) {
    reply_taken(call, object, key, *options);
  };
  take_or_wait(call, taking);
}

void move_or_wait(Call& call, ListEnd from, ListEnd to, std::size_t timeout_at) {
  const auto timeout = timeout_ms(call, timeout_at);
  if (!timeout) {
    return;
  }
  Taking taking = taking_from(from);
  taking.keys = {call[1]};
  taking.timeout_ms = *timeout;
  taking.answers_element = true;
  taking.take = [&](Object&, std::string_view) { move(call, from, to); };
  take_or_wait(call, taking);
}

void blmove(Call& call) {
  const auto from = end_at(call, 3);
  const auto to = from ? end_at(call, 4) : std::nullopt;
  if (to) {
    move_or_wait(call, *from, *to, 5);
  }
}

void brpoplpush(Call& call) { move_or_wait(call, ListEnd::right, ListEnd::left, 3); }

// ---------------------------------------------------------------- by number

void llen(Call& call) {
  if (const auto object = list_at(call, call[1])) {
    call.reply.integer(length(*object));
  }
}

// Converts an index, which counts from the end if it is negative; nullopt if it is outside the
// list.
std::optional<std::size_t> number_in(const Object& list, std::int64_t index) {
  const std::int64_t number = index < 0 ? length(list) + index : index;
  return number < 0 || number >= length(list) ? std::nullopt
                                              : std::optional(static_cast<std::size_t>(number));
}

void lindex(Call& call) {
  auto object = list_at(call, call[1]);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.nil();
    return;
  }
  const auto index = call.integer(2);
  if (!index) {
    return;
  }
  const auto number = number_in(*object, *index);
  if (!number) {
    call.reply.nil();
    return;
  }
  const List list(*object);
  call.reply.bulk(list.value(list.position(*number)));
}

void lset(Call& call) {
  if (!call.value_fits(call[3].size())) {
    return;
  }
  auto object = list_at(call, call[1]);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  const auto index = call.integer(2);
  if (!index) {
    return;
  }
  const auto number = number_in(*object, *index);
  if (!number) {
    call.reply.error("ERR index out of range");
    return;
  }
  List list(*object);
  list.set(list.position(*number), call[3]);
  call.notify(*object, EventClass::list, "lset");
  call.reply.ok();
}

struct ListRange {
  std::size_t first = 0;
  std::size_t count = 0;
};

// `start` and `stop` are included and count from the end if they are negative.
ListRange range_in(const Object& list, std::int64_t start, std::int64_t stop) {
  const std::int64_t size = length(list);
  const std::int64_t first = std::max<std::int64_t>(start < 0 ? size + start : start, 0);
  const std::int64_t last = std::min(stop < 0 ? size + stop : stop, size - 1);
  return first > last ? ListRange{}
                      : ListRange{static_cast<std::size_t>(first),
                                  static_cast<std::size_t>(last - first + 1)};
}

void lrange(Call& call) {
  const auto start = call.integer(2);
  const auto stop = start ? call.integer(3) : std::nullopt;
  const auto object = stop ? list_at(call, call[1]) : std::nullopt;
  if (!object) {
    return;
  }
  Object list = *object;
  const ListRange range = range_in(list, *start, *stop);
  call.reply.array(range.count);
  List(list).for_each(range.first, range.count, [&](std::string_view, std::string_view value) {
    call.reply.bulk(value);
    return !call.reply.overflowed();
  });
}

void ltrim(Call& call) {
  const auto start = call.integer(2);
  const auto stop = start ? call.integer(3) : std::nullopt;
  auto object = stop ? list_at(call, call[1]) : std::nullopt;
  if (!object) {
    return;
  }
  if (object->exists()) {
    const ListRange range = range_in(*object, *start, *stop);
    if (range.count == 0) {
      object->erase();
    } else {
      List(*object).trim(range.first, range.count);
    }
  }
  call.notify(*object, EventClass::list, "ltrim");
  call.reply.ok();
}

// ---------------------------------------------------------------- by value

void linsert(Call& call) {
  const bool before = is_word(call[2], "BEFORE");
  if (!before && !is_word(call[2], "AFTER")) {
    call.syntax_error();
    return;
  }
  if (!call.value_fits(call[4].size())) {
    return;
  }
  auto object = list_at(call, call[1]);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.integer(0);
    return;
  }
  List list(*object);
  std::string left;  // the new element goes between these two positions
  std::string right;
  bool found = false;
  list.for_each(0, list.size(), [&](std::string_view position, std::string_view value) {
    if (found) {
      right = position;
      return false;
    }
    found = value == call[3];
    if (found && before) {
      right = position;
      return false;
    }
    left = position;
    return true;
  });
  if (!found) {
    call.reply.integer(-1);
  } else if (list.insert(left, right, call[4])) {
    call.notify(*object, EventClass::list, "linsert");
    call.reply.integer(length(*object));
  } else {
    call.reply.error(
        "ERR too many elements were inserted within each other here; COPY the list, which numbers "
        "it anew, and insert there");
  }
}

// "All" is the greatest signed number, so that a rank can be added to it without an overflow.
std::uint64_t zero_is_all(std::uint64_t count) {
  return count == 0 ? std::numeric_limits<std::int64_t>::max() : count;
}

void lrem(Call& call) {
  const auto wanted = call.integer(2);
  auto object = wanted ? list_at(call, call[1]) : std::nullopt;
  if (!object) {
    return;
  }
  const bool from_right = *wanted < 0;
  const std::uint64_t max =
      from_right ? -static_cast<std::uint64_t>(*wanted) : static_cast<std::uint64_t>(*wanted);
  List list(*object);
  std::vector<List::Element> found;
  for (List::Match& match :
       list.find(call[3], from_right ? ListEnd::right : ListEnd::left, zero_is_all(max))) {
    found.push_back({std::move(match.position), {}});
  }
  list.remove(found);
  call.notify(*object, EventClass::list, "lrem");
  call.reply.integer(static_cast<std::int64_t>(found.size()));
}

struct Search {
  bool from_right = false;
  std::uint64_t rank = 1;
  std::optional<std::uint64_t> count;  // 0: all
  std::uint64_t max_compared = 0;      // 0: all
};

std::optional<Search> search_options(const Call& call) {
  Search search;
  for (std::size_t i = 3; i < call.size(); i += 2) {
    const bool has_value = i + 1 < call.size();
    const auto number = has_value ? parse_integer(call[i + 1]) : std::nullopt;
    const auto not_negative = [&](std::string_view error) {
      if (!number || *number < 0) {
        call.reply.error(error);
        return false;
      }
      return true;
    };
    if (has_value && is_word(call[i], "RANK")) {
      if (!number) {
        call.not_an_integer();
        return std::nullopt;
      }
      if (*number == 0) {
        call.reply.error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
        return std::nullopt;
      }
      search.from_right = *number < 0;
      search.rank = *number == std::numeric_limits<std::int64_t>::min()
                        ? 1  // Redis leaves this number negative
                        : static_cast<std::uint64_t>(std::abs(*number));
    } else if (has_value && is_word(call[i], "COUNT")) {
      if (!not_negative("ERR COUNT can't be negative")) {
        return std::nullopt;
      }
      search.count = static_cast<std::uint64_t>(*number);
    } else if (has_value && is_word(call[i], "MAXLEN")) {
      if (!not_negative("ERR MAXLEN can't be negative")) {
        return std::nullopt;
      }
      search.max_compared = static_cast<std::uint64_t>(*number);
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return search;
}

// Returns indexes in the order of the search.
std::vector<std::int64_t> matches(const List& list, std::string_view value, const Search& search) {
  const std::uint64_t skipped = search.rank - 1;
  const auto found =
      list.find(value, search.from_right ? ListEnd::right : ListEnd::left,
                skipped + zero_is_all(search.count.value_or(1)), zero_is_all(search.max_compared));
  std::vector<std::int64_t> numbers;
  for (std::size_t i = skipped; i < found.size(); ++i) {
    numbers.push_back(static_cast<std::int64_t>(found[i].number));
  }
  return numbers;
}

void lpos(Call& call) {
  const auto search = search_options(call);
  auto object = search ? list_at(call, call[1]) : std::nullopt;
  if (!object) {
    return;
  }
  const auto found = matches(List(*object), call[2], *search);
  if (search->count) {
    call.reply.array(found.size());
    for (const std::int64_t number : found) {
      call.reply.integer(number);
    }
  } else if (found.empty()) {
    call.reply.nil();
  } else {
    call.reply.integer(found.front());
  }
}

}  // namespace

CommandRows list_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"blmove", blmove, 6, write | denyoom | blocking | on_data,
     key_range(1, 2, 1, "RW access delete", "RW insert"),
     Group::list, "6.2.0", ReplyShape::bulk_or_nil,
     "source destination LEFT|RIGHT LEFT|RIGHT timeout",
     "LMOVE that waits for an element", "O(log N)",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"blmpop", blmpop, -5, write | blocking | movablekeys | on_data,
     found_keys(KeySearch::counted, 2, "RW access delete"),
     Group::list, "7.0.0", ReplyShape::array,
     "timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]",
     "LMPOP that waits for an element", "O(C log N) for the elements removed",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"blpop", blpop, -3, write | blocking | on_data, key_range(1, -2, 1, "RW access delete"),
     Group::list, "2.0.0", ReplyShape::array, "key [key ...] timeout",
     "Removes the first element of the first list that is not empty, or waits for one",
     "O(K + log N) for the given keys",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"brpop", brpop, -3, write | blocking | on_data, key_range(1, -2, 1, "RW access delete"),
     Group::list, "2.0.0", ReplyShape::array, "key [key ...] timeout",
     "Removes the last element of the first list that is not empty, or waits for one",
     "O(K + log N) for the given keys",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"brpoplpush", brpoplpush, 4, write | denyoom | blocking | on_data,
     key_range(1, 2, 1, "RW access delete", "RW insert"),
     Group::list, "2.2.0", ReplyShape::bulk_or_nil, "source destination timeout",
     "RPOPLPUSH that waits for an element", "O(log N)",
     "Both sides of a partition may return the same element; it is gone afterwards."},
    {"lindex", lindex, 3, readonly | on_data, one_key("RO access"),
     Group::list, "1.0.0", ReplyShape::bulk_or_nil, "key index",
     "The element at an index; negative ones count from the end",
     "O(log N); the first time after a start O(distance to the nearer end)"},
    {"linsert", linsert, 5, write | denyoom | on_data, one_key("RW insert"),
     Group::list, "2.2.0", ReplyShape::integer, "key BEFORE|AFTER pivot element",
     "Inserts an element beside the first one that is equal to the pivot",
     "O(distance to the pivot)",
     "Elements of both sides are kept. If the pivot is removed meanwhile, the element takes its "
     "place."},
    {"llen", llen, 2, readonly | fast | on_data, one_key("RO"),
     Group::list, "1.0.0", ReplyShape::integer, "key",
     "The number of elements of a list", "O(1)", "Counts the writes that this node has seen."},
    {"lmove", lmove, 5, write | denyoom | on_data,
     key_range(1, 2, 1, "RW access delete", "RW insert"),
     Group::list, "6.2.0", ReplyShape::bulk_or_nil, "source destination LEFT|RIGHT LEFT|RIGHT",
     "Moves an element from an end of one list to an end of another", "O(log N)",
     "Both sides may move the same element, which is then in both destinations."},
    {"lmpop", lmpop, -4, write | movablekeys | on_data,
     found_keys(KeySearch::counted, 1, "RW access delete"),
     Group::list, "7.0.0", ReplyShape::array, "numkeys key [key ...] LEFT|RIGHT [COUNT count]",
     "Removes elements from an end of the first list that is not empty",
     "O(C log N) for the elements removed",
     "Both sides may return the same element; it is gone afterwards."},
    {"lpop", lpop, -2, write | fast | on_data, one_key("RW access delete"),
     Group::list, "1.0.0", ReplyShape::mixed, "key [count]",
     "Removes elements from the left end", "O(C log N) for the elements removed",
     "Both sides may return the same element; it is gone afterwards."},
    {"lpos", lpos, -3, readonly | on_data, one_key("RO access"),
     Group::list, "6.0.6", ReplyShape::mixed,
     "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
     "The indexes of equal elements", "O(N) for the elements compared"},
    {"lpush", lpush, -3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::list, "1.0.0", ReplyShape::integer, "key element [element ...]",
     "Adds elements at the left end, one after the other", "O(C log N) for the elements added",
     "Elements of both sides are kept, those of each side together."},
    {"lpushx", lpushx, -3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::list, "2.2.0", ReplyShape::integer, "key element [element ...]",
     "Adds elements at the left end of a list that exists", "O(C log N) for the elements added",
     "Elements of both sides are kept, those of each side together."},
    {"lrange", lrange, 4, readonly | on_data, one_key("RO access"),
     Group::list, "1.0.0", ReplyShape::array, "key start stop",
     "The elements in a range of indexes", "O(log N + C) for the returned elements"},
    {"lrem", lrem, 4, write | on_data, one_key("RW delete"),
     Group::list, "1.0.0", ReplyShape::integer, "key count element",
     "Removes equal elements, from the left, from the right, or all", "O(N)",
     "Removes the elements that this node has seen; concurrent pushes stay."},
    {"lset", lset, 4, write | denyoom | on_data, one_key("RW update"),
     Group::list, "1.0.0", ReplyShape::ok, "key index element",
     "Replaces the element at an index", "O(log N)",
     "The later value is read. An element that is removed meanwhile comes back with the new "
     "value."},
    {"ltrim", ltrim, 4, write | on_data, one_key("RW delete"),
     Group::list, "1.0.0", ReplyShape::ok, "key start stop",
     "Removes all elements outside a range of indexes", "O(C log N) for the elements removed",
     "Removes the elements that this node has seen; concurrent pushes stay."},
    {"rpop", rpop, -2, write | fast | on_data, one_key("RW access delete"),
     Group::list, "1.0.0", ReplyShape::mixed, "key [count]",
     "Removes elements from the right end", "O(C log N) for the elements removed",
     "Both sides may return the same element; it is gone afterwards."},
    {"rpoplpush", rpoplpush, 3, write | denyoom | on_data,
     key_range(1, 2, 1, "RW access delete", "RW insert"),
     Group::list, "1.2.0", ReplyShape::bulk_or_nil, "source destination",
     "Moves the last element of one list to the front of another", "O(log N)",
     "Both sides may move the same element, which is then in both destinations."},
    {"rpush", rpush, -3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::list, "1.0.0", ReplyShape::integer, "key element [element ...]",
     "Adds elements at the right end, one after the other", "O(C log N) for the elements added",
     "Elements of both sides are kept, those of each side together."},
    {"rpushx", rpushx, -3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::list, "2.2.0", ReplyShape::integer, "key element [element ...]",
     "Adds elements at the right end of a list that exists", "O(C log N) for the elements added",
     "Elements of both sides are kept, those of each side together."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
