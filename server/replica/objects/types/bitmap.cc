#include "server/replica/objects/types/bitmap.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "crdt/types/bitmap.h"
#include "server/replica/objects/types/counted_register.h"

namespace starling::replica {
namespace {

BitmapRoot bitmap_root(const Object& object) {
  return BitmapRoot::of(object.transaction().dotted(object.key(), {CellKind::bitmap_root, {}}));
}

BitmapChunk chunk_with_bit(const Object& object, const BitmapRoot& root, std::uint64_t offset) {
  Transaction& tx = object.transaction();
  const std::size_t number = offset / BitmapChunk::bit_count;
  BitmapChunk chunk;
  if (number * BitmapChunk::byte_count < root.size) {
    if (root.has_cleared_bits) {
      chunk.join(tx.dotted(object.key(), BitmapChunk::cell(number, false)));
    }
    chunk.join(tx.dotted(object.key(), BitmapChunk::cell(number, true)));
  }
  return chunk;
}

// Nodes that convert the same text write the same counts, so their later flips merge. The caller
// writes the root.
BitmapRoot convert_to_bitmap(Object& object) {
  const std::string text = CountedRegister::string(object).text().value_or("");
  object.clear_for(ObjectType::bitmap, Object::Ttl::keep);
  for (std::size_t at = 0; at < text.size(); at += BitmapChunk::byte_count) {
    const std::string payload = BitmapChunk(std::string_view(text).substr(at)).encode(true);
    if (!payload.empty()) {
      object.transaction().assign(
          {object.key(), BitmapChunk::cell(at / BitmapChunk::byte_count, true)}, payload);
    }
  }
  return {.size = text.size()};
}

bool write_bit(Object& object, std::uint64_t offset, bool value) {
  Transaction& tx = object.transaction();
  const bool was_bitmap = object.is_bitmap();
  BitmapRoot root = was_bitmap ? bitmap_root(object) : convert_to_bitmap(object);
  BitmapChunk chunk = chunk_with_bit(object, root, offset);
  const std::size_t bit = offset % BitmapChunk::bit_count;
  const bool before = chunk.is_set(bit);
  if (was_bitmap && before == value && offset / 8 < root.size) {
    return before;
  }
  if (was_bitmap) {
    object.create(ObjectType::bitmap);  // removes a deadline that the key has outlived
  }
  if (before != value) {
    chunk.flip(bit);
    tx.assign({object.key(), BitmapChunk::cell(offset / BitmapChunk::bit_count, value)},
              chunk.encode(value));
    root.has_cleared_bits = root.has_cleared_bits || !value;
  }
  root.size = std::max<std::size_t>(root.size, offset / 8 + 1);
  tx.assign(object.cell(CellKind::bitmap_root), root.encode());
  return before;
}

}  // namespace

std::size_t bitmap_size(const Object& object) { return bitmap_root(object).size; }

bool bitmap_bit(const Object& object, std::uint64_t offset) {
  return chunk_with_bit(object, bitmap_root(object), offset)
      .is_set(offset % BitmapChunk::bit_count);
}

std::string read_bitmap(const Object& object, std::size_t first, std::size_t max_bytes) {
  const std::size_t size = bitmap_size(object);
  if (first >= size) {
    return {};
  }
  BitmapText text(first, std::min(max_bytes, size - first));
  object.transaction().for_each(
      object.key(), BitmapChunk::cell(first / BitmapChunk::byte_count, false),
      CellKind::bitmap_chunk, [&](const CellName& name, const CellValue& value) {
        return text.add(name, std::get<DottedCell>(value)) ? MemTable::Walk::on
                                                           : MemTable::Walk::stop;
      });
  return text.take();
}

bool may_become_bitmap(const Object& object, std::size_t size) {
  constexpr std::size_t op_bytes = BitmapChunk::byte_count + 32;  // without the key
  constexpr std::size_t memory_per_byte = 4;                      // of such ops
  Transaction& tx = object.transaction();
  const std::size_t bytes =
      tx.bytes() + (size / BitmapChunk::byte_count) * (op_bytes + object.key().key.size());
  return tx.may_write_format_4() &&
         (size < BitmapChunk::byte_count ||
          bytes <= std::min(max_entry_payload / 4 * 3,
                            tx.memtable().limits().command_bytes / memory_per_byte));
}

bool set_bitmap_bit(Object& object, std::uint64_t offset, bool value) {
  bool before = false;
  const auto write = [&] { before = write_bit(object, offset, value); };
  object.transaction().together(std::cref(write));
  return before;
}

}  // namespace starling::replica
