#include "server/replica/memtable/packed_object.h"

#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/small_vector.h"
#include "crdt/varint.h"
#include "server/replica/base/lz4_block.h"

namespace starling::replica {
namespace {

// The masks tell the compiler that the values fit into their bit fields. Callers ensure that they
// do.
constexpr std::uint32_t key_size_mask = (1u << 17) - 1;

// The size that is stored before each cell of a string except the last one.
using CellSize = std::uint16_t;

std::size_t size_of(const StringCells& cells) {
  std::size_t size = 0;
  for (const std::string_view cell : cells) {
    size += cell.empty() ? 0 : cell.size() + (size > 0 ? sizeof(CellSize) : 0);
  }
  return size;
}

// Writes `size_of(cells)` bytes. Returns the existing cells as bits of `string_row`.
std::uint8_t write(const StringCells& cells, char* to) {
  unsigned there = 0;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    there |= cells[i].empty() ? 0 : string_row(string_kinds[i]);
  }
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (there >> i > 1 && !cells[i].empty()) {  // more cells follow
      const auto size = static_cast<CellSize>(cells[i].size());
      std::memcpy(to, &size, sizeof(size));
      to += sizeof(size);
    }
    to += cells[i].copy(to, cells[i].size());
  }
  return there & all_string_rows;
}

std::string_view find_cell(std::string_view rows, CellKind kind, std::string_view subkey) {
  for (ByteReader in(rows); !in.at_end();) {
    const PackedObject::Row row = PackedObject::read_row(in);
    if (row.kind > kind) {
      break;
    }
    if (row.kind == kind && row.subkey == subkey) {
      return row.cell;
    }
  }
  return {};
}

}  // namespace

CellValue unpack_cell(CellKind kind, std::string_view cell, const OriginTable& origins) {
  auto value = decode_stored(kind, cell, origins);
  if (!value) {
    std::abort();
  }
  return std::move(*value);
}

// The subkey of a header is one byte: the type of its object.
bool is_plain_cell(const CellName& name) {
  if (name.kind() == CellKind::deadline) {
    return name.subkey().empty();
  }
  const bool is_header = name.kind() == CellKind::header && !name.subkey().empty();
  const auto type =
      is_header ? static_cast<ObjectType>(name.subkey().front()) : object_type(name.kind());
  return type == ObjectType::set || type == ObjectType::hash || type == ObjectType::sorted_set ||
         type == ObjectType::list;
}

void PackedObject::Delete::operator()(PackedObject* packed) const {
  packed->~PackedObject();
  ::operator delete(packed);
}

void PackedObject::put_row(std::string& rows, const Row& row) {
  put_u8(rows, static_cast<std::uint8_t>(row.kind));
  put_varint(rows, 4 * row.subkey.size() + static_cast<std::size_t>(row.change));
  rows.append(row.subkey);
  put_bytes(rows, row.cell);
}

PackedObject::PackedObject(const ObjectKey& key, std::size_t rows_size, bool is_string)
    : EntryHeader(true, is_string),
      db_(key.db),
      key_size_(key.key.size() & key_size_mask),
      rows_size_(rows_size & most_row_bytes) {
  key.key.view().copy(reinterpret_cast<char*>(this + 1), key.key.size());
}

// The rows may grow into the unused rest of the allocation.
PackedObject::Ptr PackedObject::allocate(const ObjectKey& key, std::size_t rows_size,
                                         bool is_string,
                                         std::optional<std::int64_t> stored_deadline) {
  const std::int64_t note = stored_deadline.value_or(never_expires);
  const bool has_note = note != never_expires;
  void* const room = ::operator new(
      allocated(sizeof(PackedObject) + key.key.size() + (has_note ? sizeof note : 0) + rows_size));
  Ptr made(new (room) PackedObject(key, rows_size, is_string));
  made->has_deadline_note = has_note;
  made->put_deadline_note(note);
  return made;
}

bool PackedObject::has_room_for(std::size_t rows_size) const {
  const std::size_t others = sizeof(PackedObject) + rows_at();
  return allocated(others + rows_size) == allocated(others + rows_size_);
}

PackedObject::Ptr PackedObject::make(const ObjectKey& key, std::string_view rows,
                                     std::optional<std::int64_t> stored_deadline) {
  Ptr made = allocate(key, rows.size(), false, stored_deadline);
  rows.copy(made->rows_begin(), rows.size());
  return made;
}

PackedObject::Ptr PackedObject::compress(const ObjectKey& key, std::string_view rows) {
  // LZ4 first clears a table of 16 KiB, which does not pay for a few rows.
  constexpr std::size_t least_bytes = 512;
  const auto block = rows.size() < least_bytes
                         ? std::nullopt
                         : compress_block(rows, rows.size() - rows.size() / 4);
  Ptr made = make(key, block ? *block : rows);
  made->is_compressed = block.has_value();
  return made;
}

PackedObject::Ptr PackedObject::make(const ObjectKey& key, const StringCells& cells,
                                     std::optional<std::int64_t> stored_deadline) {
  Ptr made = allocate(key, size_of(cells), true, stored_deadline);
  made->string_rows_ = write(cells, made->rows_begin()) & all_string_rows;
  return made;
}

PackedObject::Ptr PackedObject::clean_copy() const {
  Ptr copy = is_string() ? make(object(), cells()) : make(object(), rows());
  copy->is_plain = is_plain;
  copy->is_compressed = is_compressed;
  copy->is_visible = is_visible;
  return copy;
}

PackedObject::Ptr PackedObject::copy_of_rows() const {
  return is_string() ? make({}, cells()) : make({}, rows());
}

void PackedObject::put_deadline_note(std::int64_t unix_ms) {
  if (has_deadline_note) {
    std::memcpy(rows_begin() - sizeof unix_ms, &unix_ms, sizeof unix_ms);
  }
}

void PackedObject::forget_stored_deadline() { put_deadline_note(never_expires); }

std::optional<std::int64_t> PackedObject::stored_deadline() const {
  if ((stored_rows & string_row(CellKind::deadline)) == 0) {
    return never_expires;
  }
  std::int64_t note = never_expires;
  if (has_deadline_note) {
    std::memcpy(&note, data() + key_size_, sizeof note);
  }
  return note == never_expires ? std::nullopt : std::optional(note);
}

StringCells PackedObject::cells() const {
  StringCells cells;
  std::string_view rest = rows();
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const unsigned from_here = string_rows_ >> i;
    if ((from_here & 1u) == 0) {
      continue;
    }
    if (from_here == 1) {
      cells[i] = rest;
      break;
    }
    CellSize size = 0;
    std::memcpy(&size, rest.data(), sizeof(size));
    cells[i] = rest.substr(sizeof(size), size);
    rest.remove_prefix(sizeof(size) + size);
  }
  return cells;
}

std::string_view PackedObject::cell(CellKind kind) const {
  const std::uint8_t row = string_row(kind);
  if ((string_rows_ & row) == 0) {
    return {};
  }
  return string_rows_ == row ? rows() : cells()[index_of(kind)];
}

std::string_view PackedObject::cell(const CellName& name) const {
  return is_string() ? cell(name.kind()) : find_cell(rows(), name.kind(), name.subkey());
}

std::string_view PackedObject::deadline_cell() const {
  return is_string() ? cell(CellKind::deadline) : find_cell(rows(), CellKind::deadline, {});
}

// The registers of fields lie before their increments.
Counts PackedObject::counts() const {
  Counts counts;
  bool has_registers = false;
  for (ByteReader in(rows()); is_plain && !in.at_end();) {
    const Row row = read_row(in);
    if (!row.cell.empty() && is_element(row.kind)) {
      has_registers = has_registers || !is_totals(row.kind);
      count_present(row.kind, counts, [&] {
        return has_registers && !find_cell(rows(), twin_of(row.kind), row.subkey).empty();
      });
    }
  }
  return counts;
}

bool PackedObject::has_increments() const {
  if (is_string()) {
    return (string_rows_ & string_row(CellKind::string_totals)) != 0;
  }
  const Counts counted = counts();
  return counted.field_totals + counted.member_totals > 0;
}

bool PackedObject::rewrite(std::string_view rows) {
  if (!has_room_for(rows.size())) {
    return false;
  }
  rows_size_ = rows.copy(rows_begin(), rows.size()) & most_row_bytes;
  return true;
}

bool PackedObject::rewrite(const StringCells& cells) {
  const std::size_t size = size_of(cells);
  if (!has_room_for(size)) {
    return false;
  }
  // `cells` may point into the old rows, so the new ones are written elsewhere first.
  SmallVector<char, 256> rows(size, boost::container::default_init);
  string_rows_ = write(cells, rows.data()) & all_string_rows;
  std::memcpy(rows_begin(), rows.data(), size);
  rows_size_ = size & most_row_bytes;
  return true;
}

void PackedObject::for_each(const std::function<void(const Row&)>& visit) const {
  if (is_string()) {
    const StringCells cells = this->cells();
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (!cells[i].empty()) {
        visit({string_kinds[i], {}, cells[i]});
      }
    }
    return;
  }
  const std::string copy = is_compressed ? decompress_block(rows()) : std::string();
  for (ByteReader in(is_compressed ? copy : rows()); !in.at_end();) {
    if (const Row row = read_row(in); !row.cell.empty()) {
      visit(row);
    }
  }
}

}  // namespace starling::replica
