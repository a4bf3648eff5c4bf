#include "crdt/types/bitmap.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling {
namespace {

using Plane = BitmapChunk::Plane;
using Planes = BitmapChunk::Planes;

constexpr std::size_t max_planes = 64;
constexpr std::uint8_t dense_plane = BitmapChunk::byte_count / 2;  // in place of a number of pairs
constexpr Plane zero_plane{};

std::uint8_t mask_of_bit(std::size_t bit) { return static_cast<std::uint8_t>(0x80U >> (bit % 8)); }

std::string_view bytes_of_plane(const Plane& plane) {
  return {reinterpret_cast<const char*>(plane.data()), plane.size()};
}

void append_plane(std::string& out, const Plane& plane) {
  std::uint8_t used = 0;
  for (const std::uint8_t byte : plane) {
    used = static_cast<std::uint8_t>(used + (byte != 0 ? 1 : 0));
  }
  put_u8(out, std::min(used, dense_plane));
  if (used >= dense_plane) {
    out += bytes_of_plane(plane);
    return;
  }
  append_in_place(out, std::size_t{2} * used, [&](char* to) {
    for (std::size_t i = 0; i < plane.size(); ++i) {
      if (plane[i] != 0) {
        *to++ = static_cast<char>(i);
        *to++ = static_cast<char>(plane[i]);
      }
    }
  });
}

void read_plane(ByteReader& in, Plane& plane) {
  const std::size_t pairs = in.u8();
  const std::string_view bytes = in.take(2 * pairs);
  if (!in.ok() || pairs > dense_plane) {
    return in.fail();
  }
  if (pairs == dense_plane) {
    std::memcpy(plane.data(), bytes.data(), plane.size());
    return;
  }
  for (std::size_t i = 0; i < bytes.size(); i += 2) {
    const auto index = static_cast<std::uint8_t>(bytes[i]);
    if (index >= plane.size()) {
      return in.fail();
    }
    plane[index] = static_cast<std::uint8_t>(bytes[i + 1]);
  }
}

// Compares all counts at once: the highest digit in which two counts differ decides.
void keep_greater_counts(Planes& ours, Planes theirs) {
  const std::size_t digits = std::max(ours.size(), theirs.size());
  ours.resize(digits, zero_plane);
  theirs.resize(digits, zero_plane);
  Plane is_decided{};
  Plane takes_theirs{};
  for (std::size_t digit = digits; digit-- > 0;) {
    Plane& own = ours[digit];
    const Plane other = theirs[digit];  // a copy cannot overlap, which allows vector instructions
    for (std::size_t i = 0; i < own.size(); ++i) {
      const auto differs = static_cast<std::uint8_t>(own[i] ^ other[i]);
      takes_theirs[i] |= static_cast<std::uint8_t>(differs & other[i] & ~is_decided[i]);
      is_decided[i] |= differs;
      own[i] ^= static_cast<std::uint8_t>(differs & takes_theirs[i]);
    }
  }
}

}  // namespace

BitmapRoot BitmapRoot::of(const DottedCell& cell) {
  BitmapRoot root;
  for (const Sibling& sibling : cell.siblings()) {
    ByteReader in(sibling.bytes);
    const std::size_t size = in.varint();
    const std::uint8_t has_cleared_bits = in.u8();
    if (in.complete() && size <= max_size && has_cleared_bits <= 1 &&
        (!mutant("bitmap_latest_root") || &sibling == cell.winner())) {
      root.size = std::max(root.size, size);
      root.has_cleared_bits = root.has_cleared_bits || has_cleared_bits == 1;
    }
  }
  return root;
}

std::string BitmapRoot::encode() const {
  std::string payload;
  put_varint(payload, size);
  put_u8(payload, has_cleared_bits ? 1 : 0);
  return payload;
}

BitmapChunk::BitmapChunk(std::string_view text) : planes_(1, zero_plane) {
  text.copy(reinterpret_cast<char*>(planes_.front().data()), byte_count);
}

std::uint64_t BitmapChunk::flips(std::size_t bit) const {
  std::uint64_t count = 0;
  for (std::size_t digit = planes_.size(); digit-- > 0;) {
    count = 2 * count + ((planes_[digit][bit / 8] & mask_of_bit(bit)) != 0 ? 1 : 0);
  }
  return count;
}

void BitmapChunk::flip(std::size_t bit) {
  const std::uint8_t mask = mask_of_bit(bit);
  bool carries = true;
  for (std::size_t digit = 0; carries && digit < max_planes; ++digit) {
    if (digit == planes_.size()) {
      planes_.push_back(zero_plane);
    }
    std::uint8_t& byte = planes_[digit][bit / 8];
    carries = (byte & mask) != 0;
    byte ^= mask;
  }
}

std::string_view BitmapChunk::text() const {
  return bytes_of_plane(planes_.empty() ? zero_plane : planes_.front());
}

CellName BitmapChunk::cell(std::size_t number, bool value) {
  std::string subkey;
  put_be(subkey, static_cast<std::uint32_t>(number));
  put_u8(subkey, value ? 1 : 0);
  return {CellKind::bitmap_chunk, subkey};
}

std::optional<std::size_t> BitmapChunk::number_of(const CellName& name) {
  ByteReader in(name.subkey());
  const std::size_t number = in.be<std::uint32_t>();
  return in.u8() <= 1 && in.complete() ? std::optional(number) : std::nullopt;
}

std::string BitmapChunk::encode(bool value) const {
  const std::uint8_t inversion = value ? 0 : 0xFF;
  std::string payload;
  std::size_t used = 0;  // without the planes of zeros at the end
  for (Plane plane : planes_) {
    const Plane& is_odd = planes_.front();
    for (std::size_t i = 0; i < plane.size() && !mutant("bitmap_one_cell"); ++i) {
      plane[i] &= static_cast<std::uint8_t>(is_odd[i] ^ inversion);
    }
    append_plane(payload, plane);
    used = plane == zero_plane ? used : payload.size();
  }
  payload.resize(used);
  return payload;
}

void BitmapChunk::join(std::string_view payload) {
  Planes other;
  ByteReader in(payload);
  while (!in.at_end() && other.size() < max_planes) {
    read_plane(in, other.emplace_back(zero_plane));
  }
  if (!in.complete()) {
    return;
  }
  if (planes_.empty()) {
    planes_ = std::move(other);
  } else {
    keep_greater_counts(planes_, std::move(other));
  }
}

void BitmapChunk::join(const DottedCell& cell) {
  for (const Sibling& sibling : cell.siblings()) {
    if (!mutant("bitmap_latest_chunk") || &sibling == cell.winner()) {
      join(sibling.bytes.view());
    }
  }
}

bool BitmapText::add(const CellName& name, const DottedCell& cell) {
  const auto number = BitmapChunk::number_of(name);
  if (!number) {
    return true;
  }
  const std::size_t start = *number * BitmapChunk::byte_count;
  const std::size_t end = first_ + text_.size();
  if (start >= end) {
    return false;
  }
  if (std::exchange(number_, *number) != *number) {
    chunk_ = {};
  }
  chunk_.join(cell);
  if (const std::size_t from = std::max(start, first_); from - start < BitmapChunk::byte_count) {
    chunk_.text().copy(text_.data() + (from - first_), end - from, from - start);
  }
  return true;
}

}  // namespace starling
