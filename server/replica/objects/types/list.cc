#include "server/replica/objects/types/list.h"

#include <algorithm>
#include <utility>

#include "crdt/cell.h"
#include "server/replica/memtable/cells/list_ends.h"

namespace starling::replica {
namespace {

StoreError no_room() {
  return {StoreError::Code::refused,
          "a list has no room left at its end; COPY the list, which numbers it anew"};
}

}  // namespace

// A queue on disk goes through its index, which reads hundreds of elements for one wait.
std::optional<CellView> List::near_end(ListEnd end, std::size_t number) const {
  if (tx_.error() || tx_.has_changed(object_.key())) {
    return std::nullopt;
  }
  const Cells cells = tx_.memtable().in_memory(object_.key());
  const bool uses_index =
      !cells.is_complete() && tx_.memtable().indexes().positions.has(object_.key());
  return uses_index ? std::nullopt : element_near_end(cells, end, number);
}

std::string List::position(std::size_t number) const {
  const std::size_t size = this->size();
  if (number >= size) {
    return {};
  }
  if (number == 0 || number == size - 1) {
    return std::string(last(number == 0 ? ListEnd::left : ListEnd::right));
  }
  const ListEnd end = number < size - number ? ListEnd::left : ListEnd::right;  // the nearer one
  const std::size_t from_end = std::min(number, size - 1 - number);
  const auto element = near_end(end, from_end);
  return element ? std::string(element->subkey) : tx_.position(object_.key(), end, from_end);
}

Subkey List::last(ListEnd end) const {
  if (!object_.holds(ObjectType::list)) {
    return {};
  }
  if (const auto element = near_end(end, 0)) {
    return element->subkey.text();
  }
  const std::string found = tx_.position(object_.key(), end, 0);
  if (!found.empty() && tx_.empty()) {
    note_end(tx_.memtable().in_memory(object_.key()), CellKind::list_element, end, found);
  }
  return found;
}

std::string List::value(const std::string& position) const {
  return std::string(tx_.payload(object_.key(), {CellKind::list_element, position}).value_or(""));
}

void List::for_each(std::size_t first, std::size_t count, const Visit& visit) const {
  const std::string from = count == 0 ? std::string() : position(first);
  if (from.empty()) {
    return;
  }
  tx_.for_each(object_.key(), {CellKind::list_element, from}, CellKind::list_element,
               [&](const CellName& name, const CellValue& value) {
                 const bool goes_on = visit(name.subkey(), list_value(std::get<DottedCell>(value)));
                 return goes_on && --count > 0 ? MemTable::Walk::on : MemTable::Walk::stop;
               });
}

void List::for_each_back(std::size_t count, const Visit& visit) const {
  const std::string last(count == 0 ? Subkey() : this->last(ListEnd::right));
  if (last.empty()) {
    return;
  }
  tx_.for_each_back(object_.key(), CellKind::list_element, last + '\0',
                    [&](const CellName& name, const CellValue& value) {
                      const bool goes_on =
                          visit(name.subkey(), list_value(std::get<DottedCell>(value)));
                      return goes_on && --count > 0 ? MemTable::Walk::on : MemTable::Walk::stop;
                    });
}

// A step backwards costs some six times as much as one forwards. So a search from the right walks
// back only through the elements near that end, and reads the others from the left.
std::vector<List::Match> List::find(std::string_view value, ListEnd end, std::size_t max_count,
                                    std::size_t compared) const {
  const std::size_t size = this->size();
  compared = std::min(compared, size);
  std::vector<Match> found;
  const auto look = [&](std::size_t number, std::string_view position, std::string_view element) {
    if (element == value) {
      found.push_back({number, std::string(position)});
      tx_.charge(position.size());
    }
    return found.size() < max_count && !tx_.error();
  };
  std::size_t number = 0;
  if (end == ListEnd::left) {
    for_each(0, compared,
             [&](auto position, auto element) { return look(number++, position, element); });
    return found;
  }
  const std::size_t near = std::min(compared, 64 + size / 32);
  number = size;
  for_each_back(near,
                [&](auto position, auto element) { return look(--number, position, element); });
  if (const std::size_t found_near = found.size(); found_near < max_count) {
    number = size - compared;
    for_each(number, compared - near, [&](auto position, auto element) {
      (void)look(number++, position, element);
      return !tx_.error();
    });
    std::ranges::reverse(std::span(found).subspan(found_near));
    found.resize(std::min(max_count, found.size()));
  }
  return found;
}

std::vector<List::Element> List::elements(std::size_t first, std::size_t count) const {
  std::vector<Element> elements;
  for_each(first, count, [&](std::string_view position, std::string_view value) {
    elements.push_back({std::string(position), std::string(value)});
    return tx_.charge(sizeof(Element) + value.size());
  });
  return elements;
}

std::vector<List::Element> List::ends(ListEnd end, std::size_t count) const {
  if (count == 1) {  // the usual case for queues
    std::vector<Element> one;
    if (std::string position(last(end)); !position.empty()) {
      std::string value = this->value(position);
      one.push_back({std::move(position), std::move(value)});
    }
    return one;
  }
  const std::size_t size = this->size();
  count = std::min(count, size);
  auto elements = this->elements(end == ListEnd::left ? 0 : size - count, count);
  if (end == ListEnd::right) {
    std::ranges::reverse(elements);
  }
  return elements;
}

void List::add(std::string_view position, Payload&& value) {
  tx_.assign(object_.cell(CellKind::list_element, position), std::move(value),
             {.base = Presence::absent});
}

void List::push(ListEnd end, std::span<const std::string_view> values) {
  Subkey last = this->last(end);
  object_.create(ObjectType::list);
  for (const std::string_view value : values) {
    auto position = pushed_list_position(last, end, tx_.upcoming());
    if (!position) {
      tx_.fail(no_room());
      return;
    }
    last = std::move(*position);
    add(last, value);
  }
}

void List::set(const std::string& position, Payload value) {
  tx_.assign(object_.cell(CellKind::list_element, position), std::move(value),
             {.base = Presence::present});
}

bool List::insert(const std::string& before, const std::string& after, Payload value) {
  const auto position = list_position(before, after, tx_.upcoming());
  if (position) {
    add(*position, std::move(value));
  }
  return position.has_value();
}

// If all elements of a long list go, removes them with one kill. The elements of a short list are
// removed one by one: a kill costs as much as the popped elements that are still in memory, and a
// client that empties a queue would pay that each time.
void List::remove(std::span<const Element> elements) {
  constexpr std::size_t many = 64;
  if (elements.empty()) {
    return;
  }
  if (elements.size() >= many && elements.size() >= size() &&
      object_.holds_only(ObjectType::list)) {
    object_.erase();
    return;
  }
  for (const Element& element : elements) {
    tx_.remove(object_.cell(CellKind::list_element, element.position), {.base = Presence::present});
  }
  object_.settle_list(elements.size());
}

void List::trim(std::size_t first, std::size_t count) {
  const std::size_t behind = size() - first - count;
  if (first + behind == 1) {  // the usual case for a list that is trimmed after each push
    if (const auto element = near_end(first == 1 ? ListEnd::left : ListEnd::right, 0);
        element && element->state.is_visible) {
      tx_.remove({object_.key(), element->name()}, {.base = Presence::present});
      return;
    }
  }
  std::string head = first > 0 ? position(0) : std::string();
  std::string tail = position(first + count);
  remove_from(std::move(head), first);
  remove_from(std::move(tail), behind);
}

void List::remove_from(std::string position, std::size_t count) {
  constexpr std::size_t max_batch = 1000;
  while (count > 0) {
    std::vector<CellName> names;
    tx_.for_each(object_.key(), {CellKind::list_element, position}, CellKind::list_element,
                 [&](const CellName& name, const CellValue&) {
                   names.push_back(name);
                   return names.size() < std::min(count, max_batch) ? MemTable::Walk::on
                                                                    : MemTable::Walk::stop;
                 });
    for (const CellName& name : names) {
      tx_.remove({object_.key(), name}, {.base = Presence::present});
    }
    count -= names.size();
    if (names.empty() || count == 0 || !tx_.end_part()) {
      return;
    }
    position = names.back().subkey();
  }
}

bool List::pop(ListEnd end, const std::function<void(std::string_view value)>& see) {
  const auto element = near_end(end, 0);
  const auto value = element ? only_payload(element->bytes) : std::nullopt;
  if (!value) {
    const auto elements = ends(end, 1);
    if (!elements.empty()) {
      see(elements.front().value);
      remove(elements);
    }
    return !elements.empty();
  }
  CellKey cell{object_.key(), element->name()};
  see(*value);
  tx_.remove(std::move(cell), {.base = Presence::present});
  object_.settle_list(1);
  return true;
}

void List::take_in(ListEnd end, const Element& element) {
  object_.create(ObjectType::list);
  const auto position = moved_list_position(element.position, end, last(end));
  if (!position) {
    tx_.fail(no_room());
    return;
  }
  add(*position, element.value);
}

}  // namespace starling::replica
