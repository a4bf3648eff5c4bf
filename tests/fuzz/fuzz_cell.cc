// Decodes any bytes as a stored cell or key. They must be refused, or encode to the same bytes
// again.
#include "crdt/cell.h"
#include "crdt/digest.h"
#include "crdt/types/bitmap.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace starling;
using starling::fuzz::require;

OriginTable some_origins() {
  OriginTable origins;
  for (std::uint32_t i = 0; i < 4; ++i) {
    origins.intern({i / 2, 4 - i, i});  // the ids are not in the order of the origins
  }
  return origins;
}

void check_cell(CellKind kind, std::string_view bytes) {
  static const OriginTable origins = some_origins();
  const auto cell = decode_stored(kind, bytes, origins);
  if (!cell) {
    return;
  }
  require(encode_stored(kind, *cell, origins) == bytes);
  require(is_present(*cell) || !is_empty(*cell) || bytes.size() == 1);
  const bool shows = !canonical_live(kind, *cell).empty();
  require(shows == (digest_of({{0, "key"}, {kind, ""}}, *cell) != Digest{}));
}

// Any payload gives counts that survive their encoding, and a text of a bounded size.
void check_bitmap(std::string_view payload) {
  DottedCell cell;
  cell.assign({{}, 0, payload});
  require(BitmapRoot::of(cell).size <= BitmapRoot::max_size);
  BitmapChunk chunk;
  chunk.join(cell);
  BitmapText text(3, 100);
  text.add(BitmapChunk::cell(0, true), cell);
  require(text.take() == chunk.text().substr(3, 100));
  chunk.flip(0);
  BitmapChunk again;
  again.join(chunk.encode(false));
  again.join(chunk.encode(true));
  for (std::size_t bit = 0; bit < BitmapChunk::bit_count; ++bit) {
    require(again.flips(bit) == chunk.flips(bit));
  }
}

void check_key(std::string_view bytes) {
  const auto key = decode_cell_key(bytes);
  if (key) {
    require(decode_cell_key(encode_cell_key(0, *key)) == key);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) {
    return 0;
  }
  const std::string_view input = fuzz::as_bytes(data + 1, size - 1);
  if (data[0] == static_cast<std::uint8_t>(CellKind::bitmap_chunk)) {
    check_bitmap(input);
  }
  if (is_known_kind(data[0])) {
    check_cell(static_cast<CellKind>(data[0]), input);
  } else {
    check_key(input);
  }
  return 0;
}
