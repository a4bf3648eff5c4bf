// Adds, removes and finds single elements of a set, for the commands of all listeners.
#pragma once

#include <string_view>

#include "server/replica/objects/object.h"

namespace starling::replica {

[[nodiscard]] bool contains(const Object& set, std::string_view element);
// Returns true if the element is new. Requires that the set was created (Object::create).
bool add(const Object& set, std::string_view element);
// Returns true if the set had the element. The caller must call Object::settle in the end.
bool remove(const Object& set, std::string_view element);

}  // namespace starling::replica
