// Lists: one cell per element, in the order of positions (crdt/list.h).
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "crdt/string.h"
#include "server/replica/objects/list.h"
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
  call.tx->discard(std::move(elements), elements.size());
}

void pop_one(Call& call, Object& object, ListEnd end) {
  if (!List(object).pop(end, [&](std::string_view value) { call.reply.bulk(value); })) {
    call.reply.nil();
  }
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
    List(*source).remove(elements);
  } else {
    auto destination = list_at(call, call[2]);
    if (!destination) {
      return;
    }
    List(*source).remove(elements);
    List(*destination).take_in(to, elements.front());
  }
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
  const std::uint64_t most =
      from_right ? -static_cast<std::uint64_t>(*wanted) : static_cast<std::uint64_t>(*wanted);
  List list(*object);
  std::vector<List::Element> found;
  for (List::Match& match :
       list.find(call[3], from_right ? ListEnd::right : ListEnd::left, zero_is_all(most))) {
    found.push_back({std::move(match.position), {}});
  }
  list.remove(found);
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

std::span<const Binding> list_commands() {
  static constexpr std::array bindings{
      Binding{"lpush", lpush},         Binding{"rpush", rpush},
      Binding{"lpushx", lpushx},       Binding{"rpushx", rpushx},
      Binding{"lpop", lpop},           Binding{"rpop", rpop},
      Binding{"llen", llen},           Binding{"lrange", lrange},
      Binding{"lindex", lindex},       Binding{"lset", lset},
      Binding{"linsert", linsert},     Binding{"lrem", lrem},
      Binding{"ltrim", ltrim},         Binding{"lpos", lpos},
      Binding{"lmove", lmove},         Binding{"lmpop", lmpop},
      Binding{"rpoplpush", rpoplpush}, Binding{"blpop", blpop},
      Binding{"brpop", brpop},         Binding{"blmove", blmove},
      Binding{"blmpop", blmpop},       Binding{"brpoplpush", brpoplpush},
  };
  return bindings;
}

}  // namespace starling::resp
