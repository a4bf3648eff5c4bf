// Finds the elements near the ends of a list without an index.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "crdt/types/list.h"
#include "server/replica/memtable/cells/cells.h"

namespace starling::replica {

// The element with this number, counted from this end; an empty cell without a position if the list
// is shorter. nullopt if a short search in memory does not tell.
[[nodiscard]] std::optional<CellView> element_near_end(const Cells& cells, ListEnd end,
                                                       std::size_t number);

// Remembers the position at an end of a long list or stream, so that the next search starts there.
void note_end(const Cells& cells, CellKind kind, ListEnd end, std::string_view position);

}  // namespace starling::replica
