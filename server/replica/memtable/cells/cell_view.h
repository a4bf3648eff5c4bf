// A cell as memory has it: the bytes of its row, and one byte of state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/varint.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {

// A set of generations, as by `Generation::mark`. At most two have changes at a time.
using Marks = std::uint8_t;
inline constexpr Marks both_marks = 3;

struct CellState {
  Marks marks : 2 = 0;           // the generations that have changed the cell; 0: it is clean
  bool follows_gap : 1 = false;  // the disk may have cells between the previous one and this one
  bool is_visible : 1 = false;   // it makes its key exist
  bool is_partial : 1 = false;   // a change whose base on disk was not read (R4.2); follows a gap
  bool is_outside : 1 = false;   // its page has only a pointer to it
  Presence was : 2 = Presence::unknown;  // before the newest generation of `marks`
};
static_assert(sizeof(CellState) == 1);

// True for the kinds whose subkeys are positions. Neighbours differ only in their last bytes.
[[nodiscard]] constexpr bool has_position(CellKind kind) {
  return kind == CellKind::list_element || kind == CellKind::stream_entry;
}

// A subkey in two pieces, because a page stores the common part of its positions once.
struct SubkeyView {
  SubkeyView() = default;
  SubkeyView(std::string_view whole) : rest(whole) {}
  SubkeyView(std::string_view first, std::string_view second) : shared(first), rest(second) {}

  [[nodiscard]] std::size_t size() const { return shared.size() + rest.size(); }
  [[nodiscard]] Subkey text() const;
  explicit operator std::string() const { return std::string(shared).append(rest); }
  // As std::string_view::compare.
  [[nodiscard]] int compare(std::string_view other) const {
    const int order = shared.empty() ? 0 : shared.compare(other.substr(0, shared.size()));
    return order != 0 ? order : rest.compare(other.substr(shared.size()));
  }
  [[nodiscard]] bool starts_with(std::string_view prefix) const {
    return shared.empty() ? rest.starts_with(prefix) : text().view().starts_with(prefix);
  }

  std::string_view shared;  // empty unless it is a position
  std::string_view rest;
};

// The views end with the next change of the object, and with the next read from the disk.
struct CellView {
  std::uint64_t order = 0;  // as CellName::order
  SubkeyView subkey{};
  // As by `encode_stored`; empty if the cell is. A partial cell has bytes(that) | kill context.
  std::string_view bytes{};
  CellState state{};

  [[nodiscard]] CellKind kind() const { return static_cast<CellKind>(order >> 32); }
  [[nodiscard]] std::uint32_t place() const { return static_cast<std::uint32_t>(order); }
  [[nodiscard]] CellName name() const {
    return subkey.shared.empty() ? CellName(kind(), place(), subkey.rest)
                                 : CellName(kind(), place(), subkey.text());
  }
  [[nodiscard]] bool lies_before(const CellName& name) const {
    return order != name.order() ? order < name.order() : subkey.compare(name.subkey()) < 0;
  }

  // The siblings or parts, without a kill context.
  [[nodiscard]] std::string_view stored() const {
    return state.is_partial ? ByteReader(bytes).bytes() : bytes;
  }
  [[nodiscard]] bool is_empty() const { return bytes.empty() && !state.is_partial; }
  [[nodiscard]] Presence presence() const {
    return state.is_partial
               ? Presence::unknown
               : replica::presence(is_totals(kind()) ? state.is_visible : !bytes.empty());
  }
  // True for a dirty element that may have come or gone.
  [[nodiscard]] bool may_change_counts() const {
    return state.marks != 0 && is_element(kind()) && (state.is_partial || state.was != presence());
  }
};

// These decode bytes that this process has encoded or checked, so a failure is a bug. The first one
// reuses the memory of `value`.
void decode_value(const CellView& cell, const OriginTable& origins, CellValue& value);
[[nodiscard]] CellValue decode_value(const CellView& cell, const OriginTable& origins);
[[nodiscard]] CellDelta decode_delta(const CellView& cell, const OriginTable& origins);
// The time in a cell of a deadline, on the clock of this process.
[[nodiscard]] std::optional<std::int64_t> deadline_in(const CellView& cell,
                                                      const OriginTable& origins,
                                                      const DeadlineOffsets* offsets);

// The `bytes` of a view.
[[nodiscard]] std::string encode_delta(CellKind kind, const CellDelta& delta,
                                       const OriginTable& origins);

}  // namespace starling::replica
