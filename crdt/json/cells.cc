#include "crdt/json/cells.h"

#include <algorithm>
#include <array>
#include <utility>

#include <xxhash.h>

#include "crdt/types/total_codec.h"
#include "crdt/varint.h"

namespace starling::json {
namespace {

constexpr char number_mark = '#';

// The value of a real sum, with all bits of an int64.
DoubleDouble exact_value(const Total& total) {
  const std::int64_t units = saturate(total.units);
  const std::int64_t low = units % (std::int64_t{1} << 32);
  return DoubleDouble{static_cast<double>(units - low), 0} +
         DoubleDouble{static_cast<double>(low), 0} + total.real;
}

}  // namespace

Id id_of(const Dot& dot) {
  const std::array words{big_endian(dot.origin.node), big_endian(dot.origin.start()),
                         big_endian(dot.n)};
  return std::max<Id>(XXH3_64bits(words.data(), sizeof words), 1);
}

std::string name_in(Id container, Section section, std::string_view rest) {
  std::string name;
  put_be(name, container);
  put_u8(name, static_cast<std::uint8_t>(section));
  return name.append(rest);
}

Id container_of(std::string_view name) { return ByteReader(name).be<Id>(); }

std::string sums_of(std::string_view cell) {
  std::string prefix = name_in(container_of(cell), Section::sum);
  put_bytes(prefix, step_of(cell));
  return prefix;
}

std::string sums_of(std::string_view cell, Id tag) {
  std::string prefix = sums_of(cell);
  put_be(prefix, static_cast<std::uint32_t>(tag));
  return prefix;
}

SumOwner owner_of_sum(std::string_view name) {
  const Id container = container_of(name);
  ByteReader in(step_of(name));
  const std::string_view step = in.bytes();
  return {container == 0 ? std::string() : name_in(container, Section::child, step),
          in.be<std::uint32_t>()};
}

std::string own_name(std::string prefix, const Origin& origin) {
  put_be(prefix, id_of({origin, 0}));
  return prefix;
}

std::string own_sum_name(std::string prefix, const Origin& origin, std::uint8_t slot) {
  if (slot > 0) {
    put_be(prefix, ~Id{0});
    put_u8(prefix, slot);
  }
  return own_name(std::move(prefix), origin);
}

std::string encode(const Stored& stored) {
  std::string payload;
  put_varint(payload, stored.rank.time);
  put_varint(payload, stored.rank.number);
  const Kind kind = kind_of(stored.text);
  if (is_number(kind)) {
    payload += number_mark;
    put_be(payload, static_cast<std::uint32_t>(stored.id));
  }
  payload += stored.text;
  if (is_container(kind)) {
    put_be(payload, stored.id);
  }
  return payload;
}

Stored decode_stored(std::string_view payload) {
  ByteReader in(payload);
  Stored stored;
  stored.rank.time = in.varint();
  stored.rank.number = in.varint();
  stored.text = in.rest();
  if (const auto first = static_cast<char>(in.u8()); first == number_mark) {
    stored.id = in.be<std::uint32_t>();
    stored.text = in.rest();
  } else if (first == '{' || first == '[') {
    stored.text = stored.text.substr(0, 1);
    stored.id = in.be<Id>();
  }
  return in.ok() && !stored.text.empty() ? stored : Stored{{}, "null"};
}

Sum Sum::of(Number number) {
  if (const auto* const integer = std::get_if<std::int64_t>(&number)) {
    return {Total::of(*integer)};
  }
  const auto* const large = std::get_if<std::uint64_t>(&number);
  return {Total::of_real(as_double(number)), large == nullptr, large != nullptr ? *large : 0};
}

Sum Sum::decode(std::string_view payload) {
  ByteReader in(payload);
  Sum sum;
  sum.is_real = in.u8() != 0;
  sum.total = read_total(in);
  return in.complete() ? sum : Sum{};
}

std::string Sum::encode() const {
  std::string payload;
  put_u8(payload, is_real ? 1 : 0);
  put_total(payload, total);
  return payload;
}

Number Sum::number() const {
  return is_real ? Number(exact_value(total).hi)
                 : saturated_number(wrapping_add(total.units, large));
}

Sum Sum::distance_to(Number number) const {
  if (const auto integer = integer_of(number)) {
    return {Total{wrapping_sub(*integer, wrapping_add(total.units, large)), {}}};
  }
  return {Total::of_real(DoubleDouble{as_double(number), 0} - exact_value(total)), true};
}

void CopiedCells::put(std::string_view name, DottedCell cell) {
  if (cell.empty()) {
    cells_.erase(std::string(name));
  } else {
    cells_.insert_or_assign(std::string(name), std::move(cell));
  }
}

const DottedCell& CopiedCells::read(std::string_view name) {
  static const DottedCell none;
  const auto found = cells_.find(name);
  return found == cells_.end() ? none : found->second;
}

void CopiedCells::walk(std::string_view prefix, const Visit& visit) {
  auto at = prefix.empty() ? cells_.upper_bound(prefix) : cells_.lower_bound(prefix);
  while (at != cells_.end() && at->first.starts_with(prefix) && visit(at->first, at->second)) {
    ++at;
  }
}

}  // namespace starling::json
