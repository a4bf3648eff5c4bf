#include "server/replica/objects/types/set_elements.h"

#include <utility>

namespace starling::replica {
namespace {

bool contains(const Object& set, const CellName& element) {
  return set.holds(ObjectType::set) && set.transaction().has(set.key(), element);
}

CellName name_of(std::string_view element) { return {CellKind::set_element, element}; }

}  // namespace

bool contains(const Object& set, std::string_view element) {
  return contains(set, name_of(element));
}

// An existing element is added again, so that it survives a concurrent remove that has seen only
// the earlier add. If no other node can have issued such a remove, nothing is written.
bool add(const Object& set, std::string_view element) {
  Transaction& tx = set.transaction();
  CellName name = name_of(element);
  const bool present = contains(set, name);
  if (!present || !tx.alone()) {
    tx.assign({set.key(), std::move(name)}, {}, {.base = presence(present)});
  }
  return !present;
}

bool remove(const Object& set, std::string_view element) {
  CellName name = name_of(element);
  if (!contains(set, name)) {
    return false;
  }
  set.transaction().remove({set.key(), std::move(name)}, {.base = Presence::present});
  return true;
}

}  // namespace starling::replica
