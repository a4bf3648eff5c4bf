// Ops and entries: the form in which a replica writes, logs, sends and hashes changes (R1.3, R1.7,
// R6.2).
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/hybrid_clock.h"
#include "crdt/origin.h"
#include "crdt/origin_stream.h"
#include "crdt/origin_totals.h"
#include "crdt/short_string.h"
#include "crdt/version_vector.h"

namespace starling {

// The change that an op makes to its cell or scope.
struct Assign {  // class D: this op's dot with `bytes`; kills everything in the cell <= its context
  Payload bytes;
  friend bool operator==(const Assign&, const Assign&) = default;
};
struct Remove {  // class D: kills all dots <= its context, or <= an older one of a client
  std::optional<VersionVector> context;
  friend bool operator==(const Remove&, const Remove&) = default;
};
struct Increment {  // class L: the origin's new absolute total, and the added amount `delta`
  std::uint64_t life = 0;
  Total total;
  Total delta;
  friend bool operator==(const Increment&, const Increment&) = default;
};
// The part of the origin's counter after the increment with this dot.
[[nodiscard]] TotalPart part_of(const Increment& increment, const Dot& dot);
struct Reset {  // class L: takes away exactly the sums that it had observed
  SmallVector<ObservedTotal, 2> observed;
  friend bool operator==(const Reset&, const Reset&) = default;
};
enum class ScopeLevel : std::uint8_t { key = 0, database = 1, group = 2 };
struct Kill {  // kills all dots <= the op's context in every class D cell of the scope (R3.6)
  ScopeLevel level = ScopeLevel::key;
  bool expired = false;  // the key had expired; only for keyspace notifications
  friend bool operator==(const Kill&, const Kill&) = default;
};
// The last op of an origin whose process is over, and the rolling hash at that op.
struct End {
  Origin origin;
  std::uint64_t n = 0;
  std::uint64_t hash = 0;
  friend bool operator==(const End&, const End&) = default;
};
// Seals ended origins: all members have all their entries, so version vectors need no components
// for them any more (R8.1, decision 0026). A seal changes no cell. It is the only op of its entry,
// and its key has no meaning.
struct Seal {
  std::uint64_t node = 0;
  std::uint32_t epoch = 0;  // all origins of the node up to this one
  std::vector<End> ends;    // by origin; a missing origin wrote nothing that counts
  friend bool operator==(const Seal&, const Seal&) = default;
};
using Change = std::variant<Assign, Remove, Increment, Reset, Kill, Seal>;

// One change of a cell or scope. A Kill uses only as much of the key as its level needs.
struct Op {
  CellKey key;
  Change change;
  friend bool operator==(const Op&, const Op&) = default;
};

// Names one client request, so that a retry has no second effect (R6.3).
struct OpId {
  std::uint64_t session = 0;  // random, chosen by the client
  std::uint64_t sequence = 0;
  friend auto operator<=>(const OpId&, const OpId&) = default;
};

// One command, one MULTI/EXEC or one native batch. Its dots are consecutive, and it is applied as a
// whole or not at all.
struct Entry {
  Origin origin;
  std::uint64_t first = 0;  // dot of ops[0]; op i has dot first + i
  Hlc hlc = 0;
  VersionVector deps;  // V at the origin just before this entry, its own component included
  std::optional<OpId> op_id;
  std::string outcome;  // with an op id: the answer to a retry
  std::vector<Op> ops;  // never empty
  // The context of its trace, which every node passes on as it is; empty if no trace is recorded.
  std::string trace;
  bool is_blocking_pop = false;  // written by BLPOP or the like (decision 0021)
  // Not 0 in each entry of a long command that has several: the command began `part_start - 1` ops
  // before this entry.
  std::uint32_t part_start = 0;
  // Not 0 if its kills evict keys: the sum of their sizes (R12.2).
  std::uint64_t evicted_bytes = 0;

  [[nodiscard]] std::uint64_t last() const { return first + ops.size() - 1; }
  [[nodiscard]] Dot dot(std::size_t op) const { return {origin, first + op}; }

  friend bool operator==(const Entry&, const Entry&) = default;
};

// Advances V to the end of this entry.
void move_past(const Entry& entry, VersionVector& applied);

// Limits on what a decoder accepts. Entry size is bounded by frames and by `max_entry_size`.
inline constexpr std::size_t max_entry_size = 64u << 20;
inline constexpr std::size_t max_ops_per_entry = 1u << 20;

enum class EntryError : std::uint8_t {
  damaged,              // the bytes are not an entry
  unsupported_version,  // written by a newer format
  unknown_critical,     // carries a critical extension or op kind that we do not know (R6.2)
};
[[nodiscard]] std::string_view message(EntryError error);

// Appends `entry` as the next one of `stream` and advances the stream past it.
// Requires entry.first == stream.n + 1.
void encode_entry(const Entry& entry, OriginStream& stream, std::string& out);
[[nodiscard]] std::string encode_entry(const Entry& entry, OriginStream& stream);

// Decodes the next entry of `origin` and, if that succeeds, advances the stream past it.
[[nodiscard]] std::expected<Entry, EntryError> decode_entry(std::string_view bytes,
                                                            const Origin& origin,
                                                            OriginStream& stream);

// Decodes in two steps, so that the causal delivery check can see an entry before the stream
// advances.
struct ParsedEntry {
  Entry entry;
  std::vector<Origin> defined;  // origins this entry adds to the dictionary
  VersionVector fresh_deps;     // the dependencies that the entry before it did not have
};
[[nodiscard]] std::expected<ParsedEntry, EntryError> parse_entry(std::string_view bytes,
                                                                 const Origin& origin,
                                                                 const OriginStream& stream);
// The same for many entries in a row, which share their buffers and their version vector. `parsed`
// comes from `begin_parsing`, or has the entry that `stream` has just passed. After an error it is
// unusable.
[[nodiscard]] ParsedEntry begin_parsing(const Origin& origin, const OriginStream& stream);
[[nodiscard]] std::expected<void, EntryError> parse_next_entry(std::string_view bytes,
                                                               const OriginStream& stream,
                                                               ParsedEntry& parsed);
// Decodes an older entry of a stream and advances `before` past it. `before` is the stream just
// before the entry, but its dictionary may be a later one.
[[nodiscard]] std::expected<Entry, EntryError> decode_past_entry(std::string_view bytes,
                                                                 const Origin& origin,
                                                                 OriginStream& before);
// The ops of an entry without its stream, which is gone once the origin is sealed. The contexts of
// removals and the origins in resets have no meaning then.
[[nodiscard]] std::expected<std::vector<Op>, EntryError> decode_changes(std::string_view bytes);
// The same with the timestamp and the extensions. Origin, dots and dependencies have no meaning.
[[nodiscard]] std::expected<Entry, EntryError> decode_without_stream(std::string_view bytes);
void advance_stream(OriginStream& stream, const ParsedEntry& parsed, std::string_view bytes);

// The number of ops in an encoded entry. It needs no stream, so the causal delivery check can find
// the first and last dot of an entry that came too early.
[[nodiscard]] std::expected<std::uint64_t, EntryError> entry_op_count(std::string_view bytes);

// The cell that the first op of an encoded entry changes. This is a hint for prefetches: the entry
// is not checked, and rare kinds of entries give nothing. The result points into `bytes`.
struct EntryTarget {
  std::uint8_t db = 0;
  std::string_view key;
  std::string_view element;  // of a set, hash or sorted set; otherwise empty
};
[[nodiscard]] std::optional<EntryTarget> entry_target(std::string_view bytes);

}  // namespace starling
