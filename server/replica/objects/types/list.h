// The list under a key, for the commands of all listeners.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/types/list.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// Each element is one cell, named by its position (crdt/types/list.h). Element numbers count from
// the left, from 0. Valid while the Object is. Runs on: main thread, within one step.
class List {
 public:
  explicit List(Object& object) : object_(object), tx_(object.transaction()) {}

  struct Element {
    std::string position;
    std::string value;
  };

  [[nodiscard]] std::size_t size() const {
    return static_cast<std::size_t>(object_.size(ObjectType::list));
  }
  // The position of an element; empty if the list has no such element.
  [[nodiscard]] std::string position(std::size_t number) const;
  [[nodiscard]] std::string value(const std::string& position) const;
  using Visit = std::function<bool(std::string_view position, std::string_view value)>;
  // Visits up to `count` elements from `first` on, until the visitor returns false.
  void for_each(std::size_t first, std::size_t count, const Visit& visit) const;
  struct Match {
    std::size_t number = 0;
    std::string position;
  };
  // Returns up to `max_count` elements with this value, in their order from this end. Looks only at
  // the `compared` elements at that end.
  [[nodiscard]] std::vector<Match> find(std::string_view value, ListEnd end, std::size_t max_count,
                                        std::size_t compared = SIZE_MAX) const;
  [[nodiscard]] std::vector<Element> elements(std::size_t first, std::size_t count) const;
  // Returns up to `count` elements from this end, the outermost first.
  [[nodiscard]] std::vector<Element> ends(ListEnd end, std::size_t count) const;

  void push(ListEnd end, std::span<const std::string_view> values);
  void set(const std::string& position, Payload value);
  // Inserts an element between two neighbours. An empty position means that there is no neighbour
  // on that side. Returns false if there is no room for a position between them.
  [[nodiscard]] bool insert(const std::string& before, const std::string& after, Payload value);
  void remove(std::span<const Element> elements);
  // Removes all elements but these, which must be at least one. Keeps none of the others in memory.
  void trim(std::size_t first, std::size_t count);
  // Shows the element at this end to `see`, then removes it. Returns false if the list is empty.
  bool pop(ListEnd end, const std::function<void(std::string_view value)>& see);
  // Adds an element to this end that was removed from this list or from another one.
  void take_in(ListEnd end, const Element& element);

 private:
  // The result of MemTable::at_end, if this transaction has written nothing yet.
  [[nodiscard]] std::optional<CellView> near_end(ListEnd end, std::size_t number) const;
  // The position of the element at this end; empty if the list is empty.
  [[nodiscard]] Subkey last(ListEnd end) const;
  // Visits the last `count` elements backwards, until the visitor returns false.
  void for_each_back(std::size_t count, const Visit& visit) const;
  void remove_from(std::string position, std::size_t count);
  void add(std::string_view position, Payload&& value);

  Object& object_;
  Transaction& tx_;
};

}  // namespace starling::replica
