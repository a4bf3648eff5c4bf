// Remove-wins sets and disable-wins flags (R3.9, decision 0072).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/object.h"

namespace starling::replica {

// An element has two dotted cells: its adds, and the tombstones of its removes. Each write replaces
// all that it has seen in both. The element is in the set if it has an add and no tombstone. An add
// beside a tombstone is *masked*: neither had seen the other. A flag is a set whose only element
// has the empty name.
// Example: a adds x while b removes it. x has the add (a, 7) and the tombstone (b, 4), and is out.
// Valid while the object lives. Runs on: main thread, within one step.
class RemoveWins {
 public:
  // `type`: `rw_set` or `dw_flag`.
  RemoveWins(Object& object, ObjectType type);

  [[nodiscard]] bool contains(std::string_view element = {}) const;
  [[nodiscard]] std::vector<std::string> members() const;  // sorted
  [[nodiscard]] std::int64_t size() const;                 // reads every tombstone

  // True if the element is new.
  bool add(std::string_view element = {});
  // True if the element was in the set. Leaves a tombstone even if it was not, because an add may
  // be on its way. Call `settle` after the last one.
  bool remove(std::string_view element = {});
  void settle();
  // DEL: removes each element, so that it wins as well.
  void remove_all();

  // Deletes the tombstones of the element and the adds that they mask, if `stable` covers all of
  // them. No add that they would mask can arrive any more (R9.4).
  void collect(std::string_view element, const VersionVector& stable);

 private:
  [[nodiscard]] CellKind adds() const { return masked_kind(tombstones_); }
  [[nodiscard]] bool has(CellKind kind, std::string_view element) const;
  void remove_adds(std::string_view element);
  // `visit` may use the transaction.
  void for_each_name(CellKind kind, const std::function<void(std::string_view)>& visit) const;

  Object& object_;
  Transaction& tx_;
  ObjectType type_;
  CellKind tombstones_;
  bool has_removed_adds_ = false;
};

}  // namespace starling::replica
