#include "server/replica/memtable/packed_page.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "crdt/allocated.h"
#include "crdt/byte_writer.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/lz4_block.h"
#include "server/replica/memtable/packed_object.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t as_on_disk = 0;
constexpr std::uint8_t as_steps = 1;

// Null if the cell has none, or several.
const Sibling* only_sibling(const CellValue& value) {
  const auto* const dotted = std::get_if<DottedCell>(&value);
  if (dotted != nullptr && mutant("page_drops_siblings")) {
    return dotted->winner();
  }
  return dotted != nullptr && dotted->siblings().size() == 1 ? dotted->siblings().data() : nullptr;
}

void put_step(ByteWriter& out, std::uint64_t from, std::uint64_t to) {
  put_signed(out, static_cast<std::int64_t>(to - from));
}

std::uint64_t read_step(ByteReader& in, std::uint64_t from) {
  return from + static_cast<std::uint64_t>(in.signed_varint());
}

}  // namespace

void PackedPage::Builder::add(const CellName& name, const CellValue& value) {
  const std::string_view subkey = name.subkey();
  const auto shared = static_cast<std::size_t>(
      std::ranges::mismatch(subkey, last_name_.subkey()).in1 - subkey.begin());
  ByteWriter out(rows_);
  put_u8(out, static_cast<std::uint8_t>(name.kind()));
  put_varint(out, shared);
  put_bytes(out, subkey.substr(shared));
  const Sibling* const sibling = only_sibling(value);
  if (sibling != nullptr && last_dot_ && last_dot_->origin == sibling->dot.origin) {
    put_u8(out, as_steps);
    put_step(out, last_dot_->n, sibling->dot.n);
    if (has_payload(name.kind())) {
      put_step(out, last_hlc_, sibling->hlc);
      put_varint(out, sibling->bytes.size());
      values_.append(sibling->bytes);
    }
  } else {
    put_u8(out, as_on_disk);
    put_bytes(out, encode_stored(name.kind(), value, origins_));
  }
  if (sibling != nullptr) {
    last_dot_ = sibling->dot;
    last_hlc_ = has_payload(name.kind()) ? sibling->hlc : 0;
  }
  last_name_ = name;
  ++size_;
}

PackedPage PackedPage::Builder::finish() && {
  std::string plain;
  plain.reserve(varint_size(rows_.size()) + bytes());
  put_bytes(plain, rows_);
  plain.append(values_);
  // LZ4 makes random bytes longer by less than a hundredth, and by a few bytes.
  const std::string block = compress_block(plain, plain.size() + plain.size() / 100 + 32).value();
  const std::size_t first = allocated(block.size() - block.size() / 5) - 1;  // and a zero byte
  PackedPage page(origins_);
  page.pieces_ = {block.substr(0, first), block.substr(std::min(first, block.size()))};
  page.size_ = size_;
  page.last_name_ = std::move(last_name_);
  return page;
}

void PackedPage::for_each(const std::function<void(CellName&&, CellValue&&)>& visit) const {
  const std::string plain = decompress_block(pieces_[0] + pieces_[1]);
  ByteReader values(plain);
  const std::string_view rows = values.bytes();
  std::string subkey;
  Dot dot;
  Hlc hlc = 0;
  for (ByteReader in(rows); !in.at_end();) {
    const auto kind = static_cast<CellKind>(in.u8());
    subkey.resize(in.varint());
    subkey.append(in.bytes());
    CellValue value;
    if (in.u8() == as_on_disk) {
      value = unpack_cell(kind, in.bytes(), origins_);
    } else {
      Sibling sibling{{dot.origin, read_step(in, dot.n)}, 0, {}};
      if (has_payload(kind)) {
        sibling.hlc = read_step(in, hlc);
        sibling.bytes = values.take(in.varint());
      }
      std::get<DottedCell>(value).assign(std::move(sibling));
    }
    if (const Sibling* const sibling = only_sibling(value)) {
      dot = sibling->dot;
      hlc = sibling->hlc;
    }
    visit({kind, subkey}, std::move(value));
  }
}

}  // namespace starling::replica
