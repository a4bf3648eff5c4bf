// Values that lost a conflict and are still stored beside the winner
// (docs/reference/merge-rules.md).
#pragma once

#include <string>
#include <vector>

#include "server/replica/conflicts/conflict.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

struct LostValue {
  ConflictKind kind = ConflictKind::overwritten;  // or `hidden` or `hidden_type`
  ObjectType type = ObjectType::none;
  Dot dot;             // of the write; no two values have the same
  CellName cell{};     // the register; not for a hidden type
  std::string name{};  // the field, the member, or the index in a list
};

// Reads all cells of the key. Losers inside a hidden type are left out until that type is promoted.
[[nodiscard]] std::vector<LostValue> find_lost_values(const Object& object);

// One text, or all of a hidden type: elements, or pairs of name and value. An entry of a stream is
// its ID, the number of its fields, and these with their values.
[[nodiscard]] std::vector<std::string> read_lost_value(Object& object, const LostValue& lost);

// Makes it the value that is read, and removes the values that were concurrent with it. TTLs stay.
// Do not use the Object afterwards.
void promote(Object& object, const LostValue& lost);

}  // namespace starling::replica
