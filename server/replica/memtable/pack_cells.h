// Chooses the packed form of a small object, and encodes its cells in it (decision 0046).
#pragma once

#include <algorithm>
#include <cstddef>

#include "server/replica/memtable/cells.h"
#include "server/replica/memtable/packed_object.h"

namespace starling::replica {

inline constexpr std::size_t most_packed_bytes = 4096;  // of a string
static_assert(most_packed_bytes < PackedObject::most_row_bytes);
// Each read and write of a plain collection scans its rows, so larger ones are unpacked.
inline constexpr std::size_t most_plain_cells = 24;
inline constexpr std::size_t most_plain_bytes = 2048;
// Cells with more bytes, in memory or on the disk, are not worth an attempt to pack them.
inline constexpr std::size_t most_bytes_to_pack = 4 * PackedObject::most_row_bytes;

// An object that is too large to be loaded as a whole is packed page by page instead.
[[nodiscard]] constexpr std::size_t most_packed_cells(std::size_t whole_object_rows) {
  return std::min<std::size_t>(128, whole_object_rows);
}

[[nodiscard]] bool are_string_cells(const Cells& cells);
[[nodiscard]] bool are_plain_cells(const Cells& cells);

// Requires all cells of the object, and that each is whole. Null if they have too many bytes.
[[nodiscard]] PackedObject::Ptr pack_cells(const ObjectKey& object, const Cells& cells,
                                           const OriginTable& origins);

}  // namespace starling::replica
