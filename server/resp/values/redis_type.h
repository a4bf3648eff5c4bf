// The name of a type, as TYPE answers it.
#pragma once

#include <string_view>

#include "crdt/cell_key.h"

namespace starling::resp {

// Redis stores a HyperLogLog in a string.
[[nodiscard]] inline std::string_view redis_type(ObjectType type) {
  if (type == ObjectType::json) {
    return "ReJSON-RL";
  }
  return type_name(type == ObjectType::hyperloglog ? ObjectType::string : type);
}

}  // namespace starling::resp
