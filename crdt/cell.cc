#include "crdt/cell.h"

#include <cstdlib>
#include <cstring>

#include "common/check.h"
#include "crdt/allocated.h"
#include "crdt/byte_writer.h"
#include "crdt/entry.h"
#include "crdt/types/total_codec.h"
#include "crdt/varint.h"

namespace starling {
namespace {

// An origin without a number in the table is a bug. Any number written here could later mean
// another origin, so stop the process instead.
std::uint32_t id_of(const Origin& origin, const OriginTable& origins) {
  const auto id = origins.find(origin);
  STARLING_CHECK(id);
  return *id;
}

void put_part(ByteWriter& out, const TotalPart& part, const OriginTable& origins) {
  put_varint(out, id_of(part.origin, origins));
  put_varint(out, part.life);
  put_varint(out, part.n - part.life);
  put_total(out, part.total);
  put_varint(out, part.base_n);
  if (part.base_n > 0) {
    put_total(out, part.base);
    put_varint(out, id_of(part.reset_by.origin, origins));
    put_varint(out, part.reset_by.n);
  }
}

char* write_sibling_head(char* to, CellKind kind, const SiblingView& sibling,
                         const OriginTable& origins) {
  to = write_varint(write_varint(to, id_of(sibling.dot.origin, origins)), sibling.dot.n);
  if (!has_payload(kind)) {
    return to;
  }
  const Hlc hlc = big_endian(sibling.hlc);
  std::memcpy(to, &hlc, sizeof hlc);
  return write_varint(to + sizeof hlc, sibling.bytes.size());
}

void put_sibling(ByteWriter& out, CellKind kind, const Sibling& sibling,
                 const OriginTable& origins) {
  out.put(sizeof(SiblingHead), [&](char* to) {
    return write_sibling_head(to, kind, {sibling.dot, sibling.hlc, sibling.bytes}, origins);
  });
  if (has_payload(kind)) {
    out.append(sibling.bytes);
  }
}

class StoredDecoder {
 public:
  StoredDecoder(std::string_view bytes, const OriginTable& origins)
      : in_(bytes), origins_(origins) {}

  Expected<CellValue> decode(CellKind kind) {
    if (in_.u8() != cell_format_version) {
      return errors::corrupt("cell has an unknown format version");
    }
    CellValue value = is_totals(kind) ? CellValue(totals()) : CellValue(dotted(has_payload(kind)));
    if (!in_.complete()) {
      return errors::corrupt("cell bytes are corrupt");
    }
    return value;
  }

 private:
  Origin origin() {
    const std::uint64_t id = in_.varint();
    const Origin* origin =
        id <= UINT32_MAX ? origins_.origin(static_cast<std::uint32_t>(id)) : nullptr;
    if (origin == nullptr) {
      in_.fail();
      return {};
    }
    return *origin;
  }

  DottedCell dotted(bool payload) {
    DottedCell cell;
    while (in_.ok() && !in_.at_end()) {
      Sibling sibling;
      sibling.dot.origin = origin();
      sibling.dot.n = in_.varint();
      if (payload) {
        sibling.hlc = in_.be<std::uint64_t>();
        sibling.bytes = in_.bytes();
      }
      const bool sorted = cell.empty() || cell.siblings().back().dot.origin < sibling.dot.origin;
      if (sibling.dot.n == 0 || !sorted) {
        in_.fail();
      }
      if (in_.ok()) {
        cell.assign(std::move(sibling));
      }
    }
    return cell;
  }

  OriginTotals totals() {
    OriginTotals totals;
    while (in_.ok() && !in_.at_end()) {
      TotalPart part;
      part.origin = origin();
      part.life = in_.varint();
      part.n = part.life + in_.varint();
      part.total = read_total(in_);
      part.base_n = in_.varint();
      if (part.base_n > 0) {
        part.base = read_total(in_);
        part.reset_by.origin = origin();
        part.reset_by.n = in_.varint();
      }
      const bool sorted = totals.empty() || totals.parts().back().origin < part.origin;
      const bool base_fits = part.base_n == 0 || (part.base_n >= part.life &&
                                                  part.base_n <= part.n && part.reset_by.n > 0);
      if (part.life == 0 || part.n < part.life || !sorted || !base_fits) {
        in_.fail();
      }
      if (in_.ok()) {
        totals.join(part);
      }
    }
    return totals;
  }

  ByteReader in_;
  const OriginTable& origins_;
};

std::string canonical_dotted(const DottedCell& cell, bool payload) {
  std::string out;
  for (const Sibling& sibling : cell.siblings()) {  // sorted by full origin
    put_origin(out, sibling.dot.origin);
    put_varint(out, sibling.dot.n);
    if (payload) {
      put_be(out, sibling.hlc);
      put_bytes(out, sibling.bytes);
    }
  }
  return out;
}

// Writes each node that has a live part, with the sum over all its epochs (R7.2). A sum of zero is
// included, because a counter at zero exists (decision 0004).
std::string canonical_totals(const OriginTotals& totals) {
  std::string out;
  const auto parts = totals.parts();
  for (std::size_t i = 0; i < parts.size();) {
    const std::uint64_t node = parts[i].origin.node;
    Total sum;
    bool live = false;
    for (; i < parts.size() && parts[i].origin.node == node; ++i) {
      if (parts[i].live()) {
        sum = sum + (parts[i].total - parts[i].base);
        live = true;
      }
    }
    if (live) {
      put_be(out, node);
      put_total(out, sum);
    }
  }
  return out;
}

}  // namespace

std::uint32_t OriginTable::intern(const Origin& origin) {
  const auto [it, fresh] = ids_.try_emplace(origin, static_cast<std::uint32_t>(origins_.size()));
  if (fresh) {
    origins_.push_back(origin);
  }
  return it->second;
}

std::optional<std::uint32_t> OriginTable::find(const Origin& origin) const {
  // Nearly all writes come from the origins that began last.
  constexpr std::size_t recent = 4;
  for (std::size_t id = origins_.size(); id > 0 && id + recent > origins_.size(); --id) {
    if (origins_[id - 1] == origin) {
      return static_cast<std::uint32_t>(id - 1);
    }
  }
  const auto it = ids_.find(origin);
  return it == ids_.end() ? std::nullopt : std::optional(it->second);
}

const CellValue& empty_cell(CellKind kind) {
  static const CellValue dotted = DottedCell{};
  static const CellValue totals = OriginTotals{};
  return is_totals(kind) ? totals : dotted;
}

std::size_t heap_size(const CellValue& cell) {
  const auto* const dotted = std::get_if<DottedCell>(&cell);
  if (dotted == nullptr) {
    return allocated(std::get_if<OriginTotals>(&cell)->parts().size() * sizeof(TotalPart));
  }
  const auto siblings = dotted->siblings();
  std::size_t size = siblings.size() > 1 ? allocated(siblings.size() * sizeof(Sibling)) : 0;
  for (const Sibling& sibling : siblings) {
    size += allocated(sibling.bytes.heap_bytes());
  }
  return size;
}

std::string encode_stored(CellKind kind, const CellValue& cell, const OriginTable& origins) {
  std::string out;
  append_stored(out, kind, cell, origins);
  return out;
}

void append_stored(std::string& out, CellKind kind, const CellValue& cell,
                   const OriginTable& origins) {
  ByteWriter to(out);
  put_u8(to, cell_format_version);
  if (is_totals(kind)) {
    for (const TotalPart& part : std::get<OriginTotals>(cell).parts()) {
      put_part(to, part, origins);
    }
    return;
  }
  for (const Sibling& sibling : std::get<DottedCell>(cell).siblings()) {
    put_sibling(to, kind, sibling, origins);
  }
}

std::string_view encode_head(SiblingHead& out, CellKind kind, const SiblingView& sibling,
                             const OriginTable& origins) {
  out.front() = cell_format_version;
  return {out.data(), write_sibling_head(out.data() + 1, kind, sibling, origins)};
}

std::optional<SiblingView> only_sibling(CellKind kind, std::string_view stored,
                                        const OriginTable& origins) {
  ByteReader in(stored);
  if (is_totals(kind) || in.u8() != cell_format_version) {
    return std::nullopt;
  }
  const std::uint64_t id = in.varint();
  const std::uint64_t n = in.varint();
  const Hlc hlc = has_payload(kind) ? in.be<std::uint64_t>() : 0;
  const std::string_view bytes = has_payload(kind) ? in.bytes() : std::string_view();
  if (!in.complete() || n == 0 || id >= origins.origins().size()) {
    return std::nullopt;
  }
  return SiblingView{{origins.origins()[id], n}, hlc, bytes};
}

std::optional<std::string_view> only_payload(std::string_view stored) {
  ByteReader in(stored);
  (void)in.u8();                 // version
  (void)in.varint();             // origin
  (void)in.varint();             // number
  (void)in.be<std::uint64_t>();  // clock
  const std::string_view payload = in.bytes();
  return in.complete() ? std::optional(payload) : std::nullopt;
}

std::optional<PlainTotals> plain_totals(std::string_view stored, const Origin& origin,
                                        const OriginTable& origins) {
  PlainTotals totals;
  ByteReader in(stored);
  if (in.u8() != cell_format_version) {
    return std::nullopt;
  }
  while (!in.at_end()) {
    const std::string_view from = in.rest();
    const std::uint64_t id = in.varint();
    const std::uint64_t life = in.varint();
    const std::uint64_t n = life + in.varint();
    const std::uint8_t has_real = in.u8();
    const Int128 units = in.signed_varint();
    const std::uint64_t base_n = in.varint();
    const Origin* const whose =
        id <= UINT32_MAX ? origins.origin(static_cast<std::uint32_t>(id)) : nullptr;
    if (!in.ok() || has_real != 0 || base_n != 0 || whose == nullptr) {
      return std::nullopt;
    }
    totals.sum = wrapping_add(totals.sum, units);
    if (*whose == origin) {
      totals.own = {life, n, units};
      totals.at = {from.data(), from.size() - in.remaining()};
    }
  }
  return totals;
}

bool append_counted(std::string& out, std::string_view stored, const TotalPart& part,
                    const OriginTable& origins) {
  if (stored.empty() && part.base_n == 0) {
    ByteWriter to(out);
    put_u8(to, cell_format_version);
    put_part(to, part, origins);
    return true;
  }
  const auto totals = plain_totals(stored, part.origin, origins);
  if (!totals || totals->own.life != part.life || totals->own.n >= part.n || part.base_n != 0) {
    return false;
  }
  const auto before = static_cast<std::size_t>(totals->at.data() - stored.data());
  ByteWriter to(out);
  to.append(stored.substr(0, before));
  put_part(to, part, origins);
  to.append(stored.substr(before + totals->at.size()));
  return true;
}

Expected<CellValue> decode_stored(CellKind kind, std::string_view bytes,
                                  const OriginTable& origins) {
  return StoredDecoder(bytes, origins).decode(kind);
}

std::string canonical_live(CellKind kind, const CellValue& cell) {
  return is_totals(kind) ? canonical_totals(std::get<OriginTotals>(cell))
                         : canonical_dotted(std::get<DottedCell>(cell), has_payload(kind));
}

CellDelta::CellDelta(CellKind kind) {
  if (is_totals(kind)) {
    value_.emplace<OriginTotals>();
  }
}

CellDelta CellDelta::partial(CellValue value, const VersionVector& killed) {
  CellDelta delta(std::move(value));
  delta.whole_ = false;
  delta.remember_killed(killed);
  return delta;
}

CellDelta::CellDelta(const CellDelta& other)
    : killed_(other.killed_ ? std::make_unique<VersionVector>(*other.killed_) : nullptr),
      value_(other.value_),
      whole_(other.whole_) {}

CellDelta& CellDelta::operator=(const CellDelta& other) {
  if (this != &other) {
    *this = CellDelta(other);
  }
  return *this;
}

const VersionVector& CellDelta::killed() const {
  static const VersionVector nothing;
  return killed_ ? *killed_ : nothing;
}

void CellDelta::assign(Sibling&& sibling, const VersionVector& context) {
  auto& cell = std::get<DottedCell>(value_);
  remember_killed(context);
  cell.kill(context);
  if (!killed().covers(sibling.dot)) {  // a partial delta may know a later kill
    cell.assign(std::move(sibling));
  }
}

void CellDelta::kill(const VersionVector& context) {
  auto* cell = std::get_if<DottedCell>(&value_);
  if (cell == nullptr) {
    return;
  }
  cell->kill(context);
  remember_killed(context);
}

void CellDelta::remember_killed(const VersionVector& context) {
  if (whole_ || context.empty()) {
    return;
  }
  if (!killed_) {
    killed_ = std::make_unique<VersionVector>();
  }
  killed_->join(context);
}

void CellDelta::add(const TotalPart& part) { std::get<OriginTotals>(value_).join(part); }

void CellDelta::reset(const ObservedTotal& observed, const Dot& reset_dot) {
  std::get<OriginTotals>(value_).reset(observed, reset_dot);
}

void CellDelta::join_onto(const CellDelta& older) {
  if (whole_) {
    return;  // this delta already contains all of `older`
  }
  if (auto* totals = std::get_if<OriginTotals>(&value_)) {
    totals->join(std::get<OriginTotals>(older.value_));
  } else {
    DottedCell joined = std::get<DottedCell>(older.value_);
    joined.kill(killed());
    for (const Sibling& sibling : std::get<DottedCell>(value_).siblings()) {
      if (!older.killed().covers(sibling.dot)) {
        joined.assign(sibling);
      }
    }
    value_ = std::move(joined);
    remember_killed(older.killed());
  }
  whole_ = older.whole_;
  if (whole_) {
    killed_.reset();
  }
}

}  // namespace starling
