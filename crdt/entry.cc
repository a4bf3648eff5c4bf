#include "crdt/entry.h"

#include "crdt/entry_format.h"

namespace starling {

void move_behind(OriginStream& stream, const Entry& entry, std::string_view bytes) {
  stream.n = entry.last();
  stream.hash = roll_hash(stream.hash, bytes);
  stream.hlc = entry.hlc;
}

void move_past(const Entry& entry, VersionVector& applied) {
  applied.advance({entry.origin, entry.last()});
  for (const Op& op : entry.ops) {
    if (const auto* seal = std::get_if<Seal>(&op.change)) {
      applied.seal(seal->node, seal->epoch);
    }
  }
}

TotalPart part_of(const Increment& increment, const Dot& dot) {
  TotalPart part;
  part.origin = dot.origin;
  part.life = increment.life;
  part.n = dot.n;
  part.total = increment.total;
  return part;
}

std::string_view message(EntryError error) {
  switch (error) {
    case EntryError::damaged:
      return "the entry's bytes are corrupt";
    case EntryError::unsupported_version:
      return "the entry was written in a newer format; upgrade this node";
    case EntryError::unknown_critical:
      return "the entry uses a feature that this node does not know; upgrade this node";
  }
  return "unknown entry error";
}

}  // namespace starling
