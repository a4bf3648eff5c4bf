// Streams: IDs, entries, and the state of a stream (decision 0047).
#pragma once

#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/dotted_cell.h"

namespace starling {

// The ID of an entry, as in Redis: Unix milliseconds and a number within them, "1797799580364-0".
struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t seq = 0;
  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};
inline constexpr StreamId last_stream_id{std::numeric_limits<std::uint64_t>::max(),
                                         std::numeric_limits<std::uint64_t>::max()};

[[nodiscard]] std::string stream_id_text(const StreamId& id);
// Reads what `stream_id_text` writes; nullopt for anything else.
[[nodiscard]] std::optional<StreamId> parse_stream_id(std::string_view text);
// The neighbours of an ID; nullopt if there is none.
[[nodiscard]] std::optional<StreamId> next_stream_id(const StreamId& id);
[[nodiscard]] std::optional<StreamId> previous_stream_id(const StreamId& id);

// The subkey of an entry: both numbers in big endian, so that the byte order is the order of IDs.
[[nodiscard]] std::string stream_subkey(const StreamId& id);
// Subkeys of another length, which only a faulty peer writes, are read as if cut or filled up.
[[nodiscard]] StreamId stream_id(std::string_view subkey);

// ---------------------------------------------------------------- new IDs

// Two nodes never make the same ID, because the low 32 bits of `seq` are the *tag* of the node, and
// the members of a cluster have different tags. `seq` stays below 2^63 for clients that have no
// unsigned numbers. A node without other members has tag 0 and counts `seq` from 0, as Redis does.
// Example, at one millisecond: the node with tag 7 makes 5-7, then 5-4294967303.
using StreamTag = std::uint32_t;

// The first ID behind `last` at `now_ms` or later. nullopt if no ID is left.
[[nodiscard]] std::optional<StreamId> new_stream_id(const StreamId& last, std::uint64_t now_ms,
                                                    StreamTag tag);
// The first ID behind `last` in exactly this millisecond. nullopt if there is none.
[[nodiscard]] std::optional<StreamId> new_stream_id_within(std::uint64_t ms, const StreamId& last,
                                                           StreamTag tag);

// ---------------------------------------------------------------- entries

// The payload of an entry: varint number, then bytes(name) and bytes(value) of each field. The
// entries of a stream are numbered in the order in which they were added, from 1. So Redis's
// counter `entries-added` needs no cell that each XADD would write.
struct StreamEntry {
  std::uint64_t number = 0;
  std::string_view fields;  // encoded
};
[[nodiscard]] std::string encode_stream_entry(std::uint64_t number,
                                              std::span<const std::string_view> fields);
[[nodiscard]] std::string encode_stream_entry(const StreamEntry& entry);
[[nodiscard]] StreamEntry decode_stream_entry(std::string_view payload);
// Name, value, name, value, …; views into `fields`. Empty if the bytes are damaged, which only a
// faulty peer causes.
[[nodiscard]] std::vector<std::string_view> stream_fields(std::string_view fields);
// The bytes of the names and values of an encoded entry. The limit for values applies to this sum.
[[nodiscard]] std::size_t stream_value_bytes(std::string_view payload);

// The entries under one ID, in the order of their dots. There are several only if clients gave the
// same ID to partitioned nodes. Entries with equal fields count as one.
[[nodiscard]] std::vector<StreamEntry> stream_entries(const DottedCell& cell);

// ---------------------------------------------------------------- state

// The properties of a stream that do not follow from its entries. A stream without this cell has
// the ID and the number of its last entry.
struct StreamState {
  StreamId last;            // the greatest ID so far: XADD gives a greater one
  std::uint64_t added = 0;  // the number of entries that were added up to `last`
  StreamId deleted;         // the greatest ID that XDEL has removed

  friend bool operator==(const StreamState&, const StreamState&) = default;
};
[[nodiscard]] std::string encode_stream_state(const StreamState& state);
[[nodiscard]] std::optional<StreamState> decode_stream_state(std::string_view payload);
// The maximum of each field over all siblings.
[[nodiscard]] StreamState stream_state(const DottedCell& cell);

}  // namespace starling
