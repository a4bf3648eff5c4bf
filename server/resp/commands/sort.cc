// SORT: returns the elements of a list, set or sorted set in another order, or values of keys that
// their names lead to.
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/list.h"
#include "server/resp/commands/families.h"
#include "server/resp/protocol/text.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/sort_options.h"
#include "server/resp/values/elements.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::List;
using replica::Object;
using replica::ScoreOrder;

struct SortRequest {
  bool descending = false;
  bool by_text = false;
  bool in_order = true;  // BY with a pattern without a star: keep the order
  std::int64_t first = 0;
  std::int64_t count = -1;  // negative: all
  std::optional<std::string_view> by = {};
  std::vector<std::string_view> get = {};
  std::optional<std::string_view> target = {};
};

std::optional<SortRequest> sort_request(const Call& call) {
  using enum SortOption::Name;
  SortRequest request;
  for (const auto& [name, argument] : sort_options(call.args)) {
    if (name == asc || name == desc) {
      request.descending = name == desc;
    } else if (name == alpha) {
      request.by_text = true;
    } else if (name == limit) {
      const auto first = call.integer(argument);
      const auto count = first ? call.integer(argument + 1) : std::nullopt;
      if (!count) {
        return std::nullopt;
      }
      request.first = std::max<std::int64_t>(*first, 0);
      request.count = *count;
    } else if (name == store && call.info.has(flag::write)) {
      request.target = call[argument];
    } else if (name == by) {
      request.by = call[argument];
      request.in_order = request.in_order && request.by->contains('*');
    } else if (name == get) {
      request.get.push_back(call[argument]);
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return request;
}

// The value that a pattern leads to for this element; "#" is the element itself. nullopt if there
// is none.
std::optional<std::string> look_up(const Call& call, std::string_view pattern,
                                   const std::string& element) {
  if (pattern == "#") {
    return element;
  }
  const auto key_parts = key_pattern(pattern);
  if (!key_parts || !call.tx->step()) {
    return std::nullopt;
  }
  std::string key(key_parts->begin);
  key.append(element).append(key_parts->end);
  if (key.size() > max_key_size) {
    return std::nullopt;
  }
  const Object object(*call.tx, {call.db, key});
  if (!key_parts->field.empty()) {
    return object.type() == ObjectType::hash
               ? CountedRegister::field(object, key_parts->field).text()
               : std::nullopt;
  }
  return object.exists() && reads_as_string(object) ? std::optional(text_of(object)) : std::nullopt;
}

// The elements in the order of the list or of the scores, if the request keeps it.
std::vector<std::string> elements_of(const Object& object, const SortRequest& request) {
  std::vector<std::string> elements;
  if (object.type() == ObjectType::list) {
    Object mine = object;
    const List list(mine);
    list.for_each(0, list.size(), [&](std::string_view, std::string_view value) {
      elements.emplace_back(value);
      return object.transaction().charge(value.size());
    });
  } else if (object.type() == ObjectType::sorted_set && !request.in_order) {
    object.transaction().by_score(object.key(), [&](const ScoreOrder& index) {
      if (object.transaction().step(index.size())) {
        index.for_each(0, index.size(), ScoreOrder::Direction::up,
                       [&](const ScoreOrder::Entry& entry) {
                         if (object.transaction().charge(entry.member.size())) {
                           elements.emplace_back(entry.member);
                         }
                       });
      }
    });
  } else if (object.exists()) {
    elements = element_names(object, object.type());
    sort_integers(elements);
  }
  return elements;
}

// Reads a weight with strtod, like Redis: an empty text is 0.
std::optional<double> weight_of(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double weight = std::strtod(text.c_str(), &end);
  return *end != '\0' || errno == ERANGE || std::isnan(weight) ? std::nullopt
                                                               : std::optional(weight);
}

struct Weighed {
  std::string element;
  double weight = 0;
  std::optional<std::string> text =
      {};  // the value of BY with ALPHA; elements without one come first
};

// nullopt if a weight is no number.
std::optional<std::vector<Weighed>> weigh(const Call& call, std::vector<std::string> elements,
                                          const SortRequest& request) {
  std::vector<Weighed> all;
  all.reserve(elements.size());
  for (std::string& element : elements) {
    Weighed one{std::move(element)};
    auto by = request.by ? look_up(call, *request.by, one.element) : std::optional(one.element);
    if (!call.tx->charge(request.by_text && by ? by->size() : 0)) {
      break;
    }
    if (request.by_text) {
      one.text = std::move(by);
    } else if (by) {
      const auto weight = weight_of(*by);
      if (!weight) {
        return std::nullopt;
      }
      one.weight = *weight;
    }
    all.push_back(std::move(one));
  }
  return all;
}

void put_in_order(const Call& call, std::vector<Weighed>& all, const SortRequest& request) {
  const auto before = [&](const Weighed& a, const Weighed& b) {
    if (request.by_text) {
      return a.text < b.text;
    }
    return a.weight != b.weight ? a.weight < b.weight : a.element < b.element;
  };
  call.tx->run_off_thread([&] {
    std::ranges::stable_sort(all, [&](const Weighed& a, const Weighed& b) {
      return request.descending ? before(b, a) : before(a, b);
    });
  });
}

void store_list(const Call& call, std::string_view key, const std::vector<std::string>& values) {
  Object target = call.object(key);
  if (values.empty()) {
    call.erase(target);
  } else {
    target.clear_for(ObjectType::list);
    List(target).push(ListEnd::right, std::vector<std::string_view>(values.begin(), values.end()));
    call.notify(target, EventClass::list, "sortstore");
  }
  call.reply.integer(static_cast<std::int64_t>(values.size()));
}

// Answers or stores the values of the GET patterns.
void output_sorted(const Call& call, std::span<const std::string> elements,
                   const SortRequest& request) {
  std::vector<std::string> stored;
  if (!request.target) {
    call.reply.array(elements.size() * request.get.size());
  }
  for (const std::string& element : elements) {
    for (const std::string_view pattern : request.get) {
      auto value = look_up(call, pattern, element);
      if (request.target) {
        call.tx->charge(stored.emplace_back(std::move(value).value_or("")).size());
      } else {
        value ? call.reply.bulk(*value) : call.reply.nil();
      }
      if (!call.tx->step(0) || !call.reply.fits(1)) {
        return;
      }
    }
  }
  if (request.target) {
    store_list(call, *request.target, stored);
  }
}

void sort(Call& call) {
  auto request = sort_request(call);
  if (!request) {
    return;
  }
  const Object object = call.object(call[1]);
  if (!object.is(ObjectType::list) && !object.is(ObjectType::set) &&
      !object.is(ObjectType::sorted_set)) {
    call.wrong_type();
    return;
  }
  // Redis defines the order of a set if the result is stored, or if a script gets it.
  if (!request->in_order && (request->target || call.session.executor().in_script()) &&
      object.type() == ObjectType::set) {
    request->in_order = request->by_text = true;
    request->by.reset();
  }
  auto elements = elements_of(object, *request);
  if (request->in_order) {
    auto all = weigh(call, std::move(elements), *request);
    if (!all) {
      call.reply.error("ERR One or more scores can't be converted into double");
      return;
    }
    put_in_order(call, *all, *request);
    elements.clear();
    for (Weighed& one : *all) {
      elements.push_back(std::move(one.element));
    }
  } else if (request->descending && object.type() != ObjectType::set) {
    std::ranges::reverse(elements);
  }
  const auto first = std::min(elements.size(), static_cast<std::size_t>(request->first));
  const std::size_t left = elements.size() - first;
  const std::size_t count =
      request->count < 0 ? left : std::min(left, static_cast<std::size_t>(request->count));
  if (request->get.empty()) {
    request->get.emplace_back("#");
  }
  output_sorted(call, std::span(elements).subspan(first, count), *request);
}

}  // namespace

CommandRows sort_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"sort", sort, -2, write | denyoom | movablekeys | on_data | acl_dangerous | acl_collections,
     one_key("RO access").and_keys(KeySearch::sort_options, 2, "OW update"),
     Group::generic, "1.0.0", ReplyShape::mixed,
     "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC|DESC] [ALPHA] "
     "[STORE destination]",
     "The sorted elements of a list, set or sorted set, or values of keys that they name",
     "O(N + C log C) for all and the returned elements, and for the keys that patterns name",
     "Replaces the values that this node has seen in the destination; concurrent pushes join it."},
    {"sort_ro", sort, -2, readonly | movablekeys | on_data | acl_dangerous | acl_collections,
     one_key("RO access").and_keys(KeySearch::sort_options, 2, ""),
     Group::generic, "7.0.0", ReplyShape::array,
     "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC|DESC] [ALPHA]",
     "SORT without STORE",
     "O(N + C log C) for all and the returned elements, and for the keys that patterns name"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
