// The number of elements, fields or members of an object, known without a walk over them (R4.1).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "storage/store.h"

namespace starling::replica {

// Whether a value is visible.
enum class Presence : std::uint8_t { unknown, absent, present };

[[nodiscard]] inline Presence presence(bool visible) {
  return visible ? Presence::present : Presence::absent;
}
[[nodiscard]] inline Presence presence_of(const CellValue& value) {
  return presence(is_present(value));
}
// An assigned value in a partial cell is visible, whatever the cell on disk contains.
[[nodiscard, gnu::always_inline]] inline Presence presence_of(const CellDelta& delta) {
  if (delta.is_whole()) {
    return presence(is_present(delta.value()));
  }
  const auto* dotted = std::get_if<DottedCell>(&delta.value());
  return dotted != nullptr && !dotted->empty() ? Presence::present : Presence::unknown;
}

// The numbers of items of one object. Derived from its cells, local, never replicated. The same
// type holds differences, so every number may be negative.
struct Counts {
  std::int64_t elements = 0;       // of the set
  std::int64_t rw_elements = 0;    // of the remove-wins set, masked ones included
  std::int64_t fields = 0;         // of the hash: those with a register, with totals, or with both
  std::int64_t field_totals = 0;   // fields with totals: they survive a kill of all registers
  std::int64_t members = 0;        // of the sorted set, counted like `fields`
  std::int64_t member_totals = 0;  // counted like `field_totals`
  std::int64_t list_elements = 0;
  std::int64_t stream_entries = 0;
  std::int64_t stream_states = 0;  // 1 if the stream has this cell, even without entries

  [[nodiscard]] bool zero() const { return *this == Counts{}; }
  // The number of items of one type.
  [[nodiscard]] std::int64_t of(ObjectType type) const;
  // The number of totals that belong to registers of this kind: fields or members.
  [[nodiscard]] std::int64_t totals_beside(CellKind kind) const {
    return kind == CellKind::hash_field ? field_totals : member_totals;
  }
  // The counts after a kill of every register. Items with totals stay until a reset names them.
  [[nodiscard]] Counts without_registers() const;
  // So many cells of this kind have become visible; negative: invisible. `beside_twin`: the other
  // half of each field or member is visible.
  void add(CellKind kind, std::int64_t cells, bool beside_twin);
  Counts& operator+=(const Counts& other);
  friend bool operator==(const Counts&, const Counts&) = default;
};

// A key exists while it has a visible cell of such a kind: no header, deadline or tombstone. Only
// the root counts for a JSON document.
[[nodiscard]] inline bool is_value(CellKind kind) {
  return kind >= CellKind::string_register && kind != CellKind::json_node;
}
// Fields and members have two halves: a register and totals.
[[nodiscard]] inline bool has_twin(CellKind kind) {
  return has_place(kind) && kind >= CellKind::hash_field;
}
// The kind of the register, for either half of an item.
[[nodiscard]] CellKind item_kind(CellKind kind);
// The other half of a field or member: its totals or its register.
[[nodiscard]] CellKind twin_of(CellKind kind);
[[nodiscard]] CellName twin_of(const CellName& name);

inline void Counts::add(CellKind kind, std::int64_t cells, bool beside_twin) {
  const std::int64_t items = beside_twin ? 0 : cells;
  switch (kind) {
    case CellKind::set_element:
      elements += cells;
      break;
    case CellKind::rw_element:
      rw_elements += cells;
      break;
    case CellKind::hash_totals:
      field_totals += cells;
      [[fallthrough]];
    case CellKind::hash_field:
      fields += items;
      break;
    case CellKind::scored_totals:
      member_totals += cells;
      [[fallthrough]];
    case CellKind::scored_member:
      members += items;
      break;
    case CellKind::list_element:
      list_elements += cells;
      break;
    case CellKind::stream_entry:
      stream_entries += cells;
      break;
    case CellKind::stream_state:
      stream_states += cells;
      break;
    default:
      break;
  }
}

// The argument of `Counts::add` for one cell. Requires that both are known.
[[nodiscard]] inline int change_of(Presence was, Presence now) {
  return (now == Presence::present ? 1 : 0) - (was == Presence::present ? 1 : 0);
}

// Counts one visible cell. Cells arrive in the order of names. `has_register` says whether the
// register of a field or member, which came earlier, is visible.
template <typename HasRegister>
void count_present(CellKind kind, Counts& counts, const HasRegister& has_register) {
  counts.add(kind, 1, is_totals(kind) && has_twin(kind) && has_register());
}

// The key of the row with the counts of an object. An object without items has no such row.
[[nodiscard]] std::string counts_key(std::string_view object_prefix);
[[nodiscard]] std::string counts_end();
[[nodiscard]] std::string encode_counts(const Counts& counts);
[[nodiscard]] std::optional<Counts> decode_counts(std::string_view bytes);

// The key of the row with the number of keys of a database. An empty database has no such row.
[[nodiscard]] std::string key_count_key(std::uint8_t db);
[[nodiscard]] std::string key_counts_begin();
[[nodiscard]] std::string key_counts_end();
[[nodiscard]] std::string encode_key_count(std::int64_t count);
[[nodiscard]] std::int64_t decode_key_count(const std::optional<std::string>& bytes);
// The number of keys of a database at W; nullopt if no checkpoint has derived it.
[[nodiscard]] StoreResult<std::optional<std::int64_t>> keys_on_disk(const Snapshot& snapshot,
                                                                    std::uint8_t db);

// True if the key has the row of a text, which a blind write is about to replace. A corrupt row
// counts as a key, so that it stops neither DBSIZE nor checkpoints.
[[nodiscard]] StoreResult<bool> has_stored_text(const Snapshot& snapshot, const ObjectKey& object);

// Derived rows are valid only if the state has this version. Otherwise the next checkpoint derives
// all of them again.
// Version 1 has counts of items, 2 adds counts of keys, 3 deadlines, 4 lists.
[[nodiscard]] std::string derived_version_key();
inline constexpr std::string_view derived_version{"\4", 1};

}  // namespace starling::replica
