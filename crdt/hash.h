// A hash. Every field is a string of its own (register plus increments), so writes to different
// fields never conflict.
#pragma once

#include "crdt/types/string.h"

namespace starling {

// The two cells of one field, read as one value.
using HashFieldView = StringView;

}  // namespace starling
