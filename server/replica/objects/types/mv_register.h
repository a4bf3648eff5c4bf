// Writes a multi-value register, for the commands of all listeners.
#pragma once

#include <span>
#include <string_view>

#include "crdt/types/mv_register.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// False while a member would show these values as one.
[[nodiscard]] inline bool may_assign_register(const Object& object,
                                              std::span<const std::string_view> values) {
  return !needs_packing(values) || object.transaction().level_7_problem().empty();
}

// Replaces the values that this node has seen; a copy has several. The transaction fails unless
// `may_assign_register`.
inline void assign_register(Object& object, std::span<const std::string_view> values) {
  Transaction& tx = object.transaction();
  if (!may_assign_register(object, values)) {
    tx.fail({StoreError::Code::refused, tx.level_7_problem()});
  }
  object.create(ObjectType::mv_register);
  tx.assign(object.cell(CellKind::mv_register), mv_payload(values));
}

// Replaces everything under the key. A long command may write the delete as a part, and so deletes
// nothing if the values are refused.
inline void replace_by_register(Object& object, std::span<const std::string_view> values) {
  if (may_assign_register(object, values)) {
    object.clear_for(ObjectType::mv_register);
  }
  assign_register(object, values);
}

}  // namespace starling::replica
