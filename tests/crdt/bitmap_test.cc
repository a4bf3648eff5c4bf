#include "crdt/types/bitmap.h"

#include <algorithm>
#include <array>
#include <string>

#include <doctest/doctest.h>

#include "tests/crdt/property.h"
#include "tests/crdt/random_values.h"

namespace starling::test {
namespace {

using namespace std::string_literals;

DottedCell cell_with_payloads(std::initializer_list<std::string> payloads) {
  DottedCell cell;
  std::uint64_t node = 0;
  for (const std::string& payload : payloads) {
    cell.assign({{{++node, 1, 1}, 1}, 1, payload});
  }
  return cell;
}

}  // namespace

// The maximum is associative, commutative and idempotent, so the join is, too.
TEST_CASE("a join of bitmap chunks keeps the greater count of each bit") {
  check_property("chunks equal arrays of counts", 200, [] {
    std::array<BitmapChunk, 3> chunks;
    std::array<std::array<std::uint64_t, BitmapChunk::bit_count>, 3> counts{};
    for (int step = 0; step < 20; ++step) {
      const std::size_t to = number(0, 2);
      const std::size_t from = number(0, 2);
      const std::size_t stride = number(1, 40);
      for (std::size_t bit = number(0, 3); bit < BitmapChunk::bit_count; bit += stride) {
        chunks[from].flip(bit);
        ++counts[from][bit];
      }
      chunks[to].join(cell_with_payloads({chunks[from].encode(true), chunks[from].encode(false)}));
      auto flips = counts[to];
      for (std::size_t bit = 0; bit < BitmapChunk::bit_count; ++bit) {
        counts[to][bit] = std::max(counts[to][bit], counts[from][bit]);
        flips[bit] = chunks[to].flips(bit);
      }
      RC_ASSERT(flips == counts[to]);
    }
  });
}

TEST_CASE("the cells of a bitmap have their golden bytes") {
  CHECK(static_cast<int>(ObjectType::bitmap) == 10);
  CHECK(static_cast<int>(CellKind::bitmap_root) == 0x1A);
  CHECK(BitmapRoot{300, true}.encode() == "\xAC\x02\x01");
  std::string name;
  append_cell_name(name, BitmapChunk::cell(258, true));
  CHECK(name == "\x1B\0\0\x01\x02\x01"s);

  BitmapChunk chunk;
  for (const std::size_t bit : {0U, 9U, 9U, 23U, 23U, 23U}) {
    chunk.flip(bit);
  }
  CHECK(chunk.encode(true) == "\x02\0\x80\x02\x01\x01\x02\x01"s);
  CHECK(chunk.encode(false) == "\0\x01\x01\x40"s);
  const std::string half(64, 'x');
  CHECK(BitmapChunk(half).encode(true) == '\x40' + half + std::string(64, '\0'));
  CHECK(BitmapChunk(half).encode(false).empty());
}

TEST_CASE("invalid cells of a bitmap count as nothing") {
  for (const std::string& payload : {"\x01\x01"s, "\x01\x80\x01"s, std::string(131, '\x41'),
                                     "\x01\x01\x01"s + std::string(64, '\0')}) {
    BitmapChunk chunk("a");
    chunk.join(payload);
    CHECK(chunk.encode(true) == BitmapChunk("a").encode(true));
  }
  const std::string too_long = BitmapRoot{BitmapRoot::max_size + 1, false}.encode();
  CHECK(BitmapRoot::of(cell_with_payloads({"", "\x09", "\x09\x02", too_long, "\x03\x01"})).size ==
        3);

  const DottedCell cell = cell_with_payloads({BitmapChunk("abc").encode(true)});
  BitmapText text(0, 2);
  CHECK(text.add({CellKind::bitmap_chunk, "x"}, cell));
  CHECK_FALSE(text.add(BitmapChunk::cell(UINT32_MAX, true), cell));
  CHECK(text.take() == "\0\0"s);
}

}  // namespace starling::test
