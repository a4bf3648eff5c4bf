#include "server/replica/memtable/cells/cell_view.h"

#include <cstdlib>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/entry.h"
#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// A context may name origins that the origin table lacks.
void put_kill_context(std::string& out, const VersionVector& context) {
  put_varint(out, context.seals().size());
  for (const auto& [node, epoch] : context.seals()) {
    put_be(out, node);
    put_be(out, epoch);
  }
  for (const auto& [origin, n] : context.components()) {
    put_origin(out, origin);
    put_varint(out, n);
  }
}

VersionVector read_kill_context(ByteReader& in) {
  VersionVector context;
  for (std::uint64_t seals = in.varint(); seals > 0; --seals) {
    const auto node = in.be<std::uint64_t>();
    context.seal(node, in.be<std::uint32_t>());
  }
  while (!in.at_end()) {
    context.advance({read_origin(in), in.varint()});
  }
  return context;
}

}  // namespace

Subkey SubkeyView::text() const {
  Subkey joined = Subkey::with_padding(shared, size());
  rest.copy(joined.data() + shared.size(), rest.size());
  return joined;
}

void decode_value(const CellView& cell, const OriginTable& origins, CellValue& value) {
  const std::string_view stored = cell.stored();
  if (auto* const dotted = std::get_if<DottedCell>(&value)) {
    if (const auto one = only_sibling(cell.kind(), stored, origins)) {
      dotted->set(*one);
      return;
    }
  }
  if (stored.empty()) {
    value = empty_cell(cell.kind());
  } else if (auto decoded = decode_stored(cell.kind(), stored, origins)) {
    value = std::move(*decoded);
  } else {
    std::abort();
  }
}

CellValue decode_value(const CellView& cell, const OriginTable& origins) {
  CellValue value;
  decode_value(cell, origins, value);
  return value;
}

CellDelta decode_delta(const CellView& cell, const OriginTable& origins) {
  if (!cell.state.is_partial) {
    return CellDelta::whole(decode_value(cell, origins));
  }
  ByteReader in(cell.bytes);
  (void)in.bytes();
  return CellDelta::partial(decode_value(cell, origins), read_kill_context(in));
}

std::optional<std::int64_t> deadline_in(const CellView& cell, const OriginTable& origins,
                                        const DeadlineOffsets* offsets) {
  if (const auto payload = offsets == nullptr ? only_payload(cell.stored()) : std::nullopt) {
    const std::int64_t unix_ms = decode_deadline(*payload);
    return unix_ms == never_expires ? std::nullopt : std::optional(unix_ms);
  }
  return deadline_of(std::get<DottedCell>(decode_value(cell, origins)), offsets);
}

std::string encode_delta(CellKind kind, const CellDelta& delta, const OriginTable& origins) {
  std::string stored = is_empty(delta.value()) ? "" : encode_stored(kind, delta.value(), origins);
  if (delta.is_whole()) {
    return stored;
  }
  std::string bytes;
  put_bytes(bytes, stored);
  if (!mutant("partial_forgets_kills")) {
    put_kill_context(bytes, delta.killed());
  }
  return bytes;
}

}  // namespace starling::replica
