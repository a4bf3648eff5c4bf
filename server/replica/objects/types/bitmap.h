// A string in the form of a bitmap, whose bits merge one by one (decision 0065).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "server/replica/objects/object.h"

namespace starling::replica {

// These three require that the key holds a bitmap. The size is in bytes.
[[nodiscard]] std::size_t bitmap_size(const Object& object);
[[nodiscard]] bool bitmap_bit(const Object& object, std::uint64_t offset);
// Up to `max_bytes` bytes from byte `first` on. Reads only their chunks.
[[nodiscard]] std::string read_bitmap(const Object& object, std::size_t first = 0,
                                      std::size_t max_bytes = SIZE_MAX);

// True if a plain string of this size may become a bitmap: all members know bitmaps, and its chunks
// fit into the entry.
[[nodiscard]] bool may_become_bitmap(const Object& object, std::size_t size);
// SETBIT; returns the old bit. A missing key or a plain string becomes a bitmap, and keeps its
// deadline. Writes nothing if a bitmap has this bit already.
bool set_bitmap_bit(Object& object, std::uint64_t offset, bool value);

}  // namespace starling::replica
