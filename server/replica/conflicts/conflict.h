// A conflict: a write that is not read because a concurrent write is read instead. Each conflict is
// one line of the conflict journal.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/cell_key.h"
#include "crdt/hybrid_clock.h"
#include "crdt/origin.h"

namespace starling::replica {

// The numbers are stored on disk: never renumber.
enum class ConflictKind : std::uint8_t {
  overwritten = 1,  // two writes of one string, field or member; the later timestamp wins
  hidden = 2,       // increments beside a write of text
  saturated = 3,    // increments whose sum is out of range
  hidden_type = 4,  // two objects under one key
  same_id = 5,      // two entries of a stream under one ID; both are read
};
[[nodiscard]] std::string_view name(ConflictKind kind);
// The reason why the losing write is not read, as a sentence for people.
[[nodiscard]] std::string_view sentence(ConflictKind kind);

// One of the two concurrent writes.
struct ConflictSide {
  // The dot of the write. For increments, the dot of the first increment of the total. It stays the
  // same while the total grows, so a counter gives one line and not one for each increment.
  // n = 0: no single write is the cause; the sum of the increments alone is out of range.
  Dot dot;
  // The time of the write; 0 if it is unknown. A total stores no time. So this is the time of the
  // latest entry of its origin that this node knows or, if the origin is sealed, of the next origin
  // of that node.
  Hlc hlc = 0;
  std::string preview;     // the first bytes of the value
  std::uint64_t size = 0;  // bytes of the whole value

  friend bool operator==(const ConflictSide&, const ConflictSide&) = default;
};

// The name of a conflict. It is equal on every node that has had both writes (R4.6).
// Example: `SET k x` has dot (a, 7), a concurrent `SET k y` has dot (b, 3), and y is read. The name
// is {lost: (a, 7), won: (b, 3)}.
struct ConflictId {
  Dot lost;
  Dot won;
  friend auto operator<=>(const ConflictId&, const ConflictId&) = default;
};

struct Conflict {
  ConflictKind kind = ConflictKind::overwritten;
  CellKey cell;  // of the write that lost; for a hidden object, its header
  ConflictSide lost;
  ConflictSide won;

  [[nodiscard]] ConflictId id() const { return {lost.dot, won.dot}; }
  // The conflict began with the later of the two writes.
  [[nodiscard]] Hlc when() const { return lost.hlc > won.hlc ? lost.hlc : won.hlc; }
  // The type of the object that lost.
  [[nodiscard]] ObjectType type() const;

  friend bool operator==(const Conflict&, const Conflict&) = default;
};

inline constexpr std::size_t conflict_preview_size = 64;
[[nodiscard]] ConflictSide conflict_side(const Dot& dot, Hlc hlc, std::string_view value);

// The classes by which metrics count conflicts.
enum class ConflictClass : std::uint8_t { string, hash, zset, list, counter, type, stream, json };
inline constexpr std::size_t conflict_classes = 8;
[[nodiscard]] ConflictClass class_of(const Conflict& conflict);
[[nodiscard]] std::string_view name(ConflictClass of);

// The row of a conflict in the state database (docs/internals/storage-format.md).
[[nodiscard]] std::string conflict_key(const ConflictId& id);
[[nodiscard]] std::string conflict_keys_begin();
[[nodiscard]] std::string conflict_keys_end();
[[nodiscard]] std::string encode_conflict(const Conflict& conflict);
// Returns nullopt if key and value are not the row of a conflict.
[[nodiscard]] std::optional<Conflict> decode_conflict(std::string_view key, std::string_view value);

}  // namespace starling::replica
