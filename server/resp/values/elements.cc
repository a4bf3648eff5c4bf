#include "server/resp/values/elements.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "common/free_buffer.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/string.h"
#include "server/replica/objects/types/counted_register.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::MemTable;
using replica::Object;

const DottedCell no_base;
const OriginTotals no_increments;

}  // namespace

CellKind register_kind(ObjectType type) {
  return kind_of_elements(type).value_or(CellKind::set_element);
}

std::optional<CellKind> totals_kind(ObjectType type) {
  switch (type) {
    case ObjectType::hash:
      return CellKind::hash_totals;
    case ObjectType::sorted_set:
      return CellKind::scored_totals;
    default:
      return std::nullopt;
  }
}

void for_each_cell(const Object& object, CellKind kind, Places places,
                   const MemTable::Visit& visit) {
  object.transaction().for_each(object.key(), CellName::first_at(kind, places.first), kind,
                                [&](const CellName& name, const CellValue& value) {
                                  if (name.place() > places.last || object.transaction().error()) {
                                    return MemTable::Walk::stop;
                                  }
                                  return is_present(value) ? visit(name, value)
                                                           : MemTable::Walk::on;
                                });
}

std::string Element::text() const { return StringView(base, increments).text().value_or(""); }

// Does not copy the value of a field that was not incremented.
void Element::reply_text(ReplyWriter& reply) const {
  const Sibling* written = base.winner();
  if (written != nullptr && increments.empty()) {
    reply.bulk(written->bytes);
  } else {
    reply.bulk(text());
  }
}

std::size_t Element::bytes() const {
  const Sibling* written = base.winner();
  return name.size() + (written == nullptr ? 0 : written->bytes.size());
}

double Element::score() const { return ScoreView(base, increments).score().value_or(0); }

// ---------------------------------------------------------------- iteration

void for_each_element(const Object& object, ObjectType type, const VisitElement& visit,
                      Places places) {
  if (!object.holds(type)) {
    return;
  }
  // Few elements have increments, so these are collected first and matched with the registers.
  std::map<CellName, OriginTotals> totals;
  const auto bytes_of = [](const CellName& name) {
    return sizeof(OriginTotals) + name.subkey().size();
  };
  const CellKind base_kind = register_kind(type);
  if (const auto kind = totals_kind(type)) {
    for_each_cell(object, *kind, places, [&](const CellName& name, const CellValue& value) {
      totals.emplace_hint(totals.end(), CellName(base_kind, name.subkey()),
                          std::get<OriginTotals>(value));
      object.transaction().charge(bytes_of(name));
      return MemTable::Walk::on;
    });
  }
  auto next_total = totals.begin();
  const auto pass_until = [&](const CellName* name) {
    for (; next_total != totals.end() && !object.transaction().error() &&
           (name == nullptr || next_total->first < *name);
         ++next_total) {
      visit({next_total->first.subkey(), no_base, next_total->second});
    }
  };
  for_each_cell(object, base_kind, places, [&](const CellName& name, const CellValue& value) {
    pass_until(&name);
    const bool both = next_total != totals.end() && next_total->first == name;
    visit({name.subkey(), std::get<DottedCell>(value), both ? next_total->second : no_increments});
    next_total = both ? std::next(next_total) : next_total;
    return MemTable::Walk::on;
  });
  pass_until(nullptr);
  for (const auto& [name, sums] : totals) {
    object.transaction().uncharge(bytes_of(name));
  }
}

std::vector<std::string> element_names(const Object& object, ObjectType type, Places places) {
  std::vector<std::string> names;
  for_each_element(
      object, type,
      [&](const Element& element) {
        names.emplace_back(element.name);
        object.transaction().charge(element.name.size());
      },
      places);
  if (object.transaction().error()) {
    names.clear();
  }
  return names;
}

// If all visible elements go, a single kill removes them without their names.
void remove_elements(Object& object, ObjectType type, const std::vector<std::string>& names) {
  if (names.empty()) {
    return;
  }
  if (static_cast<std::int64_t>(names.size()) >= object.size(type) && object.holds_only(type)) {
    object.erase();
    return;
  }
  for (const std::string& name : names) {
    switch (type) {
      case ObjectType::hash:
        CountedRegister::field(object, name).erase();
        break;
      case ObjectType::sorted_set:
        CountedRegister::member(object, name).erase();
        break;
      default:
        object.transaction().remove(object.cell(CellKind::set_element, name),
                                    {.base = replica::Presence::present});
        break;
    }
  }
  object.settle(type);
}

// ---------------------------------------------------------------- the order of Redis

namespace {

// Two numbers that sort like the elements.
struct ElementRank {
  std::uint64_t order = 0;
  std::uint64_t second_order = 0;

  friend auto operator<=>(const ElementRank&, const ElementRank&) = default;
};

constexpr std::uint64_t top_bit = std::uint64_t{1} << 63U;

std::optional<ElementRank> rank_of_integer(std::string_view name) {
  const auto number = parse_integer(name);
  return number ? std::optional(ElementRank{static_cast<std::uint64_t>(*number) ^ top_bit, 0})
                : std::nullopt;
}

// A field that was only incremented has no time. It comes behind the others, by its first
// increment.
ElementRank rank_of_field(const Element& field) {
  if (const Sibling* written = field.base.winner()) {
    return {written->hlc, written->dot.n};
  }
  const auto parts = field.increments.parts();
  const auto first = std::ranges::find_if(parts, &TotalPart::live);
  return first == parts.end() ? ElementRank{top_bit, 0}
                              : ElementRank{top_bit | first->origin.epoch, first->life};
}

struct ElementCopy {
  std::string name;
  DottedCell base;
  OriginTotals increments;
  ElementRank rank{};
  double score = 0;
};

// Leaves the elements as they are if they have no order.
void sort_copies(std::vector<ElementCopy>& elements, ObjectType type) {
  for (ElementCopy& copy : elements) {
    const Element element{copy.name, copy.base, copy.increments};
    if (type == ObjectType::sorted_set) {
      copy.score = element.score();
    } else if (type == ObjectType::hash) {
      copy.rank = rank_of_field(element);
    } else if (const auto rank = rank_of_integer(copy.name)) {
      copy.rank = *rank;
    } else {
      return;
    }
  }
  std::ranges::stable_sort(elements, [&](const ElementCopy& a, const ElementCopy& b) {
    return type == ObjectType::sorted_set ? std::tie(a.score, a.name) < std::tie(b.score, b.name)
                                          : a.rank < b.rank;
  });
}

}  // namespace

void for_each_in_order(const Object& object, ObjectType type, const VisitElement& visit,
                       Places places) {
  if (object.size(type) > static_cast<std::int64_t>(max_in_order)) {
    for_each_element(object, type, visit, places);
    return;
  }
  std::vector<ElementCopy> elements;
  for_each_element(
      object, type,
      [&](const Element& element) {
        elements.push_back({std::string(element.name), element.base, element.increments});
        object.transaction().charge(element.bytes());
      },
      places);
  sort_copies(elements, type);
  for (ElementCopy& element : elements) {
    const Element view{element.name, element.base, element.increments};
    object.transaction().uncharge(view.bytes());
    visit(view);
    free_buffer(element);  // the caller may keep a copy, and the value may be large
  }
}

void sort_integers(std::vector<std::string>& names) {
  if (names.size() > max_in_order) {
    return;
  }
  std::vector<std::pair<std::int64_t, std::size_t>> numbers;  // and their places in `names`
  numbers.reserve(names.size());
  for (const std::string& name : names) {
    const auto number = parse_integer(name);
    if (!number) {
      return;
    }
    numbers.emplace_back(*number, numbers.size());
  }
  std::ranges::sort(numbers);
  std::vector<std::string> sorted;
  sorted.reserve(names.size());
  for (const auto& [number, place] : numbers) {
    sorted.push_back(std::move(names[place]));
  }
  names = std::move(sorted);
}

RedisOrder::RedisOrder(ReplyWriter& reply, ObjectType type, std::size_t size)
    : reply_(reply), type_(type), sorts_(size > 1 && size <= max_in_order) {}

void RedisOrder::add(const Element& element) {
  if (!sorts_ || size_ == max_in_order) {
    return;
  }
  const auto rank =
      type_ == ObjectType::hash ? rank_of_field(element) : rank_of_integer(element.name);
  sorts_ = rank.has_value();
  if (rank) {
    parts_[size_++] = {rank->order, rank->second_order, reply_.size(), 0};
  }
}

void RedisOrder::finish() {
  if (sorts_ && size_ > 1) {
    reply_.sort_parts({parts_.data(), size_});
  }
}

}  // namespace starling::resp
