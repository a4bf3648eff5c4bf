// Finds the values of a document that a path names.
#pragma once

#include <span>
#include <vector>

#include "crdt/json/reader.h"
#include "wire/json/path.h"

namespace starling::json {

// The matches, in the order of the path and then of the document. A value that the path names twice
// comes twice. All work counts against the steps of the reader.
[[nodiscard]] std::vector<Node> select(Reader& reader, std::span<const Segment> segments);

}  // namespace starling::json
