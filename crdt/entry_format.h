// The bytes of an entry, for its writer and its parser. docs/internals/peer-protocol.md describes
// them. Change them only together with the version.
#pragma once

#include <cstdint>

#include "crdt/byte_writer.h"
#include "crdt/entry.h"
#include "crdt/varint.h"

namespace starling {

inline constexpr std::uint8_t entry_version = 0;

enum EntryFlag : std::uint8_t { has_op_id = 1, has_extensions = 2, has_seals = 4 };

// An extension with the numbers of the ops that delete an expired key. Its tag is even, so older
// nodes skip it.
inline constexpr std::uint64_t expired_tag = 2;
// An extension with the context of the trace to which the write belongs.
inline constexpr std::uint64_t trace_tag = 4;
// An extension without bytes that marks the entry of a blocking pop.
inline constexpr std::uint64_t blocking_pop_tag = 6;
// An extension that marks an entry of evictions, with a varint of the evicted bytes.
inline constexpr std::uint64_t eviction_tag = 8;
// An extension that marks a part of a long command, with Entry::part_start as a varint.
inline constexpr std::uint64_t part_tag = 10;

// The low bits of an op's first byte; the high bits are flags.
enum class EntryOpCode : std::uint8_t {
  assign = 0,
  remove = 1,
  remove_older = 2,
  increment = 3,
  reset = 4,
  kill = 5,
  seal = 6
};
inline constexpr std::uint8_t op_code_mask = 0x0F;
inline constexpr std::uint8_t same_object = 0x10;  // key as in the previous op

// The seals of a version vector.
void put_seals(ByteWriter& out, const VersionVector& vector);
// Reads seals into an empty vector.
void read_seals(ByteReader& in, VersionVector& vector);

// Moves the stream past an entry and its bytes.
void move_behind(OriginStream& stream, const Entry& entry, std::string_view bytes);

}  // namespace starling
