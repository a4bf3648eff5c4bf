// A string whose bits merge one by one (decision 0065). docs/internals/storage-format.md describes
// the bytes. Invalid bytes, which a peer may send, count as nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/cell_key.h"
#include "crdt/dotted_cell.h"
#include "crdt/small_vector.h"

namespace starling {

// The root cell. It is written with every chunk, so it exists as long as any chunk does.
struct BitmapRoot {
  static constexpr std::size_t max_size = 32u << 20;  // the greatest --max-value

  std::size_t size = 0;           // of the string, in bytes
  bool has_cleared_bits = false;  // false: no chunk has a cell of cleared bits

  // The maximum of all siblings.
  [[nodiscard]] static BitmapRoot of(const DottedCell& cell);
  [[nodiscard]] std::string encode() const;
};

// Counts how often each of 1,024 bits has flipped. A bit is set if its count is odd, and a join
// takes the greater count (a causal-length set: Yu and Rostad 2020).
//
// A chunk has two cells: one with the counts of its set bits, one with those of its cleared bits.
// Counts begin anew after a delete. With one cell, a SETBIT 1 that survives a concurrent delete
// would bring back old even counts, and so clear bits that were set after the delete.
class BitmapChunk {
 public:
  static constexpr std::size_t byte_count = 128;
  static constexpr std::size_t bit_count = byte_count * 8;

  BitmapChunk() = default;
  // Each set bit of the first `byte_count` bytes has flipped once.
  explicit BitmapChunk(std::string_view text);

  // Bit 0 is the highest bit of the first byte.
  [[nodiscard]] std::uint64_t flips(std::size_t bit) const;
  [[nodiscard]] bool is_set(std::size_t bit) const { return flips(bit) % 2 == 1; }
  void flip(std::size_t bit);
  // Always `byte_count` bytes. Valid until the next change.
  [[nodiscard]] std::string_view text() const;

  // The cell for the bits with this value, and its payload. Empty if none of them has flipped.
  [[nodiscard]] static CellName cell(std::size_t number, bool value);
  [[nodiscard]] std::string encode(bool value) const;
  // nullopt if `cell` gives no such name.
  [[nodiscard]] static std::optional<std::size_t> number_of(const CellName& name);
  void join(std::string_view payload);
  void join(const DottedCell& cell);

  // Plane i has binary digit i of every count, so plane 0 is the text.
  using Plane = std::array<std::uint8_t, byte_count>;
  using Planes = SmallVector<Plane, 2>;

 private:
  Planes planes_;
};

// Assembles a range of the bytes of a bitmap from its chunks.
class BitmapText {
 public:
  BitmapText(std::size_t first, std::size_t size) : first_(first), text_(size, '\0') {}

  // Takes the cells of chunks in the order of their names. Returns false after the range.
  bool add(const CellName& name, const DottedCell& cell);
  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  std::size_t first_;
  std::string text_;
  std::size_t number_ = 0;  // of `chunk_`
  BitmapChunk chunk_;
};

}  // namespace starling
